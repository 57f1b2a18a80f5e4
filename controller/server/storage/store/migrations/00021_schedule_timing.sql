-- The settings of a schedule that affect its times but are not part of its name. The scheduler
-- needs the old ones to change over without repeating or losing a time.

-- +goose Up
ALTER TABLE schedules ADD COLUMN days TEXT NOT NULL DEFAULT '';
ALTER TABLE schedules ADD COLUMN spread BIGINT NOT NULL DEFAULT -1;  -- milliseconds; -1: not recorded

-- +goose Down
