-- Several servers share the queue of runs. Times here are those of the database's clock.

-- +goose Up
CREATE TABLE servers (
  id TEXT PRIMARY KEY,                  -- random, kept in its data directory
  name TEXT NOT NULL,
  place TEXT NOT NULL,                  -- boot id and directory, which tell a copy from a restart
  release TEXT NOT NULL,
  key_id TEXT NOT NULL,                 -- the same for servers with the same seal key
  slots BIGINT NOT NULL,                -- runs_at_once
  started BIGINT NOT NULL,
  seen BIGINT NOT NULL,                 -- its last heartbeat
  lease BIGINT NOT NULL,                -- the fencing number of its lease
  expired BIGINT NOT NULL DEFAULT 0,    -- the highest number that has expired
  draining BOOLEAN NOT NULL DEFAULT FALSE,
  shut_out BOOLEAN NOT NULL DEFAULT FALSE
);
-- What servers tell each other, encrypted and authenticated by a key outside the database.
CREATE TABLE shared_values (
  key_id TEXT NOT NULL,
  kind TEXT NOT NULL,
  name TEXT NOT NULL,
  version BIGINT NOT NULL,              -- grows with each change within a kind
  sealed TEXT NOT NULL,
  PRIMARY KEY (key_id, kind, name)
);
CREATE INDEX shared_values_version ON shared_values (key_id, kind, version);
-- The commit that all servers run of a project in git.
CREATE TABLE project_commits (
  source TEXT PRIMARY KEY,              -- digest of project, repository and branch
  commit_id TEXT NOT NULL
);
ALTER TABLE requests ADD COLUMN server TEXT NOT NULL DEFAULT '';     -- its owner; before it runs, the server that was asked
ALTER TABLE requests ADD COLUMN lease BIGINT NOT NULL DEFAULT 0;
ALTER TABLE requests ADD COLUMN hosts BIGINT NOT NULL DEFAULT 0;     -- an estimate, as the load of its server
ALTER TABLE requests ADD COLUMN sealed TEXT NOT NULL DEFAULT '';     -- secret answers while it is open; on PostgreSQL only
ALTER TABLE requests ADD COLUMN stop BIGINT NOT NULL DEFAULT 0;      -- how many interrupts were asked for
ALTER TABLE requests ADD COLUMN stopped BIGINT NOT NULL DEFAULT 0;   -- how many of them its owner has handled
ALTER TABLE requests ADD COLUMN attempt BIGINT NOT NULL DEFAULT 1;
ALTER TABLE requests ADD COLUMN retry BIGINT NOT NULL DEFAULT 0;     -- the request that repeats it
ALTER TABLE requests ADD COLUMN may_retry BOOLEAN NOT NULL DEFAULT FALSE;

-- +goose Down
