-- After a run, the pages read only the hosts that it has touched.

-- +goose Up
-- The latest transactions that have changed the names, groups, viewers or statuses of hosts, in the order of their commits.
CREATE TABLE host_changes (
  version BIGINT PRIMARY KEY,           -- one more than that of the previous change
  nonce BIGINT NOT NULL,                -- random, because a restored database gives versions again
  hosts TEXT NOT NULL                   -- ranges of ids, or '' for all hosts
);
-- For an index of only the job, SQLite prefers the primary key, and reads all hosts of the job.
DROP INDEX host_jobs_out_of_sync;
CREATE INDEX host_jobs_out_of_sync ON host_jobs (job, state) WHERE state <> 'ok';

-- +goose Down
