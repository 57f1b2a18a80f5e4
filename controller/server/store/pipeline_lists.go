package store

import (
	"context"
	"database/sql"
	"slices"
	"strings"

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
	list, err := selectAll(ctx, r, scanJSON[*model.Pipeline], "SELECT body FROM pipelines WHERE id IN (SELECT max(id) FROM pipelines GROUP BY project, job)")
	latest := map[string]*model.Pipeline{}
	for _, p := range list {
		latest[p.Project+"/"+p.Job] = p
	}
	return latest, err
}

// runsWithIDs is the condition that a run r is one of ids, which must not be empty.
func runsWithIDs(ids []string) (f filter) {
	args := make([]any, len(ids))
	for i, id := range ids {
		args[i] = id
	}
	f.add("r.id IN (?"+strings.Repeat(", ?", len(ids)-1)+")", args...)
	return f
}

// RunsByID returns those of the runs that are in the index.
func (r Reader) RunsByID(ctx context.Context, ids []string) (map[string]*model.Run, error) {
	runs := map[string]*model.Run{}
	for chunk := range slices.Chunk(ids, maxRuns) {
		f := runsWithIDs(chunk)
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
	f := runsWithIDs(ids)
	list, err := selectAll(ctx, r, scanRequest, selectRequests+"id IN (SELECT r.request FROM runs r"+f.where()+`) AND spec LIKE '%"parent":%'`, f.args...)
	for _, q := range list {
		if i := slices.Index(ids, q.Run); i >= 0 {
			runs[i].Parent = q.Options.Parent
		}
	}
	return err
}
