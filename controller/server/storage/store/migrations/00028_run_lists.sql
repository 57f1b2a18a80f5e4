-- What lists show of a run's commit, and indexes to list runs with and without scheduled drift checks.

-- +goose Up
ALTER TABLE runs ADD COLUMN commit_subject TEXT NOT NULL DEFAULT '';
ALTER TABLE runs ADD COLUMN commit_author TEXT NOT NULL DEFAULT '';
ALTER TABLE runs ADD COLUMN repository TEXT NOT NULL DEFAULT '';
CREATE INDEX runs_drift_checks ON runs (id) WHERE checked AND who = 'schedule';
CREATE INDEX runs_without_drift_checks ON runs (id) WHERE NOT (checked AND who = 'schedule');

-- +goose Down
