-- The state of projects that must survive a restart.

-- +goose Up
CREATE TABLE failures (
  project TEXT NOT NULL,
  job TEXT NOT NULL,                    -- '' for the whole project
  kind TEXT NOT NULL,                   -- see model.FailureKind
  server TEXT NOT NULL,                 -- that has the failure; '' if it does not depend on one
  commit_id TEXT NOT NULL,
  message TEXT NOT NULL,
  since BIGINT NOT NULL,
  PRIMARY KEY (project, job, kind, server)
);
-- The last valid volant.yml of each project.
CREATE TABLE project_files (
  source TEXT PRIMARY KEY,              -- as in project_commits
  content $BLOB NOT NULL
);

-- +goose Down
