-- What a single server has in files or in memory, and several servers share. With SQLite these
-- tables are empty, except in an export.

-- +goose Up
CREATE TABLE records (
  id TEXT PRIMARY KEY,                  -- the run
  state TEXT NOT NULL DEFAULT '',       -- see archive.state
  digest TEXT NOT NULL DEFAULT '',      -- of its first line
  origin TEXT NOT NULL DEFAULT '',      -- who sent it
  started TEXT NOT NULL DEFAULT '',     -- JSON of record.Started
  size BIGINT NOT NULL DEFAULT 0,
  modified BIGINT NOT NULL DEFAULT 0,   -- nanoseconds since 1970
  stripped BOOLEAN NOT NULL DEFAULT false,
  generation BIGINT NOT NULL DEFAULT 0, -- counts how often its bytes were replaced
  revision BIGINT NOT NULL DEFAULT 0,   -- counts the changes that the index must follow
  expires BIGINT NOT NULL DEFAULT 0,    -- when an open record counts as abandoned
  index_due BIGINT NOT NULL DEFAULT 0   -- from when any server may index it; 0: it is indexed
);
CREATE INDEX records_open ON records (id) WHERE state = 'open';
CREATE INDEX records_removed ON records (id) WHERE state = 'removed';
CREATE INDEX records_unindexed ON records (id) WHERE index_due > 0;
CREATE TABLE record_chunks (
  run TEXT NOT NULL,
  start BIGINT NOT NULL,                -- offset in the file
  body $BLOB NOT NULL,
  PRIMARY KEY (run, start)
);
CREATE TABLE record_facts (
  name TEXT PRIMARY KEY,
  used BIGINT NOT NULL,                 -- when a record last named them, within a day
  body $BLOB NOT NULL
);
-- One row with the content of secrets.age. Its key is never in the database.
CREATE TABLE sealed_secrets (
  id BIGINT PRIMARY KEY,
  body $BLOB NOT NULL
);
CREATE TABLE login_attempts (
  name TEXT PRIMARY KEY,                -- an account or an address
  refilled BIGINT NOT NULL              -- when it has all attempts again
);
CREATE INDEX login_attempts_refilled ON login_attempts (refilled);

-- +goose Down
