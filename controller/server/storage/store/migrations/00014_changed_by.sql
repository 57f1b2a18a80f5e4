-- Who made the change that a check run found, as far as the host knows.

-- +goose Up
ALTER TABLE host_jobs ADD COLUMN changed_by TEXT NOT NULL DEFAULT '';   -- JSON of events.Change

-- +goose Down
