-- The retention of each server, so that none deletes what another keeps.

-- +goose Up
ALTER TABLE servers ADD COLUMN keep_results BIGINT NOT NULL DEFAULT 0; -- milliseconds
ALTER TABLE servers ADD COLUMN keep_runs BIGINT NOT NULL DEFAULT 0;    -- milliseconds
ALTER TABLE servers ADD COLUMN keep_bytes BIGINT NOT NULL DEFAULT 0;

-- +goose Down
