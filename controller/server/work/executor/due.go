package executor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
)

// PassDue tells a run what the job's earlier runs have left due. The run may work as a user who
// cannot read their records, or on another server.
func (e *Executor) PassDue(ctx context.Context, s model.RunSpec, cmd *exec.Cmd, files *osuser.Files) (err error) {
	var due map[string]*record.Due
	switch o := s.Options; {
	case o.Plan != nil && o.Parent != nil && o.Parent.Repeat:
		due, err = e.dueAfterApplies(ctx, s, o.Plan.Digest)
	case o.MakesPlan():
		due, err = e.dueForPlan(ctx, s)
	case o.Plan != nil || !o.RunsJob():
		return nil
	case o.Repeats():
		due, err = e.History.DueHandlers(ctx, s.Project, s.Job, o.Hosts, e.Now())
	case s.RunsDueHandlers(): // its limit may have patterns
		due, err = e.History.DueHandlers(ctx, s.Project, s.Job, nil, e.Now())
	default: // it inherits nothing, but records what it leaves due
	}
	text, encodeErr := json.Marshal(due)
	cmd.Env = append(cmd.Env, record.DueVariable+"="+files.Add(string(text)))
	return cmp.Or(err, encodeErr)
}

// dueAfterApplies is record.LatestDue for the runs of a job.
func (e *Executor) dueAfterApplies(ctx context.Context, s model.RunSpec, digest string) (map[string]*record.Due, error) {
	runs, err := e.DB.Runs(ctx, model.RunQuery{Job: s.FullName(), Check: "no", Since: e.Now().Add(-record.DueWithin)})
	if err != nil {
		return nil, err
	}
	for len(runs) > 0 && runs[len(runs)-1].State.Succeeded() {
		runs = runs[:len(runs)-1] // nothing is due before the first failure
	}
	due := record.LatestDue(func(yield func(*record.Summary) bool) {
		for _, run := range runs {
			_, summary, readErr := e.History.Summary(ctx, run.ID)
			if errors.Is(readErr, store.ErrUnavailable) {
				err = readErr
				return
			}
			if readErr == nil && run.Sender == "" && summary.Variant.Inventory == runspec.VariantOf(s.Options).Inventory && !yield(summary) {
				return
			}
		}
	}, digest)
	return due, err
}

// dueForPlan returns what a new plan must include. Runs without a plan may have run the handlers
// that the last apply left due, or have left others.
func (e *Executor) dueForPlan(ctx context.Context, s model.RunSpec) (map[string]*record.Due, error) {
	due, err := e.dueAfterApplies(ctx, s, "")
	previewsVariant := s.Options.PlanFor == 0 && s.Options.Variant() // that run inherits nothing
	if err != nil || previewsVariant || s.Options.Inventory != "" {
		return due, err
	}
	history, historyErr := e.History.Revisions(model.Unrestricted(ctx), s.Project, s.Job)
	later, err := e.History.DueHandlers(ctx, s.Project, s.Job, nil, e.Now())
	if err := cmp.Or(historyErr, err); err != nil {
		return nil, err
	}

	for host, state := range due {
		last := history.Hosts[host]
		if later[host] == nil && !last.Incomplete && last.Run > state.Run {
			due[host] = withHandlersOf(state, &record.Due{})
		}
	}
	for host, state := range later {
		switch {
		case due[host] == nil:
			due[host] = state
		case state.Run > due[host].Run:
			due[host] = withHandlersOf(due[host], state)
		}
	}
	return due, nil
}

// withHandlersOf returns the state of an apply with the handlers of a later run in place of its
// own. Its registered results stay, because only a run with a plan repeats the tasks that test
// them.
func withHandlersOf(apply, later *record.Due) *record.Due {
	followUps := slices.Clone(apply.FollowUps)
	for i := range followUps {
		followUps[i].Handlers = nil
	}
	return &record.Due{Run: apply.Run, FollowUps: append(followUps, later.FollowUps...)}
}
