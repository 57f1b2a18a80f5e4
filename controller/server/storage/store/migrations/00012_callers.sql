-- Hosts whose agents call the server, since nobody can reach them.

-- +goose Up
-- Tokens that let new hosts in. Only digests are kept.
CREATE TABLE enrolments (
  id $ID,
  digest TEXT NOT NULL UNIQUE,
  hosts BIGINT NOT NULL,                -- how many more it is good for
  host_groups TEXT NOT NULL,            -- that they come into, as a list in JSON
  who TEXT NOT NULL,
  made BIGINT NOT NULL,
  expires BIGINT NOT NULL
);
CREATE TABLE callers (
  id $ID,
  agent TEXT NOT NULL UNIQUE,           -- the key of the agent, in base64
  name TEXT NOT NULL UNIQUE,            -- in the inventory
  host_groups TEXT NOT NULL,
  enrolment BIGINT NOT NULL,
  made BIGINT NOT NULL,
  seen BIGINT NOT NULL,
  address TEXT NOT NULL,
  release TEXT NOT NULL,
  system TEXT NOT NULL,
  account TEXT NOT NULL                 -- that the agent runs as
);
-- Agents of hosts that were removed. They come back with a token that is newer.
CREATE TABLE removed_callers (
  agent TEXT PRIMARY KEY,
  name TEXT NOT NULL,                   -- that it had, which is free again
  at BIGINT NOT NULL
);

-- +goose Down
