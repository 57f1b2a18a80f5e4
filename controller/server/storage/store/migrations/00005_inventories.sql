-- One playbook runs on several inventories, such as staging and production: a run on one
-- of them says nothing about which hosts the other has.

-- +goose Up
ALTER TABLE host_jobs ADD COLUMN inventory TEXT NOT NULL DEFAULT '';  -- of the last run
CREATE TABLE job_inventories (
  job BIGINT NOT NULL,
  inventory TEXT NOT NULL,
  whole BIGINT NOT NULL,                -- the latest run that went through on all hosts: others are not part of the job any more
  PRIMARY KEY (job, inventory)
) $BY_KEY;
INSERT INTO job_inventories (job, inventory, whole) SELECT id, '', whole FROM jobs;
ALTER TABLE jobs DROP COLUMN whole;

-- +goose Down
