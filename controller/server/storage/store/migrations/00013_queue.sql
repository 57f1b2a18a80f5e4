-- +goose Up
-- The queue is looked at several times a run, and has to cost the same after a year.
CREATE INDEX requests_unlinked ON requests (begun) WHERE run = '' AND state IN ('running', 'broken');
CREATE INDEX firings_skipped ON firings (schedule, planned) WHERE why <> '';

-- +goose Down
