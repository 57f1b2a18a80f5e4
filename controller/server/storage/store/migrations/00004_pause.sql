-- One row while no run begins.

-- +goose Up
CREATE TABLE pause (
  id BIGINT PRIMARY KEY,
  who TEXT NOT NULL,
  reason TEXT NOT NULL,
  since BIGINT NOT NULL
);

-- +goose Down
