-- The revisions of each job, and the hosts that have them. The server derives the rows from requests
-- and runs, also from those of earlier releases, and keeps them when those are deleted.

-- +goose Up
CREATE TABLE revisions (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  body TEXT NOT NULL,                   -- JSON
  PRIMARY KEY (project, job)
);

-- +goose Down
