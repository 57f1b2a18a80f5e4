-- Servers follow the changes of enrolled hosts, and do not rewrite the rows of connected ones.

-- +goose Up
-- The latest changes of callers, in the order of their commits.
CREATE TABLE caller_changes (
  version BIGINT PRIMARY KEY,           -- one more than that of the previous change
  nonce BIGINT NOT NULL,                -- random, because a restored database gives versions again
  agent TEXT NOT NULL,
  name TEXT NOT NULL
);
DROP INDEX callers_version;
ALTER TABLE callers DROP COLUMN version;
CREATE INDEX callers_made ON callers (made);
CREATE INDEX callers_renewed ON callers ((expires - ephemeral)) WHERE ephemeral > 0;

-- When each relay last confirmed its connections. A relay takes a new ID when it starts.
CREATE TABLE caller_relays (
  id BIGINT PRIMARY KEY,
  confirmed BIGINT NOT NULL
);
ALTER TABLE callers ADD COLUMN relay BIGINT NOT NULL DEFAULT 0;     -- that has its connection, or 0
ALTER TABLE callers ADD COLUMN connected BIGINT NOT NULL DEFAULT 0; -- when it connected there

-- +goose Down
