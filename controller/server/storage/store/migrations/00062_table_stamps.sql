-- The loops of a server read hosts only after a change, and then mostly those that are not in sync.

-- +goose Up
-- A random number for each table, which every transaction that changes the table replaces.
CREATE TABLE table_stamps (
  name TEXT PRIMARY KEY,
  stamp BIGINT NOT NULL
);
CREATE INDEX host_jobs_out_of_sync ON host_jobs (job) WHERE state <> 'ok';

-- +goose Down
