-- For an index of only the job, SQLite prefers the primary key, and reads all hosts of the job.

-- +goose Up
DROP INDEX rebuilt_host_jobs;
CREATE INDEX rebuilt_host_jobs ON host_jobs (job, rebuilt) WHERE rebuilt > 0;

-- +goose Down
