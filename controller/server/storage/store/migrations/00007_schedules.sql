-- +goose Up
-- Up to when a schedule was looked after.
CREATE TABLE schedules (
  name TEXT PRIMARY KEY,                -- project/job, and what the schedule says
  seen BIGINT NOT NULL
);
-- Times at which a job was to run. Each is noted before anything begins, so that none
-- counts twice.
CREATE TABLE firings (
  schedule TEXT NOT NULL,
  planned BIGINT NOT NULL,
  at BIGINT NOT NULL,
  request BIGINT NOT NULL DEFAULT 0,    -- 0: nothing ran
  why TEXT NOT NULL DEFAULT '',         -- it did not
  PRIMARY KEY (schedule, planned)
);

-- +goose Down
