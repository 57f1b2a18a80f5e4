-- +goose Up
-- What was told last of a job, by where notices go.
CREATE TABLE told (
  job TEXT NOT NULL,                    -- project/job
  checked BOOLEAN NOT NULL,             -- of runs in check mode
  target TEXT NOT NULL,                 -- its name in the settings
  outcome TEXT NOT NULL,
  PRIMARY KEY (job, checked, target)
) $BY_KEY;
CREATE TABLE notices (
  id $ID,
  target TEXT NOT NULL,
  way TEXT NOT NULL,                    -- mail or webhook
  state TEXT NOT NULL,                  -- see notify.State
  at BIGINT NOT NULL,
  due BIGINT NOT NULL,                  -- of the next try
  body TEXT NOT NULL                    -- JSON of notify.Notice
);
CREATE INDEX notices_due ON notices (due) WHERE state = 'waiting';
CREATE TABLE notice_tries (
  id $ID,
  notice BIGINT NOT NULL,
  at BIGINT NOT NULL,
  error TEXT NOT NULL                   -- '' for one that worked
);
CREATE INDEX notice_tries_notice ON notice_tries (notice);
-- Whether notices were made of what became of a request.
ALTER TABLE requests ADD COLUMN judged BOOLEAN NOT NULL DEFAULT false;
UPDATE requests SET judged = true WHERE state IN ('over', 'broken', 'withdrawn');
CREATE INDEX requests_judged ON requests (id) WHERE NOT judged AND state IN ('over', 'broken');

-- +goose Down
