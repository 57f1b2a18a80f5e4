-- Drift is decided for each task, not for each host.

-- +goose Up
ALTER TABLE runs ADD COLUMN inputs TEXT NOT NULL DEFAULT '';                -- key of contents: what tasks were asked to do
ALTER TABLE findings ADD COLUMN pending TEXT NOT NULL DEFAULT '';           -- ranges of drifted hosts on which it is a pending change
ALTER TABLE findings ADD COLUMN incidental BOOLEAN NOT NULL DEFAULT FALSE;  -- a handler, or not evaluated
ALTER TABLE findings ADD COLUMN changed_by TEXT NOT NULL DEFAULT '';        -- JSON of events.Cause by hosts.id
-- Earlier releases indexed runs without hosts without their job.
UPDATE runs SET job = (SELECT id FROM jobs WHERE name = runs.title) WHERE state = 'no hosts' AND job IS NULL;

-- +goose Down
