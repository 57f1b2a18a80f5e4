-- What hosts watch, and indexes to list runs with and without the checks of schedules and of watching.

-- +goose Up
CREATE TABLE watches (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  host TEXT NOT NULL,
  body TEXT NOT NULL,                   -- JSON
  problem BOOLEAN NOT NULL,             -- these two repeat the body, for counting
  partly BOOLEAN NOT NULL,
  PRIMARY KEY (project, job, host)
);
CREATE INDEX watches_host ON watches (host);
CREATE TABLE installation (
  id BIGINT NOT NULL PRIMARY KEY,       -- always 1
  name TEXT NOT NULL                    -- random; tells these servers from others on the same hosts
);
CREATE INDEX runs_automatic_checks ON runs (id) WHERE checked AND (who = 'schedule' OR who = 'watch');
CREATE INDEX runs_without_automatic_checks ON runs (id) WHERE NOT (checked AND (who = 'schedule' OR who = 'watch'));

-- +goose Down
