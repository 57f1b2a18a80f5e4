-- All servers of a database have one release, so nothing is stored a second time for older ones.
-- From here on, a migration may rewrite and drop whatever it needs to.

-- +goose Up
-- Releases up to 0.5.0 accept a newer schema unless this says otherwise. Later ones accept none.
UPDATE compatibility SET oldest = 49;

-- Those releases check the schema only when they start. One that was frozen or cut off during this
-- migration needs the column to renew its lease, to take a new one and to start a run.
ALTER TABLE servers RENAME COLUMN place TO location;

UPDATE revisions SET journal = body WHERE journal = '';
ALTER TABLE revisions DROP COLUMN body;

UPDATE people SET role = 'member' WHERE member AND role = '';
ALTER TABLE people DROP COLUMN member;
UPDATE invitations SET role = 'member' WHERE member;
ALTER TABLE invitations DROP COLUMN member;

-- The prefix hid links with options from 0.3.0.
UPDATE enrolments SET digest = substr(digest, 3) WHERE digest LIKE '2:%';

-- 0.2.0 stored only a message, and cleared it when a record arrived late.
UPDATE requests SET cause = '' WHERE error = '' AND cause <> '';
UPDATE requests SET cause = CASE
    WHEN error LIKE 'Its server stopped answering%' THEN 'server_lost'
    WHEN error LIKE 'The server ended it: %' THEN 'stopped'
    WHEN state = 'broken' THEN 'start_failed'
    ELSE 'canceled' END
  WHERE error <> '' AND cause = '';

-- +goose Down
