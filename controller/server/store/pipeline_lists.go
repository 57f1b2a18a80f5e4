package store

import (
	"context"
	"database/sql"
	"slices"

	"volant/controller/server/model"
)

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
	return selectKeyed(ctx, r, func(rows *sql.Rows, job *string, p **model.Pipeline) error { return rows.Scan(job, jsonColumn{p}) },
		"SELECT project || '/' || job, body FROM pipelines WHERE id IN (SELECT max(id) FROM pipelines GROUP BY project, job)")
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
	list, err := selectAll(ctx, r, scanRequest, selectRequests+"id IN (SELECT r.request FROM runs r"+f.where()+`) AND spec LIKE '%"parent":%'`, f.args...)
	for _, q := range list {
		if i := slices.Index(ids, q.Run); i >= 0 {
			runs[i].Parent = q.Options.Parent
		}
	}
	return err
}
