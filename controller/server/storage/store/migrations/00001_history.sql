-- The index of the records of runs. `volant serve reindex` makes it again.
-- Times are milliseconds since 1970.

-- +goose Up
CREATE TABLE hosts (
  id $ID,
  name TEXT NOT NULL UNIQUE,
  first_seen BIGINT NOT NULL,
  last_seen BIGINT NOT NULL,            -- when it last answered, 0 for never
  facts TEXT NOT NULL DEFAULT '',       -- names of files, see record.Dir.FactsOf
  packages TEXT NOT NULL DEFAULT '',
  system TEXT NOT NULL DEFAULT '',
  kernel TEXT NOT NULL DEFAULT ''
);

-- The groups that the latest inventory with a host has it in.
CREATE TABLE host_groups (
  name TEXT NOT NULL,
  host BIGINT NOT NULL,
  PRIMARY KEY (name, host)
) $BY_KEY;
CREATE INDEX host_groups_host ON host_groups (host);
CREATE TABLE inventories (
  id TEXT PRIMARY KEY,                  -- where it is
  digest TEXT NOT NULL                  -- of its hosts and groups
) $BY_KEY;

-- Most runs are on the same hosts as others, so each set of hosts is kept once.
CREATE TABLE host_sets (
  id $ID,
  digest TEXT NOT NULL UNIQUE
);
CREATE TABLE set_hosts (
  host_set BIGINT NOT NULL,
  place BIGINT NOT NULL,                -- in runs.states
  host BIGINT NOT NULL,
  PRIMARY KEY (host_set, place)
) $BY_KEY;
CREATE INDEX set_hosts_host ON set_hosts (host, host_set);

-- What is run again and again: a playbook of a project.
CREATE TABLE jobs (
  id $ID,
  name TEXT NOT NULL UNIQUE,
  run TEXT NOT NULL,                    -- the latest
  at BIGINT NOT NULL,
  whole BIGINT NOT NULL DEFAULT 0,      -- the latest that went through on all hosts: others are not part of the job any more
  tasks TEXT NOT NULL DEFAULT ''        -- digest of job_tasks
);

CREATE TABLE runs (
  id TEXT PRIMARY KEY,
  job BIGINT,                           -- NULL: an ad-hoc command
  title TEXT NOT NULL,
  command TEXT NOT NULL,
  state TEXT NOT NULL,
  code BIGINT NOT NULL,
  begun BIGINT NOT NULL,
  ended BIGINT NOT NULL,                -- 0: it goes on, or was interrupted
  who TEXT NOT NULL,
  machine TEXT NOT NULL,
  directory TEXT NOT NULL,
  origin TEXT NOT NULL,                 -- who sent the record, '' for one of this machine
  commit_id TEXT NOT NULL,
  branch TEXT NOT NULL,
  dirty BOOLEAN NOT NULL,
  checked BOOLEAN NOT NULL,             -- check mode
  limited TEXT NOT NULL,                -- --limit
  variables TEXT NOT NULL,              -- digest of those of -e
  tasks BIGINT NOT NULL,
  ok BIGINT NOT NULL,                   -- hosts
  changed BIGINT NOT NULL,
  failed BIGINT NOT NULL,
  unreachable BIGINT NOT NULL,
  host_set BIGINT,
  states TEXT NOT NULL,                 -- of its hosts, see history.packStates
  size BIGINT NOT NULL,                 -- of the record, to tell whether it changed
  modified BIGINT NOT NULL,
  error TEXT NOT NULL
);
CREATE INDEX runs_job ON runs (job, id);
CREATE INDEX runs_state ON runs (state, id);
CREATE INDEX runs_who ON runs (who, id);
CREATE INDEX runs_commit ON runs (commit_id, id);

-- Names of tasks and messages, each once.
CREATE TABLE texts (
  id $ID,
  digest TEXT NOT NULL UNIQUE,
  body TEXT NOT NULL
);
$TEXTS_INDEX

-- What failed, was unreachable or changed in a run, with its hosts.
CREATE TABLE findings (
  id $ID,
  run TEXT NOT NULL,
  job BIGINT,
  number BIGINT NOT NULL,               -- of the task in the run
  task BIGINT NOT NULL,
  path TEXT NOT NULL,
  message BIGINT NOT NULL,              -- of what changed: the difference
  varied BOOLEAN NOT NULL,              -- other hosts had another one
  state TEXT NOT NULL,
  at BIGINT NOT NULL,
  hosts BIGINT NOT NULL,
  members TEXT NOT NULL                 -- ranges of hosts.id
);
CREATE INDEX findings_run ON findings (run);
CREATE INDEX findings_task ON findings (task, id);
CREATE INDEX findings_message ON findings (message, id);
CREATE INDEX findings_changes ON findings (at) WHERE state = 'changed';

-- How a host did in the last run of each job.
CREATE TABLE host_jobs (
  job BIGINT NOT NULL,
  host BIGINT NOT NULL,
  state TEXT NOT NULL,
  since BIGINT NOT NULL,
  at BIGINT NOT NULL,
  run TEXT NOT NULL,
  finding BIGINT,
  PRIMARY KEY (job, host)
) $BY_KEY;
CREATE INDEX host_jobs_host ON host_jobs (host);

CREATE TABLE job_tasks (
  job BIGINT NOT NULL,
  task BIGINT NOT NULL,
  PRIMARY KEY (task, job)
) $BY_KEY;

CREATE TABLE packages (
  id $ID,
  name TEXT NOT NULL,
  version TEXT NOT NULL,
  UNIQUE (name, version)
);
CREATE TABLE package_sets (
  digest TEXT PRIMARY KEY,
  members TEXT NOT NULL                 -- ranges of packages.id
) $BY_KEY;

-- How many hosts were in which state at the end of a day.
CREATE TABLE days (
  day TEXT PRIMARY KEY,
  hosts BIGINT NOT NULL,
  drifted BIGINT NOT NULL,
  failing BIGINT NOT NULL,
  silent BIGINT NOT NULL,
  unknown BIGINT NOT NULL
) $BY_KEY;

-- +goose Down
