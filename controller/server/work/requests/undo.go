package requests

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/runspec"
)

// Undo requests an undo for the user of ctx. Of o, it uses Undo, Hosts, Check, Force and the values
// of secret prompts. Unless it is a check, the job is held on its hosts when it starts.
func (rs *Service) Undo(ctx context.Context, o model.Options, reason string) (*model.Request, error) {
	before, err := rs.Undoable(ctx, o.Undo.Run)
	if err != nil {
		return nil, err
	}
	return rs.Submit(ctx, before.Project, before.Job, o, reason)
}

// Undoable returns the request of a run, or an error that says why this server cannot undo the run.
func (rs *Service) Undoable(ctx context.Context, run string) (*model.Request, error) {
	dir, s, err := rs.History.Summary(ctx, run)
	switch {
	case err != nil:
		return nil, err
	case s.Hosts != nil && s.Check:
		return nil, model.Conflict("A run in check mode cannot be undone. Undo a run that changed hosts.")
	case s.Request == 0 || dir.From(run) != "":
		return nil, model.Conflict("This server did not start the run, so it lacks the key to the run's undo data. Run volant undo on the controller that started it.")
	case s.State == record.StateRunning:
		return nil, model.Conflict("The run is in progress. Wait for it or cancel it first.")
	}
	before, err := rs.DB.Request(ctx, s.Request)
	switch {
	case err != nil:
		return nil, err
	case before == nil || before.FullName() != s.Job || !before.HasRun(run, s.Begun):
		return nil, model.Conflict("This server does not have the request of the run, so it cannot undo it.")
	case before.Definition == nil || before.Unsupported:
		return nil, model.Conflict("The run was requested by another release of Volant, so this server cannot undo it.")
	case before.Options.Check:
		return nil, model.Conflict("A run in check mode cannot be undone. Undo a run that changed hosts.")
	}
	if _, _, err = rs.CurrentJob(before); errors.As(err, new(model.NotFoundError)) {
		err = model.Conflict("The job " + before.FullName() + " was removed. An undo follows the job's rules, so add the job to " + jobs.Name + " again.")
	}
	return before, err
}

// UndoHosts returns the sorted hosts that a run has changed, may have changed or has left drained.
// If a drained host were left out, the undo of an earlier wave would drain a second one.
func (rs *Service) UndoHosts(ctx context.Context, run string) ([]string, error) {
	changes, err := rs.History.ChangesOf(ctx, run)
	if err != nil {
		return nil, err
	}
	_, s, err := rs.History.Summary(ctx, run)
	if err != nil {
		return nil, err
	}
	if s.Hosts == nil || s.Drain == "" {
		return changes.Affected, nil
	}

	lines, err := record.ReadHealth(s.Path)
	if err != nil {
		return nil, fmt.Errorf("reading the drained hosts of run %s: %w", run, err)
	}
	hosts := slices.Concat(changes.Affected, record.StillDrained(lines))
	slices.Sort(hosts)
	return slices.Compact(hosts), nil
}

// CompleteUndo gives the spec of a new undo what it takes from the run.
func (rs *Service) CompleteUndo(ctx context.Context, s model.RunSpec) (model.RunSpec, error) {
	o := s.Options
	before, err := rs.Undoable(ctx, o.Undo.Run)
	if err != nil {
		return s, err
	}
	hosts, err := rs.UndoHosts(ctx, o.Undo.Run)
	if err != nil {
		return s, err
	}
	p, j, err := rs.CurrentJob(before)
	switch other := model.Without(slices.Concat(o.Hosts, o.Undo.AllowMixed), hosts); {
	case err != nil:
		return s, err
	case before.FullName() != s.FullName():
		return s, model.Errorf("That run belongs to another job.")
	case len(hosts) == 0:
		return s, model.Conflict("The run changed no host, so there is nothing to undo.")
	case len(o.Undo.AllowMixed) > 0 && !o.Undo.Exact:
		return s, model.Errorf("allow_mixed requires exact.")
	case len(other) > 0:
		return s, model.Errorf("The run did not change the host %.100q.", other[0])
	case p.Commit != "" && before.Content.Commit != "":
		if s.Content = before.Content; s.Content.Path != p.Directory {
			return s, model.Conflict("The project's directory in its repository has changed since the run, so the run's inventory cannot be found.")
		}
		if before.Options.Ref == "" { // it uses the requirements that are installed
			s.Content.Branches = ""
		}
		if j, err = rs.UndoneJob(ctx, before, p); err != nil {
			return s, err
		}
	case before.Options.Ref != "" || before.Options.Inventory == "" && !slices.Equal(runspec.Values(j.Inventory), before.Definition.Inventories):
		return s, model.Conflict("The job has another inventory than the run had. Restore it in " + jobs.Name + " to undo the run.")
	}
	was := before.Options
	s.Options = model.Options{
		Undo: new(*o.Undo), Hosts: o.Hosts, Check: o.Check, Force: o.Force, Ref: was.Ref, Inventory: was.Inventory, Answers: map[string]string{},
	}
	s.Options.Undo.Adhoc = was.Adhoc()
	if s.Options.Undo.Keep, err = runspec.CleanKept(o.Undo.Keep); err != nil {
		return s, err
	}
	s.Options.LaterInventory = was.LaterInventory
	if was.Schedule != "" && j.Schedule(was.Schedule) != nil {
		s.Options.Schedule = was.Schedule
	}
	given, err := runspec.AnswersOf(o, j)
	for name, prompt := range j.Prompts {
		text, ok := was.Answers[name]
		if other, sent := given[name]; sent && prompt.Type == jobs.Secret {
			text, ok = other, true
		} else if sent && other != text {
			err = model.Errorf("%s: an undo uses the value of the run. Only secret prompts can be answered.", name)
		}
		if ok {
			s.Options.Answers[name] = text
		}
	}
	return s, err
}

// pinned reports whether a request keeps its commit when the project moves on: an undo, a repair,
// a rollback and a convergence run have that of an earlier run, and a stage that of its pipeline.
// A user may also choose the revision of a preview.
func pinned(q *model.Request) bool {
	o := q.Options
	hasEarlierCommit := o.Undo != nil || o.Repeats() || o.Parent != nil || o.Rollback != nil
	return o.KeepsPreviewed() || (hasEarlierCommit && q.Content.Commit != "")
}

// UndoneJob returns the job of a request at the commit that defined it.
func (rs *Service) UndoneJob(ctx context.Context, q *model.Request, current *projects.Project) (*jobs.Job, error) {
	p, err := restoredProject(ctx, rs.Projects, q, current)
	if err != nil {
		return nil, err
	}
	return p.Job(q.Job)
}

// HostsOfUndo returns the sorted hosts that an undo may change.
func (rs *Service) HostsOfUndo(ctx context.Context, o model.Options) ([]string, error) {
	if o.Hosts != nil {
		return slices.Compact(slices.Sorted(slices.Values(o.Hosts))), nil
	}
	return rs.UndoHosts(ctx, o.Undo.Run)
}
