-- +goose Up
-- Findings that somebody looks after, or that are silenced.
CREATE TABLE marks (
  id $ID,
  state TEXT NOT NULL,
  job TEXT NOT NULL,                    -- '' for hosts that are silent in all jobs
  task TEXT NOT NULL,
  hosts TEXT NOT NULL,                  -- JSON
  who TEXT NOT NULL,
  reason TEXT NOT NULL,
  at BIGINT NOT NULL,
  until BIGINT NOT NULL                 -- 0: somebody looks after it
);

-- +goose Down
