-- What is known about users who log in with OIDC.

-- +goose Up
ALTER TABLE people ADD COLUMN unconfirmed BOOLEAN NOT NULL DEFAULT FALSE;  -- the user may have chosen the name
ALTER TABLE people ADD COLUMN oidc_groups TEXT NOT NULL DEFAULT '';        -- at the last login, one per line

-- +goose Down
