-- Each slice of a check looks for the delegates of its job, and must not read all hosts for that.

-- +goose Up
CREATE INDEX host_jobs_events ON host_jobs (job) WHERE events <> '';

-- +goose Down
