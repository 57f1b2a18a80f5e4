-- What rollbacks have left of rejected revisions on each host, until a user acknowledges it.
-- Migration 47, in migrate_leftovers.go, adds those of earlier rollouts.

-- +goose Up
CREATE TABLE leftovers (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  request BIGINT NOT NULL,              -- of the rollback, or of the rollout that has rolled back
  host TEXT NOT NULL,
  revisions TEXT NOT NULL,              -- their sorted IDs, separated by spaces
  names TEXT NOT NULL,                  -- as they are shown
  at BIGINT NOT NULL,
  PRIMARY KEY (project, job, request, host)
);

-- +goose Down
