-- What is known about users who log in with OIDC, and what limits the credentials that users create.

-- +goose Up
ALTER TABLE people ADD COLUMN unconfirmed BOOLEAN NOT NULL DEFAULT FALSE;  -- the user may have chosen the name
ALTER TABLE people ADD COLUMN oidc_groups TEXT NOT NULL DEFAULT '';        -- at the last login, one per line
ALTER TABLE tokens ADD COLUMN max_role TEXT NOT NULL DEFAULT '';           -- the role that its user was demoted to
ALTER TABLE enrolments ADD COLUMN token TEXT NOT NULL DEFAULT '';          -- the name of the token that created it

-- +goose Down
