-- Servers of 0.4.0 rewrite the column body without earlier releases and rollbacks, so later servers
-- keep their journal beside it.

-- +goose Up
ALTER TABLE revisions ADD COLUMN journal TEXT NOT NULL DEFAULT ''; -- JSON; empty until a later server has stored it

-- +goose Down
