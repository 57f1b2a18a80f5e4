-- IDs that are never reused, and what decides whether an account may still be used.

-- +goose Up
CREATE TABLE last_ids (
  name TEXT PRIMARY KEY,                -- of a table
  id BIGINT NOT NULL                    -- the highest that it has had
);

-- Rows may have been deleted already. Each of them has had an entry in the audit log, or a run.
INSERT INTO last_ids (name, id) SELECT name, max(id) FROM (
  SELECT 'tokens' AS name, id FROM tokens UNION ALL SELECT 'tokens', max(id) FROM audit
  UNION ALL SELECT 'invitations', id FROM invitations UNION ALL SELECT 'invitations', max(id) FROM audit
  UNION ALL SELECT 'marks', id FROM marks UNION ALL SELECT 'marks', max(id) FROM audit
  UNION ALL SELECT 'requests', max(id) FROM requests
  UNION ALL SELECT 'enrolments', max(id) FROM enrolments
  UNION ALL SELECT 'holds', max(id) FROM holds
  UNION ALL SELECT 'notices', max(id) FROM notices
) known WHERE id > 0 GROUP BY name;

-- These rows only kept their IDs from being reused.
DELETE FROM holds WHERE names = '[]';

ALTER TABLE people ADD COLUMN restored BOOLEAN NOT NULL DEFAULT FALSE;  -- awaits confirmation after a restore
ALTER TABLE tokens ADD COLUMN restored BOOLEAN NOT NULL DEFAULT FALSE;

ALTER TABLE people ADD COLUMN verified BIGINT NOT NULL DEFAULT 0;       -- when the OIDC provider last confirmed the user
ALTER TABLE people ADD COLUMN refresh_token TEXT NOT NULL DEFAULT '';   -- encrypted
ALTER TABLE people ADD COLUMN refresh_begun BIGINT NOT NULL DEFAULT 0;  -- when a server last used it

-- Tokens work for one more day, in which their owners can log in.
UPDATE people SET verified = $NOW WHERE subject IS NOT NULL;

-- +goose Down
