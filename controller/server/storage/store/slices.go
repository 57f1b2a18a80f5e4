package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// requestsOf returns the request of one attempt of each stage, as a list for SQL.
func requestsOf(p *model.Pipeline, attempt func([]model.Attempt) model.Attempt) string {
	ids := []string{"0"}
	for _, s := range p.Stages {
		if len(s.Attempts) > 0 {
			ids = append(ids, fmt.Sprint(attempt(s.Attempts).Request))
		}
	}
	return "(" + strings.Join(ids, ", ") + ")"
}

// SliceRuns returns the run of the latest attempt of each slice that has one.
func (r Reader) SliceRuns(ctx context.Context, p *model.Pipeline) ([]*model.Run, error) {
	ids := requestsOf(p, func(a []model.Attempt) model.Attempt { return a[len(a)-1] })
	return r.selectRuns(ctx, " WHERE r.id IN (SELECT run FROM requests WHERE id IN "+ids+") ORDER BY r.id")
}

// OpenParts returns the IDs of the open requests that are part of a request.
func (r Reader) OpenParts(ctx context.Context, request int64) (map[int64]bool, error) {
	ids, err := selectAll(ctx, r, scanValue[int64], "SELECT id FROM requests WHERE part_of = $1 AND part_of > 0 AND "+requestIsOpen, request)
	open := make(map[int64]bool, len(ids))
	for _, id := range ids {
		open[id] = true
	}
	return open, err
}

// PartServer is the server that has started a request.
type PartServer struct {
	ID   string
	Name string // its ID if the server is no longer known
}

// ServersOfParts returns the servers of the started requests that are part of a request, by ID.
func (r Reader) ServersOfParts(ctx context.Context, request int64) (map[int64]PartServer, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, id *int64, s *PartServer) error { return rows.Scan(id, &s.ID, &s.Name) },
		`SELECT q.id, q.server, coalesce(s.name, q.server) FROM requests q LEFT JOIN servers s ON s.id = q.server
		WHERE q.part_of = $1 AND q.part_of > 0 AND q.begun > 0`, request)
}

// PipelinesUnderEarlierLease returns the IDs of the pipelines that have not succeeded, and of which
// a server has started a stage before it got a lease.
func (r Reader) PipelinesUnderEarlierLease(ctx context.Context, server string, lease int64) ([]int64, error) {
	return selectAll(ctx, r, scanValue[int64], `SELECT p.id FROM pipelines p WHERE p.state <> $1
		AND EXISTS (SELECT 1 FROM requests q WHERE q.part_of = p.id AND q.part_of > 0 AND q.server = $2 AND q.lease > 0 AND q.lease < $3) ORDER BY p.id`,
		string(model.PipelineSucceeded), server, lease)
}

// worstSlices replaces each run that is a slice of its job's latest pipeline with the slice that stands for all.
func (r Reader) worstSlices(ctx context.Context, byJob map[string]*model.Run) error {
	latest, err := r.LatestPipelines(ctx)
	for job, p := range latest {
		last := byJob[job]
		if last == nil || p.Kind != model.PipelineSlices {
			continue
		}
		if p, err = r.PipelineOutline(ctx, p.ID); p == nil {
			return err
		}
		runs, err := r.SliceRuns(ctx, p)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(runs, func(run *model.Run) bool { return run.ID == last.ID }) {
			byJob[job] = slices.MaxFunc(runs, func(a, b *model.Run) int { return severity(a.State) - severity(b.State) })
		}
	}
	return err
}

func severity(s record.State) int {
	return slices.Index([]record.State{
		record.StateOK, record.StateChanged, record.StateSomeUnreachable, record.StateSomeFailed, record.StateFailed, record.StateCancelled, record.StateInterrupted, record.StateRunning,
	}, s)
}

// SaveCompleteSlices is SaveCompleteRun for slices that together had all hosts of their job. It
// does nothing unless the first attempt that counts of each has a run.
func (tx *Tx) SaveCompleteSlices(ctx context.Context, p *model.Pipeline) error {
	ids := requestsOf(p, func(a []model.Attempt) model.Attempt {
		return a[max(0, slices.IndexFunc(a, func(attempt model.Attempt) bool { return !attempt.Replaced }))]
	})
	type sliceRun struct {
		job       int64
		inventory string
		started   time.Time
	}
	runs, err := selectAll(ctx, tx.Reader, func(rows *sql.Rows, r *sliceRun) error {
		return rows.Scan(&r.job, &r.inventory, unixMillis{&r.started})
	},
		"SELECT job, inventory, begun FROM runs WHERE job IS NOT NULL AND id IN (SELECT run FROM requests WHERE id IN "+ids+") ORDER BY begun")
	if err != nil || len(runs) == 0 || len(runs) != len(p.Stages) {
		return err
	}

	first := runs[0]
	differs := func(r sliceRun) bool { return r.job != first.job || !sameInventory(r.inventory, first.inventory) }
	if slices.ContainsFunc(runs, differs) {
		return nil
	}
	return tx.SaveCompleteRun(ctx, first.job, first.inventory, first.started)
}

// SetPipelineSuccess makes a pipeline count for JobProgress.LastSuccess.
func (tx *Tx) SetPipelineSuccess(ctx context.Context, p *model.Pipeline) error {
	return tx.execute(ctx, "UPDATE pipelines SET succeeded = $1 WHERE id = $2", p.Finished.UnixMilli(), p.ID)
}
