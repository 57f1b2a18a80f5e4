-- What a request runs, what was approved, and why it did not run to its end.
-- Rows that a5dd2967 writes have none of these; see legacy_requests.go.

-- +goose Up
ALTER TABLE requests ADD COLUMN spec TEXT NOT NULL DEFAULT '';             -- JSON of model.RunSpec
ALTER TABLE requests ADD COLUMN approved_digest TEXT NOT NULL DEFAULT '';
ALTER TABLE requests ADD COLUMN cause TEXT NOT NULL DEFAULT '';            -- see model.Cause

-- +goose Down
