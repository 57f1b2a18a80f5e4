package runner

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// ByItself reports whether a run was requested by a schedule or a push, not by a user.
func ByItself(who string) bool { return who == model.ScheduleUser || who == pushes }

// AllJobs yields each job with the name of its project.
func (r *Runner) AllJobs(yield func(string, *jobs.Job) bool) {
	for _, p := range r.Projects.List() {
		for _, j := range p.Jobs {
			if !yield(p.Name, j) {
				return
			}
		}
	}
}

// SubmitScheduled implements scheduler.Config.Submit. The runs that `overlap: cancel` replaces are
// interrupted after the commit, so that a rejected or duplicate firing cancels nothing.
func (r *Runner) SubmitScheduled(ctx context.Context, run model.ScheduledRun, record func(*store.Tx, int64) error) (rejected string, err error) {
	var replaced []*Request
	user := &auth.Person{Name: model.ScheduleUser, Role: auth.Operator}
	_, err = r.ask(auth.With(ctx, user), run.Project, run.Job, Options{Check: run.Check, Limit: run.Limit}, run.Reason, func(tx *sql.Tx, id int64) error {
		if err := record(r.DB.Wrap(tx), id); err != nil {
			return err
		}
		open, err := readRequests(ctx, tx, isOpen+" AND project = $1 AND job = $2 ORDER BY id", run.Project, run.Job)
		if err != nil {
			return err
		}
		check := open[len(open)-1].Options.Check // of the new request
		for _, q := range open[:len(open)-1] {
			o := q.Options
			switch {
			case q.State != Running && (run.CatchUp || o.Check == check && o.Limit == "" && len(o.Hosts) == 0 && len(o.Answers) == 0):
				return Mistake("The previous run is still queued.")
			case q.State != Running: // a different run
			case run.Overlap == "cancel":
				replaced = append(replaced, q)
			case run.Overlap != "queue":
				return Mistake("The previous run is still running.")
			}
		}
		return nil
	})
	if m, ok := errors.AsType[Mistake](err); ok {
		return string(m), nil
	}
	if err != nil {
		return "", err
	}
	for _, q := range replaced {
		if err := ignoring(r.stop(ctx, q, q.Error), errTwice); err != nil {
			r.Log.Warn("Canceling a run for the next scheduled one failed", "run", q.Run, "error", err)
		}
	}
	return "", nil
}

func ignoring(err, expected error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
}

// Forget deletes requests that finished long ago.
func (r *Runner) Forget(ctx context.Context, now time.Time) error {
	return r.set(ctx, "DELETE FROM requests WHERE asked < $1 AND state NOT IN ('asked', 'waiting', 'running')", now.AddDate(0, 0, -400).UnixMilli())
}
