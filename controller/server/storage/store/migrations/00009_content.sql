-- What runs were made of: check mode tells with it whether a host changed or the project.

-- +goose Up
CREATE TABLE contents (
  digest TEXT PRIMARY KEY,
  body TEXT NOT NULL                    -- JSON: files, or hosts, each with a digest
) $BY_KEY;
ALTER TABLE runs ADD COLUMN files TEXT NOT NULL DEFAULT '';           -- digests of contents
ALTER TABLE runs ADD COLUMN host_variables TEXT NOT NULL DEFAULT '';
CREATE INDEX runs_applied ON runs (job, id) WHERE NOT checked;
-- The inventory that had a host last, '' for one that is in none any more.
ALTER TABLE hosts ADD COLUMN inventory TEXT NOT NULL DEFAULT '';
ALTER TABLE days ADD COLUMN intended BIGINT NOT NULL DEFAULT 0;
ALTER TABLE days ADD COLUMN fresh BIGINT NOT NULL DEFAULT 0;

-- +goose Down
