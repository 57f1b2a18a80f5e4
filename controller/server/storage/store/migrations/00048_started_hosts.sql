-- The hosts of a run, including those on which it was stopped before their first result.

-- +goose Up
ALTER TABLE runs ADD COLUMN started_set BIGINT; -- see store.IndexedRun.StartedSet

-- +goose Down
