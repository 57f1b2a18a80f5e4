-- A row for each of the latest transactions, so that a server notices when one of them is lost.

-- +goose Up
CREATE TABLE commits (
  id $ID,
  at BIGINT NOT NULL
);

-- +goose Down
