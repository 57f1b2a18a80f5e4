package store

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	lru "github.com/hashicorp/golang-lru/v2"

	"volant/controller/server/model"
)

// Pipeline returns a pipeline with its stages, or nil. Outside a transaction, the stages may be
// newer than its Version; UpdatePipeline then rejects it. The stages lack what the caller may not
// view, so read a pipeline with model.Unrestricted to change it.
func (r Reader) Pipeline(ctx context.Context, id int64) (*model.Pipeline, error) {
	p, err := selectOne(ctx, r, scanJSON[model.Pipeline], "SELECT body FROM pipelines WHERE id = $1", id)
	if p == nil {
		return nil, err
	}
	if p.Stages, err = r.stages(ctx, id); err != nil {
		return p, err
	}
	return p, r.hideSteps(ctx, p)
}

// maxOutlines bounds the cache of PipelineOutline.
const maxOutlines = 1000

// newOutlines returns a cache of stages without hosts, by the digest of their pipeline's body.
func newOutlines() *lru.Cache[string, []model.Stage] {
	cache, _ := lru.New[string, []model.Stage](maxOutlines) // the size is positive
	return cache
}

// PipelineOutline is Pipeline, except that the stages may lack their Hosts and must not be
// modified. It reads them once for each Version, since a change of a stage also changes that.
func (r Reader) PipelineOutline(ctx context.Context, id int64) (*model.Pipeline, error) {
	body, err := selectValue[string](ctx, r, "SELECT body FROM pipelines WHERE id = $1", id)
	if body == "" || err != nil {
		return nil, err
	}
	p := &model.Pipeline{}
	_, mayRollBack := r.q.(locking)
	isDamaged := json.Unmarshal([]byte(body), p) != nil // Pipeline reports it
	dependsOnCaller := p.Kind == model.PipelineSteps
	if mayRollBack || isDamaged || dependsOnCaller {
		return r.Pipeline(ctx, id)
	}

	key := Digest(body) // a restore repeats IDs and versions
	if stages, ok := r.db.outlines.Get(key); ok {
		p.Stages = stages
		return p, nil
	}
	if p.Stages, err = r.stages(ctx, id); err != nil {
		return p, err
	}
	for i := range p.Stages {
		p.Stages[i].Hosts = nil
	}
	r.db.outlines.Add(key, p.Stages)
	return p, nil
}

func (r Reader) stages(ctx context.Context, pipeline int64) ([]model.Stage, error) {
	return selectAll(ctx, r, scanJSON[model.Stage], "SELECT body FROM pipeline_stages WHERE pipeline = $1 ORDER BY place", pipeline)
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
	return r.pipelineHeads(ctx, fmt.Sprintf("%s ORDER BY id DESC LIMIT %d OFFSET %d", f.where(), q.Limit, max(0, q.Offset)), f.args...)
}

// pipelineHeads returns the pipelines that some clauses select, without their stages.
func (r Reader) pipelineHeads(ctx context.Context, clauses string, args ...any) ([]*model.Pipeline, error) {
	list, err := selectAll(ctx, r, scanJSON[*model.Pipeline], "SELECT body FROM pipelines"+clauses, args...)
	for _, p := range list {
		if err := r.hideSteps(ctx, p); err != nil {
			return nil, err
		}
	}
	return list, err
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
	stored, err := tx.modifies(ctx, `INSERT INTO pipelines (id, project, job, kind, state, version, body, duration) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
		ON CONFLICT (id) DO UPDATE SET state = excluded.state, version = excluded.version, body = excluded.body, duration = excluded.duration
		WHERE pipelines.version = excluded.version - 1`,
		after.ID, after.Project, after.Job, string(after.Kind), string(after.State), after.Version, string(body), after.Duration().Milliseconds())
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

// PipelineCount is the number of a job's pipelines in one state.
type PipelineCount struct {
	Job   string // PROJECT/JOB
	State model.PipelineState
	Count int
}

// PipelineCounts counts the pipelines by job and state.
func (r Reader) PipelineCounts(ctx context.Context) ([]PipelineCount, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, c *PipelineCount) error { return rows.Scan(&c.Job, &c.State, &c.Count) },
		"SELECT project || '/' || job, state, count(*) FROM pipelines GROUP BY project, job, state ORDER BY project, job, state")
}

// LatestPipelines returns the newest pipeline of each PROJECT/JOB, without its stages.
func (r Reader) LatestPipelines(ctx context.Context) (map[string]*model.Pipeline, error) {
	latest, err := selectKeyed(ctx, r, func(rows *sql.Rows, job *string, p **model.Pipeline) error { return rows.Scan(job, jsonColumn{p}) },
		"SELECT project || '/' || job, body FROM pipelines WHERE id IN (SELECT max(id) FROM pipelines GROUP BY project, job)")
	if err != nil {
		return nil, err
	}
	for _, p := range latest {
		if err := r.hideSteps(ctx, p); err != nil {
			return nil, err
		}
	}
	return latest, nil
}

// RunsByID returns those of the runs that are in the index.
func (r Reader) RunsByID(ctx context.Context, ids []string) (map[string]*model.Run, error) {
	runs := map[string]*model.Run{}
	for chunk := range slices.Chunk(ids, maxRuns) {
		var f filter
		addIn(&f, "r.id", chunk)
		list, err := r.selectRuns(ctx, f.where(), f.args...)
		if err != nil {
			return nil, err
		}
		for _, run := range list {
			runs[run.ID] = run
		}
	}
	return runs, nil
}

// SetParents sets the Parent of those runs of a page that are stages of a pipeline.
func (r Reader) SetParents(ctx context.Context, runs []*model.Run) error {
	if len(runs) == 0 {
		return nil
	}
	var ids []string
	for _, run := range runs {
		ids = append(ids, run.ID)
	}
	var f filter
	addIn(&f, "r.id", ids)
	list, err := r.requests(ctx, selectRequests+"id IN (SELECT r.request FROM runs r"+f.where()+`) AND spec LIKE '%"parent":%'`, f.args...)
	for _, q := range list {
		if i := slices.Index(ids, q.Run); i >= 0 {
			runs[i].Parent = q.Options.Parent
		}
	}
	return err
}
