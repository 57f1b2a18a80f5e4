package store

import (
	"context"
	"database/sql"

	"github.com/pressly/goose/v3"

	"volant/controller/server/model"
	"volant/controller/server/revision"
)

// leftoversMigration is written in Go, because the ID of a revision is a digest of its spec.
func leftoversMigration() *goose.Migration {
	return goose.NewGoMigration(47, &goose.GoFunc{RunTx: copyLeftoversOfPipelines}, nil)
}

// copyLeftoversOfPipelines fills the table leftovers from the host lists that pipelines had before
// schema 46.
func copyLeftoversOfPipelines(ctx context.Context, tx *sql.Tx) error {
	type rollout struct {
		model.Pipeline
		Leftovers []string
		spec      model.RunSpec
	}
	var rollouts []rollout
	err := eachRow(ctx, tx, func(rows *sql.Rows) error {
		var r rollout
		err := rows.Scan(jsonColumn{&r}, jsonColumn{&r.spec})
		rollouts = append(rollouts, r)
		return err
	}, `SELECT p.body, q.spec FROM pipelines p JOIN requests q ON q.id = p.id WHERE q.spec <> '' AND p.body LIKE '%"Leftovers":%'`)
	if err != nil {
		return err
	}

	for _, r := range rollouts {
		id := revision.ID(r.spec)
		for _, host := range r.Leftovers {
			_, err := tx.ExecContext(ctx, `INSERT INTO leftovers (project, job, request, host, revisions, names, at)
				VALUES ($1, $2, $3, $4, $5, 'the changes that its rollout names', $6) ON CONFLICT DO NOTHING`,
				r.Project, r.Job, r.ID, host, id, millisOrZero(r.Started))
			if err != nil {
				return err
			}
		}
	}
	return nil
}
