-- Which project and job a row belongs to; see model.Owner. An owner is NULL in rows that an earlier
-- release wrote, until Tx.AssignOwners sets it.

-- +goose Up
ALTER TABLE runs ADD COLUMN owner TEXT;
CREATE INDEX runs_without_owner ON runs (id) WHERE owner IS NULL;
ALTER TABLE jobs ADD COLUMN owner TEXT;
ALTER TABLE notices ADD COLUMN owner TEXT;
-- The columns of hosts, as far as the runs of one owner know them.
CREATE TABLE host_owners (
  host BIGINT NOT NULL,
  owner TEXT NOT NULL,
  first_seen BIGINT NOT NULL,
  last_seen BIGINT NOT NULL DEFAULT 0,
  facts TEXT NOT NULL DEFAULT '',
  packages TEXT NOT NULL DEFAULT '',
  system TEXT NOT NULL DEFAULT '',
  kernel TEXT NOT NULL DEFAULT '',
  inventory TEXT NOT NULL DEFAULT '',
  PRIMARY KEY (host, owner)
) $BY_KEY;
CREATE TABLE inventory_owners (
  inventory TEXT NOT NULL,
  owner TEXT NOT NULL,
  digest TEXT NOT NULL,                 -- in the owner's last run
  PRIMARY KEY (inventory, owner)
) $BY_KEY;
ALTER TABLE enrolments ADD COLUMN project TEXT NOT NULL DEFAULT '';
ALTER TABLE callers ADD COLUMN project TEXT NOT NULL DEFAULT '';
ALTER TABLE tokens ADD COLUMN project TEXT NOT NULL DEFAULT '';  -- that reported runs belong to

-- +goose Down
