package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/pressly/goose/v3"

	"volant/controller/server/model"
)

const workColumns = `ALTER TABLE requests ADD COLUMN part_of BIGINT NOT NULL DEFAULT 0;
ALTER TABLE requests ADD COLUMN checked BOOLEAN NOT NULL DEFAULT FALSE;
ALTER TABLE requests ADD COLUMN empty_plan BOOLEAN NOT NULL DEFAULT FALSE;
ALTER TABLE runs ADD COLUMN part_of BIGINT NOT NULL DEFAULT 0;
ALTER TABLE pipelines ADD COLUMN duration BIGINT NOT NULL DEFAULT 0;
ALTER TABLE schedule_pauses ADD COLUMN schedules TEXT NOT NULL DEFAULT 'null'`

const workIndexes = `UPDATE requests SET part_of = 0 WHERE part_of > 0 AND part_of NOT IN (SELECT id FROM requests);
UPDATE runs SET part_of = (SELECT q.part_of FROM requests q WHERE q.id = runs.request)
	WHERE request > 0 AND EXISTS (SELECT 1 FROM requests q WHERE q.id = runs.request AND q.run = runs.id AND q.part_of > 0);
CREATE INDEX requests_parts ON requests (part_of) WHERE part_of > 0;
CREATE INDEX runs_parts ON runs (part_of) WHERE part_of > 0;
CREATE INDEX runs_work ON runs (id) WHERE part_of = 0;
CREATE INDEX runs_work_checks ON runs (id) WHERE part_of = 0 AND checked AND who || '' IN ('schedule', 'watch');
CREATE INDEX runs_work_without_checks ON runs (id) WHERE part_of = 0 AND NOT (checked AND (who = 'schedule' OR who = 'watch'));
CREATE INDEX requests_work ON requests ((CASE WHEN begun > 0 THEN begun ELSE asked END), id)
	WHERE (run = '' OR state <> 'over' OR empty_plan);
CREATE INDEX requests_work_checks ON requests ((CASE WHEN begun > 0 THEN begun ELSE asked END), id)
	WHERE (run = '' OR state <> 'over' OR empty_plan) AND checked AND (who = 'schedule' OR who = 'watch');
CREATE INDEX requests_work_without_checks ON requests ((CASE WHEN begun > 0 THEN begun ELSE asked END), id)
	WHERE (run = '' OR state <> 'over' OR empty_plan) AND NOT (checked AND (who = 'schedule' OR who = 'watch'))`

// workMigration adds the columns and indexes of the list of work, and the schedules that a pause
// knows. It is written in Go, because the values come from stored JSON, which may be damaged.
func workMigration() *goose.Migration {
	return goose.NewGoMigration(60, &goose.GoFunc{RunTx: migrateWork}, nil)
}

func migrateWork(ctx context.Context, tx *sql.Tx) error {
	if err := executeScript(ctx, tx, workColumns); err != nil {
		return fmt.Errorf("adding the columns of the list of work: %w", err)
	}

	err := fillColumns(ctx, tx, "SELECT id, spec, run FROM requests", "UPDATE requests SET part_of = $2, checked = $3, empty_plan = $4 WHERE id = $1",
		func(spec []byte, run string) []any {
			var stored struct{ Options model.Options }
			_ = json.Unmarshal(spec, &stored) // a damaged request gets a row of its own
			q := model.Request{RunSpec: model.RunSpec{Options: stored.Options}, Run: run}
			if q.Options.PartOf() == 0 && !q.Options.Check && !q.HasEmptyPlan() {
				return nil
			}
			return []any{q.Options.PartOf(), q.Options.Check, q.HasEmptyPlan()}
		})
	if err != nil {
		return fmt.Errorf("finding the parts of requests: %w", err)
	}

	err = fillColumns(ctx, tx, "SELECT id, body, '' FROM pipelines", "UPDATE pipelines SET duration = $2 WHERE id = $1",
		func(body []byte, _ string) []any {
			var p model.Pipeline
			_ = json.Unmarshal(body, &p) // a damaged pipeline has no duration
			return []any{p.Duration().Milliseconds()}
		})
	if err != nil {
		return fmt.Errorf("storing the durations of pipelines: %w", err)
	}

	if err := executeScript(ctx, tx, workIndexes); err != nil {
		return fmt.Errorf("indexing the list of work: %w", err)
	}
	return nil
}

func executeScript(ctx context.Context, tx *sql.Tx, script string) error {
	for statement := range strings.SplitSeq(script, ";\n") {
		if _, err := tx.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// fillColumns reads an ID, JSON and a text from each row of a query. It runs update with the ID
// and the results of values, unless those are nil.
func fillColumns(ctx context.Context, tx *sql.Tx, query, update string, values func(body []byte, text string) []any) error {
	const batch = 1000
	for last, read := int64(0), batch; read == batch; {
		var updates [][]any
		read = 0
		err := eachRow(ctx, tx, func(rows *sql.Rows) error {
			var body []byte
			var text string
			if err := rows.Scan(&last, &body, &text); err != nil {
				return err
			}
			read++
			if v := values(body, text); v != nil {
				updates = append(updates, append([]any{last}, v...))
			}
			return nil
		}, query+" WHERE id > $1 ORDER BY id LIMIT $2", last, batch)
		if err != nil {
			return err
		}

		for _, args := range updates {
			if _, err := tx.ExecContext(ctx, update, args...); err != nil {
				return err
			}
		}
	}
	return nil
}
