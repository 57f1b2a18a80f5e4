package store

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"

	"volant/controller/server/model"
)

// Pipeline returns a pipeline with its stages, or nil. Outside a transaction, the stages may be
// newer than its Version; UpdatePipeline then rejects it.
func (r Reader) Pipeline(ctx context.Context, id int64) (*model.Pipeline, error) {
	p, err := selectOne(ctx, r, scanJSON[model.Pipeline], "SELECT body FROM pipelines WHERE id = $1", id)
	if p != nil {
		p.Stages, err = selectAll(ctx, r, scanJSON[model.Stage], "SELECT body FROM pipeline_stages WHERE pipeline = $1 ORDER BY place", id)
	}
	return p, err
}

// PipelineVersion returns the Version of a pipeline, or 0 if there is none.
func (r Reader) PipelineVersion(ctx context.Context, id int64) (int64, error) {
	return selectValue[int64](ctx, r, "SELECT version FROM pipelines WHERE id = $1", id)
}

// PipelineState returns the state of a pipeline, or "" if there is none.
func (r Reader) PipelineState(ctx context.Context, id int64) (model.PipelineState, error) {
	return selectValue[model.PipelineState](ctx, r, "SELECT state FROM pipelines WHERE id = $1", id)
}

// Pipelines lists pipelines without their stages, the newest first.
func (r Reader) Pipelines(ctx context.Context, q model.PipelineQuery) ([]*model.Pipeline, error) {
	var f filter
	f.addIf("project = ?", q.Project)
	f.addIf("? IN (job, project || '/' || job)", q.Job)
	f.addIf("kind = ?", string(q.Kind))
	f.addIf("state = ?", string(q.State))
	if q.Open {
		f.add("id IN (SELECT id FROM requests WHERE " + requestIsOpen + ")")
	}
	if q.Before != 0 {
		f.add("id < ?", q.Before)
	}
	return selectAll(ctx, r, scanJSON[*model.Pipeline], fmt.Sprintf("SELECT body FROM pipelines%s ORDER BY id DESC LIMIT %d OFFSET %d", f.where(), q.Limit, max(0, q.Offset)), f.args...)
}

// UpdatePipeline stores after with the next Version, and those of its stages that differ from before.
// It returns ErrRequestChanged unless before is what is stored. A nil before adds the pipeline.
func (tx *Tx) UpdatePipeline(ctx context.Context, before, after *model.Pipeline) error {
	if before == nil { // a repaired database reuses request numbers
		if err := tx.deletePipelines(ctx, "= $1", after.ID); err != nil {
			return err
		}
		before = &model.Pipeline{}
	}
	after.Version = before.Version + 1
	head := *after
	head.Stages = nil
	body, err := json.Marshal(head)
	if err != nil {
		return err
	}
	stored, err := tx.modifies(ctx, `INSERT INTO pipelines (id, project, job, kind, state, version, body) VALUES ($1, $2, $3, $4, $5, $6, $7)
		ON CONFLICT (id) DO UPDATE SET state = excluded.state, version = excluded.version, body = excluded.body WHERE pipelines.version = excluded.version - 1`,
		after.ID, after.Project, after.Job, string(after.Kind), string(after.State), after.Version, string(body))
	if !stored {
		return cmp.Or(err, ErrRequestChanged)
	}
	for i, stage := range after.Stages {
		if i < len(before.Stages) && reflect.DeepEqual(stage, before.Stages[i]) {
			continue
		}
		if body, err = json.Marshal(stage); err == nil {
			err = tx.execute(ctx, `INSERT INTO pipeline_stages (pipeline, place, body) VALUES ($1, $2, $3)
				ON CONFLICT (pipeline, place) DO UPDATE SET body = excluded.body`, after.ID, i, string(body))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deletePipelines deletes the pipelines whose IDs meet a condition.
func (tx *Tx) deletePipelines(ctx context.Context, condition string, args ...any) error {
	return tx.executeAll(ctx, []string{"DELETE FROM pipeline_stages WHERE pipeline " + condition, "DELETE FROM pipelines WHERE id " + condition}, args...)
}
