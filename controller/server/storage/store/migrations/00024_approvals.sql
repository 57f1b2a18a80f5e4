-- Paused schedules, the expiry and notifications of approvals, and the hosts of requests.

-- +goose Up
CREATE TABLE schedule_pauses (
  project TEXT NOT NULL,
  job TEXT NOT NULL,
  schedule TEXT NOT NULL,               -- jobs.Schedule.Key
  name TEXT NOT NULL,                   -- in volant.yml, or ''
  who TEXT NOT NULL,
  reason TEXT NOT NULL,
  since BIGINT NOT NULL,
  resumed BIGINT NOT NULL,              -- 0 while it is paused
  PRIMARY KEY (project, job, schedule)
);
ALTER TABLE requests ADD COLUMN listing TEXT NOT NULL DEFAULT '';            -- JSON of model.Listing
ALTER TABLE requests ADD COLUMN awaiting_since BIGINT NOT NULL DEFAULT 0;    -- 0 if it never awaited approval
ALTER TABLE requests ADD COLUMN approval_notified BIGINT NOT NULL DEFAULT 0; -- see store.ApprovalStage
CREATE INDEX requests_approval ON requests (id) WHERE awaiting_since > 0 AND approval_notified < 2;

-- +goose Down
