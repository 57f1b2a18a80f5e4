-- The state of automatic remediation.

-- +goose Up
CREATE TABLE remediations (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  host TEXT NOT NULL,                   -- empty for the whole job
  body TEXT NOT NULL,                   -- JSON
  PRIMARY KEY (project, job, host)
);

-- +goose Down
