-- The answers of hosts about their pending updates. They are part of the index of records.

-- +goose Up
CREATE TABLE package_updates (
  id $ID,
  package TEXT NOT NULL,
  installed TEXT NOT NULL,
  version TEXT NOT NULL,
  security BOOLEAN NOT NULL,
  note TEXT NOT NULL
);

-- Jobs and hosts are given by name, because 0.4.0 renumbers them when it rebuilds the index.
CREATE TABLE host_updates (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  host TEXT NOT NULL,
  run TEXT NOT NULL,
  at BIGINT NOT NULL,                   -- when the host was asked
  machine TEXT NOT NULL,                -- a digest of the machine ID
  hostname TEXT NOT NULL,
  answers TEXT NOT NULL,                -- JSON
  pending $BLOB NOT NULL,               -- ids of package_updates with times; see store.PendingUpdate
  PRIMARY KEY (project, job, host)
);
CREATE INDEX host_updates_host ON host_updates (host);
CREATE INDEX host_updates_machine ON host_updates (machine);

-- +goose Down
