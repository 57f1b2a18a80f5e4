-- Who may do what on the server, and what they did. Secrets are kept as digests alone.
-- Times are milliseconds since 1970.

-- +goose Up
CREATE TABLE people (
  id $ID,
  name TEXT NOT NULL UNIQUE,
  role TEXT NOT NULL,
  password TEXT NOT NULL,               -- its argon2id hash; '' for who logs in with OIDC
  subject TEXT UNIQUE,                  -- who it is at the OIDC provider, NULL for nobody
  made BIGINT NOT NULL,
  login BIGINT NOT NULL DEFAULT 0,      -- the last one
  removed BIGINT NOT NULL DEFAULT 0     -- when access was taken away, 0 for who has it
);

-- Links that let somebody choose a password.
CREATE TABLE invitations (
  id $ID,
  digest TEXT NOT NULL UNIQUE,
  kind TEXT NOT NULL,                   -- first, new or password
  name TEXT NOT NULL,                   -- '' for the first administrator, who chooses one
  role TEXT NOT NULL,
  made_by TEXT NOT NULL,
  made BIGINT NOT NULL,
  expires BIGINT NOT NULL
);

CREATE TABLE sessions (
  id $ID,
  digest TEXT NOT NULL UNIQUE,
  person BIGINT NOT NULL,
  begun BIGINT NOT NULL,
  expires BIGINT NOT NULL,
  used BIGINT NOT NULL,
  address TEXT NOT NULL,
  browser TEXT NOT NULL
);
CREATE INDEX sessions_person ON sessions (person);

CREATE TABLE tokens (
  id $ID,
  digest TEXT NOT NULL UNIQUE,
  person BIGINT NOT NULL,
  name TEXT NOT NULL,
  scope TEXT NOT NULL,
  made BIGINT NOT NULL,
  expires BIGINT NOT NULL,              -- 0 for never
  used BIGINT NOT NULL DEFAULT 0,
  address TEXT NOT NULL DEFAULT '',     -- it was last used from
  UNIQUE (person, name)
);

CREATE TABLE audit (
  id $ID,
  at BIGINT NOT NULL,
  who TEXT NOT NULL,
  token TEXT NOT NULL,                  -- its name, where one was used
  address TEXT NOT NULL,
  action TEXT NOT NULL,
  target TEXT NOT NULL,
  detail TEXT NOT NULL
);
CREATE INDEX audit_at ON audit (at);
CREATE INDEX audit_who ON audit (who, action, address, at);

-- The key with which the controller of a run logs in to agents: its fingerprint, '' in
-- records that do not name it.
ALTER TABLE runs ADD COLUMN controller TEXT NOT NULL DEFAULT '';
CREATE INDEX runs_controller ON runs (controller, who, origin, machine, begun) WHERE controller <> '';

-- +goose Down
