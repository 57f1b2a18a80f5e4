-- The record.CauseKind of a run. Earlier releases stored it only as the text of the error.

-- +goose Up
ALTER TABLE runs ADD COLUMN error_kind TEXT NOT NULL DEFAULT '';
UPDATE runs SET error_kind = 'no_task' WHERE state = 'no hosts' AND error LIKE 'No task ran on any host.%';
UPDATE runs SET error_kind = 'all_offline' WHERE offline > 0 AND error = 'All hosts are offline.';

-- +goose Down
