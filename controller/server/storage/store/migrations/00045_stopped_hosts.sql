-- The hosts that neither failed nor finished in a run, which its other columns count as ok or changed.

-- +goose Up
ALTER TABLE runs ADD COLUMN stopped_states TEXT NOT NULL DEFAULT ''; -- see store.IndexedRun.StoppedOutcomes

-- +goose Down
