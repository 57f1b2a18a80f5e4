-- +goose Up
-- The process of a run, 0 as long as it is not known to have begun: a server that was killed
-- in between is told apart from a run that left no record.
ALTER TABLE requests ADD COLUMN process BIGINT NOT NULL DEFAULT 0;
UPDATE requests SET process = 1 WHERE begun > 0;

-- +goose Down
