-- Hosts that announce their departure, and variables of enrolled hosts.

-- +goose Up
-- Hosts that ran volant-agent leave and have not connected since.
CREATE TABLE left_hosts (
  agent TEXT NOT NULL,
  name TEXT NOT NULL,                   -- in the inventory; an agent that a run has installed may have several
  at BIGINT NOT NULL,
  revocable BOOLEAN NOT NULL,           -- its link was not revoked then, so revoking it ends the right to return
  PRIMARY KEY (agent, name)
);
CREATE INDEX left_hosts_at ON left_hosts (at);
CREATE INDEX left_hosts_name ON left_hosts (name);

-- The variables that a link gives, as an object in JSON.
ALTER TABLE enrolments ADD COLUMN vars TEXT NOT NULL DEFAULT '{}';

-- Variables in place of those of a host's link. They are not in callers, whose rows a server of
-- 0.4.0 copies to departures and back without the columns that it does not know.
CREATE TABLE caller_vars (
  agent TEXT NOT NULL,
  enrolment BIGINT NOT NULL,            -- with another link, the agent is another host
  vars TEXT NOT NULL,
  PRIMARY KEY (agent, enrolment)
);

-- +goose Down
