-- The state of each host in each job with converge.

-- +goose Up
CREATE TABLE convergences (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  host TEXT NOT NULL,                   -- empty for the whole job
  version BIGINT NOT NULL,
  body TEXT NOT NULL,                   -- JSON
  PRIMARY KEY (project, job, host)
);
CREATE INDEX convergences_by_host ON convergences (host);

-- +goose Down
