-- During an upgrade, servers of two releases use one database. So from here on a migration only
-- adds: tables, indexes, and columns with a default. One that removes or changes what an older
-- program uses must raise `oldest`, and may come only a release after the last use.

-- +goose Up
CREATE TABLE compatibility (
  oldest BIGINT PRIMARY KEY             -- a program must know this migration to use the database
);
INSERT INTO compatibility (oldest) VALUES (16);

-- +goose Down
