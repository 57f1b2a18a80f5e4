-- What runs have read besides the project's files, and what makes a host's last result doubtful.

-- +goose Up
ALTER TABLE host_jobs ADD COLUMN machine TEXT NOT NULL DEFAULT '';     -- a digest of the machine ID
ALTER TABLE host_jobs ADD COLUMN rebuilt BIGINT NOT NULL DEFAULT 0;    -- when a run first saw that ID in place of another
ALTER TABLE host_jobs ADD COLUMN cause TEXT NOT NULL DEFAULT '';       -- what has changed since the run
ALTER TABLE host_jobs ADD COLUMN cause_run TEXT NOT NULL DEFAULT '';   -- the cause holds while this equals run
ALTER TABLE host_jobs ADD COLUMN cause_state TEXT NOT NULL DEFAULT ''; -- the state that the cause has put in place of ok
CREATE INDEX rebuilt_host_jobs ON host_jobs (job) WHERE rebuilt > 0;

CREATE TABLE input_sets (
  digest TEXT PRIMARY KEY,
  body TEXT NOT NULL                    -- JSON
);

CREATE TABLE run_inputs (
  run TEXT PRIMARY KEY,
  job BIGINT NOT NULL,
  begun BIGINT NOT NULL,
  digest TEXT NOT NULL                  -- of input_sets
);
CREATE INDEX run_inputs_by_job ON run_inputs (job);

CREATE TABLE visible_hosts (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  body TEXT NOT NULL,                   -- JSON
  PRIMARY KEY (project, job)
);

-- +goose Down
