-- The forms that users have submitted, so that a repeated submission gets the first answer.

-- +goose Up
CREATE TABLE submissions (
  digest TEXT PRIMARY KEY,
  who TEXT NOT NULL,
  started BIGINT NOT NULL,
  answer TEXT NOT NULL                  -- encrypted; empty while the form is handled
);
CREATE INDEX submissions_by_user ON submissions (who, started);

-- +goose Down
