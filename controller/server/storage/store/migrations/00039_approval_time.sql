-- When a request was approved, and so entered the queue.

-- +goose Up
ALTER TABLE requests ADD COLUMN approved_at BIGINT NOT NULL DEFAULT 0; -- 0 if no user approved it, or 0.3.0 or earlier recorded that

-- +goose Down
