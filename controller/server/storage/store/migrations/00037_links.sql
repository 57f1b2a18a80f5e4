-- Enrollment links that name jobs and host names, replace a host, or enroll ephemeral hosts.

-- +goose Up
ALTER TABLE enrolments ADD COLUMN job_names TEXT NOT NULL DEFAULT '[]';   -- PROJECT/JOB, as a list in JSON
ALTER TABLE enrolments ADD COLUMN names TEXT NOT NULL DEFAULT '[]';       -- patterns, as a list in JSON
ALTER TABLE enrolments ADD COLUMN replaces TEXT NOT NULL DEFAULT '';      -- the one name that it gives
ALTER TABLE enrolments ADD COLUMN ephemeral BIGINT NOT NULL DEFAULT 0;    -- milliseconds
ALTER TABLE enrolments ADD COLUMN proof BOOLEAN NOT NULL DEFAULT FALSE;   -- the admit command decides
ALTER TABLE enrolments ADD COLUMN used_up BOOLEAN NOT NULL DEFAULT FALSE; -- hosts is 0, but it was not revoked
ALTER TABLE callers ADD COLUMN job_names TEXT NOT NULL DEFAULT '[]';
ALTER TABLE callers ADD COLUMN ephemeral BIGINT NOT NULL DEFAULT 0;
ALTER TABLE callers ADD COLUMN expires BIGINT NOT NULL DEFAULT 0;         -- by relay_clock, if it is ephemeral
ALTER TABLE callers ADD COLUMN version BIGINT NOT NULL DEFAULT 0;         -- the row that changed last has the highest
CREATE INDEX callers_ephemeral ON callers (ephemeral);
CREATE INDEX callers_version ON callers (version);
CREATE INDEX callers_lower ON callers (lower(name));
CREATE INDEX removed_callers_lower ON removed_callers (lower(name));
CREATE INDEX hosts_lower ON hosts (lower(name));
CREATE INDEX host_groups_lower ON host_groups (lower(name));

-- Names whose host has expired or was replaced.
CREATE TABLE departures (
  name TEXT PRIMARY KEY,
  host BIGINT NOT NULL,                 -- 0 if no run had it
  until BIGINT NOT NULL,                -- results of runs that started earlier are not current
  agent TEXT NOT NULL DEFAULT '',       -- of the expired host; '' once the name is in use again
  enrolment BIGINT NOT NULL DEFAULT 0,  -- this and the rest are as they were in callers
  host_groups TEXT NOT NULL DEFAULT '[]',
  project TEXT NOT NULL DEFAULT '',
  job_names TEXT NOT NULL DEFAULT '[]',
  ephemeral BIGINT NOT NULL DEFAULT 0
);
CREATE INDEX departures_host ON departures (host);
CREATE INDEX departures_agent ON departures (agent);
CREATE INDEX departures_lower ON departures (lower(name));

-- What the admit command has verified. Rows outlast their hosts, so that a proof is never used twice.
CREATE TABLE caller_identities (
  name TEXT PRIMARY KEY,
  agent TEXT NOT NULL
);

-- For how many milliseconds some relay has been up while there were ephemeral hosts. It has at most one row.
CREATE TABLE relay_clock (
  name TEXT PRIMARY KEY,
  uptime BIGINT NOT NULL
);

-- +goose Down
