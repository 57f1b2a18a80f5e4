-- Holds of jobs after an undo, and the index of undos and lockout reverts.

-- +goose Up
CREATE TABLE holds (
  id $ID,
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  names TEXT NOT NULL,                  -- of the hosts, as JSON; empty once all are released
  run TEXT NOT NULL,                    -- that was undone
  request BIGINT NOT NULL,              -- of the undo
  who TEXT NOT NULL,
  since BIGINT NOT NULL,
  digest TEXT NOT NULL,                 -- of the job and of files
  files TEXT NOT NULL                   -- that the job reads, as JSON
);
CREATE TABLE reversals (
  run TEXT NOT NULL,                    -- that reports it
  target TEXT NOT NULL,                 -- the run that was reversed
  lockout BOOLEAN NOT NULL,
  state TEXT NOT NULL,
  checked BOOLEAN NOT NULL,
  total BIGINT NOT NULL,
  names TEXT NOT NULL,                  -- of the hosts, as JSON
  PRIMARY KEY (run, target, lockout, state)
);
CREATE INDEX reversals_target ON reversals (target);

-- +goose Down
