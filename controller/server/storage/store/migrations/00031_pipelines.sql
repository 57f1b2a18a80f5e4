-- Pipelines. While one is open, its request has the state 'pipeline', which a5dd2967 leaves alone.

-- +goose Up
CREATE TABLE pipelines (
  id BIGINT NOT NULL PRIMARY KEY,       -- of its request
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  kind TEXT NOT NULL,
  state TEXT NOT NULL,
  version BIGINT NOT NULL,
  succeeded BIGINT NOT NULL DEFAULT 0,  -- when it ended, if it applied its job to all hosts
  body TEXT NOT NULL                    -- without the stages, as JSON
);
CREATE INDEX pipelines_job ON pipelines ((project || '/' || job), succeeded);
CREATE TABLE pipeline_stages (
  pipeline BIGINT NOT NULL,
  place BIGINT NOT NULL,
  body TEXT NOT NULL,                   -- JSON
  PRIMARY KEY (pipeline, place)
);
CREATE INDEX requests_open_all ON requests (id) WHERE state IN ('asked', 'waiting', 'running', 'pipeline');

-- +goose Down
