-- Runs of jobs that people asked for.

-- +goose Up
CREATE TABLE requests (
  id $ID,
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  state TEXT NOT NULL,                  -- see runner.State
  options TEXT NOT NULL,                -- JSON of runner.Options, without secret answers
  who TEXT NOT NULL,
  reason TEXT NOT NULL,
  asked BIGINT NOT NULL,
  approved TEXT NOT NULL DEFAULT '',    -- who agreed
  begun BIGINT NOT NULL DEFAULT 0,
  run TEXT NOT NULL DEFAULT '',         -- its record
  error TEXT NOT NULL DEFAULT ''
);
CREATE INDEX requests_open ON requests (id) WHERE state IN ('asked', 'waiting', 'running');
CREATE INDEX requests_job ON requests (project, job, id);
ALTER TABLE runs ADD COLUMN request BIGINT NOT NULL DEFAULT 0;
CREATE INDEX runs_request ON runs (request) WHERE request > 0;

-- +goose Down
