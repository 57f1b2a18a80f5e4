-- Whether the runs of a job have left a host out of service.

-- +goose Up
CREATE TABLE drained_hosts (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  host TEXT NOT NULL,
  run TEXT NOT NULL,                    -- the latest that has drained or undrained it
  drained BOOLEAN NOT NULL,
  PRIMARY KEY (project, job, host)
);

-- +goose Down
