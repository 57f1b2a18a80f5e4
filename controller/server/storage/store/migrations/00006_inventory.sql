-- Runs are compared with those on the same inventory.

-- +goose Up
ALTER TABLE runs ADD COLUMN inventory TEXT NOT NULL DEFAULT '';

-- +goose Down
