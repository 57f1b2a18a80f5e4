-- How many of its unreachable hosts a run of a job with converge never reached.

-- +goose Up
ALTER TABLE runs ADD COLUMN offline BIGINT NOT NULL DEFAULT 0;

-- +goose Down
