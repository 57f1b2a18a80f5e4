-- When the database was last restored, and the jobs whose release nobody has confirmed since.

-- +goose Up
CREATE TABLE restores (
  id BIGINT PRIMARY KEY,                -- always 1
  at BIGINT NOT NULL
);
CREATE TABLE unconfirmed_releases (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  PRIMARY KEY (project, job)
);

-- +goose Down
