-- The role member is stored as no role with this flag. Earlier releases then refuse the user's
-- sessions and tokens, whereas they would show names at /metrics to a user with an unknown role.

-- +goose Up
ALTER TABLE people ADD COLUMN member BOOLEAN NOT NULL DEFAULT FALSE;
ALTER TABLE invitations ADD COLUMN member BOOLEAN NOT NULL DEFAULT FALSE;

-- +goose Down
