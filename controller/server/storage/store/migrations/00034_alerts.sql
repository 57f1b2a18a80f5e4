-- The alerts of Alertmanager that each job has received.

-- +goose Up
CREATE TABLE alerts (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  fingerprint TEXT NOT NULL,
  starts BIGINT NOT NULL,
  host TEXT NOT NULL,                   -- '' if its label names none
  result TEXT NOT NULL,                 -- of the last notification
  request BIGINT NOT NULL,              -- 0 for none
  seen BIGINT NOT NULL,                 -- the time of the last notification
  PRIMARY KEY (project, job, fingerprint, starts)
);

-- +goose Down
