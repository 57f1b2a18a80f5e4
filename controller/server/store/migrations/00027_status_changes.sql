-- The history of host_jobs. A run that changes no status adds no row.

-- +goose Up
CREATE TABLE status_changes (
  id $ID,
  at BIGINT NOT NULL,                   -- when the run finished
  run TEXT NOT NULL,
  job BIGINT,                           -- NULL where state is 'answered' or 'backfill'
  previous TEXT NOT NULL,               -- '' if the job did not include the hosts
  state TEXT NOT NULL,                  -- likewise; 'answered' ends the state 'silent' of all jobs
  members TEXT NOT NULL                 -- ranges of hosts.id
);
CREATE INDEX status_changes_at ON status_changes (at, id);
CREATE INDEX host_jobs_silent ON host_jobs (host, job) WHERE state = 'silent';
-- This row asks the server to derive the changes of the runs up to here.
INSERT INTO status_changes (at, run, previous, state, members)
  SELECT (SELECT max(ended) FROM runs), id, '', 'backfill', '' FROM runs ORDER BY id DESC LIMIT 1;

-- +goose Down
