package executor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"

	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
	"volant/controller/server/projects"
	"volant/controller/server/store"
	"volant/internal/jobenv"
)

// An undo is a request of the job whose run it reverses. It has the commit, the inventory and the
// variables of that run, and the job's current rules and SSH key. A directory has no earlier state,
// so there it has the job as it is now.

// maxUndoRecord bounds the record that an undo gets as a file in memory.
const maxUndoRecord = 1 << 30

// Undo requests an undo for the user of ctx. Of o, it uses Undo, Hosts, Check, Force and the values
// of secret prompts. Unless it is a check, the job is held on its hosts when it starts.
func (e *Executor) Undo(ctx context.Context, o model.Options, reason string) (*model.Request, error) {
	before, err := e.Undoable(ctx, o.Undo.Run)
	if err != nil {
		return nil, err
	}
	return e.Submit(ctx, before.Project, before.Job, o, reason)
}

// Undoable returns the request of a run, or an error that says why this server cannot undo the run.
func (e *Executor) Undoable(ctx context.Context, run string) (*model.Request, error) {
	dir, s, err := e.History.Summary(ctx, run)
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
	before, err := e.DB.Request(ctx, s.Request)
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
	if _, _, err = e.currentJob(before); errors.As(err, new(model.NotFoundError)) {
		err = model.Conflict("The job " + before.FullName() + " was removed. An undo follows the job's rules, so add the job to " + jobs.Name + " again.")
	}
	return before, err
}

// UndoHosts returns the sorted hosts that a run has changed or may have changed.
func (e *Executor) UndoHosts(ctx context.Context, run string) ([]string, error) {
	changes, err := e.History.ChangesOf(ctx, run)
	if err != nil {
		return nil, err
	}
	return changes.Affected, nil
}

// completeUndo gives the spec of a new undo what it takes from the run.
func (e *Executor) completeUndo(ctx context.Context, s model.RunSpec) (model.RunSpec, error) {
	o := s.Options
	before, err := e.Undoable(ctx, o.Undo.Run)
	if err != nil {
		return s, err
	}
	hosts, err := e.UndoHosts(ctx, o.Undo.Run)
	if err != nil {
		return s, err
	}
	p, j, err := e.currentJob(before)
	switch other := without(o.Hosts, hosts); {
	case err != nil:
		return s, err
	case before.FullName() != s.FullName():
		return s, userError("That run belongs to another job.")
	case len(hosts) == 0:
		return s, model.Conflict("The run changed no host, so there is nothing to undo.")
	case len(other) > 0:
		return s, userError("The run did not change the host %.100q.", other[0])
	case p.Commit != "" && before.Content.Commit != "":
		if s.Content = before.Content; s.Content.Path != p.Directory {
			return s, model.Conflict("The project's directory in its repository has changed since the run, so the run's inventory cannot be found.")
		}
		if before.Options.Ref == "" { // it uses the requirements that are installed
			s.Content.Branches = ""
		}
		if j, err = e.undoneJob(ctx, before, p); err != nil {
			return s, err
		}
	case before.Options.Ref != "" || before.Options.Inventory == "" && !slices.Equal(values(j.Inventory), before.Definition.Inventories):
		return s, model.Conflict("The job has another inventory than the run had. Restore it in " + jobs.Name + " to undo the run.")
	}
	was := before.Options
	s.Options = model.Options{
		Undo: new(*o.Undo), Hosts: o.Hosts, Check: o.Check, Force: o.Force, Ref: was.Ref, Inventory: was.Inventory, Answers: map[string]string{},
	}
	if s.Options.Undo.Adhoc = was.Adhoc(); was.Schedule != "" && j.Schedule(was.Schedule) != nil {
		s.Options.Schedule = was.Schedule
	}
	given, err := answersOf(o, j)
	for name, prompt := range j.Prompts {
		text, ok := was.Answers[name]
		if prompt.Type == jobs.Secret {
			text, ok = given[name]
		} else if other, sent := given[name]; sent && other != text {
			err = userError("%s: an undo uses the value of the run. Only secret prompts can be answered.", name)
		}
		if ok {
			s.Options.Answers[name] = text
		}
	}
	return s, err
}

// pinned reports whether a request keeps its commit when the project moves on: an undo and a
// remediation have that of their run, and a stage that of its pipeline.
func pinned(q *model.Request) bool {
	return (q.Options.Undo != nil || q.Options.Remediation != nil || q.Options.Parent != nil) && q.Content.Commit != ""
}

// undoneJob returns the job of a request at the commit that defined it.
func (e *Executor) undoneJob(ctx context.Context, q *model.Request, current *projects.Project) (*jobs.Job, error) {
	if err := e.Projects.Restore(ctx, current, baseCommit(q)); err != nil {
		return nil, err
	}
	p, err := e.Projects.At(current, baseCommit(q))
	if err != nil {
		return nil, err
	}
	return p.Job(q.Job)
}

// asUndo removes from the spec of a job what does not apply to an undo.
func (e *Executor) asUndo(s model.RunSpec) (model.RunSpec, error) {
	now, err := e.Projects.Job(s.Project, s.Job)
	if err != nil {
		return s, err
	}
	d := s.Definition
	d.Playbooks, d.Tags, d.SkipTags, d.Limit, d.RevertOnLockout, d.SSHKey = nil, nil, nil, "", 0, now.SSHKey
	s.Rules = RulesOf(now)
	s.Rules.Concurrent, s.Rules.StopAboveHosts, s.Rules.StopAbovePercent = false, 0, 0 // a partly undone host counts as failed
	return s, nil
}

func undoArgs(u *model.Undo) []string {
	args := []string{"undo", u.Run}
	if u.Credentials {
		args = append(args, "--restore-credentials")
	}
	if u.Handlers {
		args = append(args, "--run-handlers")
	}
	if u.Purge {
		args = append(args, "--purge")
	}
	return args
}

// needsIdentity reports whether a run depends on undo data.
func needsIdentity(s model.RunSpec) bool {
	return s.Options.Undo != nil || s.Definition != nil && !s.Options.Check &&
		(s.Definition.RevertOnLockout > 0 || s.Definition.Rollout != nil && s.Definition.Rollout.Undo)
}

// lacksIdentity reports whether a run needs an identity that this server cannot decrypt.
func (e *Executor) lacksIdentity(s model.RunSpec) bool {
	if !needsIdentity(s) {
		return false
	}
	_, err := e.Projects.UndoIdentity(s.Project)
	return err != nil
}

// passUndoData gives a run its project's identity, and an undo the record of its run. Without the
// identity, a run that does not depend on undo data keeps none.
func (e *Executor) passUndoData(ctx context.Context, s model.RunSpec, cmd *exec.Cmd, files *osuser.Files) error {
	identity, err := e.Projects.UndoIdentity(s.Project)
	switch {
	case err == nil:
		cmd.Env = append(cmd.Env, "VOLANT_UNDO_IDENTITY="+files.Add(identity))
	case errors.Is(err, store.ErrUnavailable):
		return err
	case needsIdentity(s):
		return userError("The project's key for undo data is unavailable: %s.", err)
	default:
		e.Log.Error("A run keeps no undo data because the project's key is unavailable", "project", s.Project, "job", s.Job, "error", err)
		cmd.Env = append(cmd.Env, "VOLANT_UNDO=off")
	}
	if s.Options.Undo == nil {
		return nil
	}
	_, summary, err := e.History.Summary(ctx, s.Options.Undo.Run)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return userError("The record of the run to undo was deleted.")
	case err != nil:
		return err
	case summary.Job != s.FullName() || summary.Size > maxUndoRecord:
		return userError("The record of the run to undo belongs to another job, or is larger than %d GiB.", maxUndoRecord>>30)
	}
	text, err := os.ReadFile(summary.Path)
	cmd.Env = append(cmd.Env, jobenv.UndoRecord+"="+files.Add(string(text)))
	return err
}

// hostsOfUndo returns the sorted hosts that an undo may change.
func (e *Executor) hostsOfUndo(ctx context.Context, o model.Options) ([]string, error) {
	if o.Hosts != nil {
		return slices.Compact(slices.Sorted(slices.Values(o.Hosts))), nil
	}
	return e.UndoHosts(ctx, o.Undo.Run)
}

// lastPreview returns the latest undo of a run in check mode, or nil.
func (e *Executor) lastPreview(ctx context.Context, run string) (*model.Run, error) {
	list, err := e.DB.ReversalsOf(ctx, run)
	for _, v := range slices.Backward(list) {
		if v.Check && v.Run != "" {
			runs, err := e.DB.RunsByIDPrefix(ctx, v.Run, 1)
			return cmp.Or(runs...), err
		}
	}
	return nil, err
}

// without returns the hosts that are not among some sorted ones.
func without(hosts, sorted []string) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { _, found := slices.BinarySearch(sorted, h); return found })
}

// filesOf returns the names of the files that a job reads, as far as its runs tell.
func (e *Executor) filesOf(ctx context.Context, job, run string, j *jobs.Job) ([]string, error) {
	last, err := e.DB.LastFiles(ctx, job)
	if err != nil {
		return nil, err
	}
	r, err := e.History.Report(ctx, run)
	if err != nil {
		return nil, err
	}
	names := slices.Concat([]string{"ansible.cfg"}, values(j.Playbook), slices.Collect(maps.Keys(last)), slices.Collect(maps.Keys(r.Files)))
	if r.Hosts != nil {
		for _, path := range r.Inventory {
			names = append(names, strings.TrimPrefix(path, r.Dir+"/"))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
