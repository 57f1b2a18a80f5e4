-- The projects that had access when the server last saw them, also those that were removed since.

-- +goose Up
CREATE TABLE restricted_projects (
  name TEXT PRIMARY KEY
);

-- +goose Down
