package runner

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
)

// Hosts that call the server may be away when a schedule comes. Where it says catch_up, the
// job runs on them when they are back, at the newest commit.

const (
	// lookForReturned is how often it is looked for hosts that are back. Those that come
	// together share a run.
	lookForReturned = 10 * time.Second
	// returnedAtOnce is how many hosts such a run has at most, so that hundreds that come back
	// together are not served at the same time.
	returnedAtOnce = 50
)

// CatchUp asks for runs on hosts that are back, until ctx ends.
func (r *Runner) CatchUp(ctx context.Context) {
	tick := time.NewTicker(lookForReturned)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if err := r.catchUp(ctx); err != nil && ctx.Err() == nil {
			r.report("Jobs cannot be made up for on hosts that are back", err)
		}
	}
}

func (r *Runner) catchUp(ctx context.Context) error {
	connected := r.Connected()
	if len(connected) == 0 {
		return nil
	}
	open, err := r.Open(ctx)
	if err != nil {
		return err
	}
	for _, p := range r.plans() {
		if p.CatchUp == 0 || slices.ContainsFunc(open, func(q *Request) bool { return q.Project == p.project && q.Job == p.job.Name }) {
			continue
		}
		missed, err := r.History.Silent(ctx, p.project+"/"+p.job.Name, r.Now().Add(-time.Duration(p.CatchUp)))
		if err != nil {
			return err
		}
		back := returned(missed, connected)
		if len(back) == 0 {
			continue
		}
		hosts := "A host is back, which"
		if len(back) > 1 {
			hosts = fmt.Sprintf("%d hosts are back, which", len(back))
		}
		_, err = r.ask(auth.With(ctx, &auth.Person{Name: scheduler, Role: auth.Operator}), p.project, p.job.Name,
			Options{Check: p.Check, Limit: strings.Join(back, ",")}, hosts+" missed the last run.", func(tx *sql.Tx, request int64) error {
				others, err := readRequests(ctx, tx, isOpen+" AND project = $1 AND job = $2 AND id <> $3", p.project, p.job.Name, request)
				if len(others) > 0 || err != nil { // another server has just asked
					return cmp.Or(err, errTwice)
				}
				return nil
			})
		err = ignoring(err, errTwice)
		if m, ok := err.(Mistake); ok { //nolint:errorlint // it is never wrapped
			r.Log.Info("A job is not made up for now", "project", p.project, "job", p.job.Name, "reason", string(m)) // its window is closed, for example
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// returned are hosts that missed a run and have connected since, those first that came first.
func returned(missed, connected map[string]time.Time) []string {
	var back []string
	for name, run := range missed {
		if since, ok := connected[name]; ok && since.After(run) {
			back = append(back, name)
		}
	}
	slices.SortFunc(back, func(a, b string) int {
		if c := connected[a].Compare(connected[b]); c != 0 {
			return c
		}
		return strings.Compare(a, b)
	})
	return back[:min(len(back), returnedAtOnce)]
}
