-- The history of host_jobs. A run that changes no status adds no row.

-- +goose Up
CREATE TABLE status_changes (
  id $ID,
  at BIGINT NOT NULL,                   -- when the run finished
  run TEXT NOT NULL,
  job BIGINT,                           -- NULL where state is 'answered'
  previous TEXT NOT NULL,               -- '' if the job did not include the hosts
  state TEXT NOT NULL,                  -- likewise; 'answered' ends the state 'silent' of all jobs
  members TEXT NOT NULL                 -- ranges of hosts.id
);
CREATE INDEX status_changes_at ON status_changes (at, id);
CREATE INDEX host_jobs_silent ON host_jobs (host, job) WHERE state = 'silent';
ALTER TABLE runs ADD COLUMN backfill BOOLEAN NOT NULL DEFAULT FALSE;  -- the changes up to this run have yet to be derived
CREATE INDEX runs_backfill ON runs (id) WHERE backfill;
UPDATE runs SET backfill = TRUE WHERE id = (SELECT max(id) FROM runs WHERE ended > 0);

-- +goose Down
