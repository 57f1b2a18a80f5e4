package task

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"volant/actions"
	"volant/bootstrap/enrol"
	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/link/fleet"
	"volant/controller/link/reach"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/wire"
)

// itemChanges is what an item has changed so far.
type itemChanges struct {
	change.Collector
	ran      bool // a sub-task or ansible-core's executor was started
	lost     bool // the result of something that may have acted did not arrive
	reported bool // a module said that it changed something, whatever changed_when says
}

// inspecting are the modules and actions that never change a host.
var inspecting = map[string]bool{
	"stat": true, "setup": true, "gather_facts": true, "ping": true, "slurp": true, "find": true, "getent": true, "fetch": true, "async_status": true,
	"service_facts": true, "package_facts": true, "mount_facts": true, "wait_for": true, "wait_for_connection": true, wire.GetModule: true,
}

func isInspecting(module string) bool {
	return inspecting[actions.Short(module)] || actions.Question(module)
}

// alwaysChanged are the modules whose result says "changed" whatever they did.
var alwaysChanged = map[string]bool{"command": true, "shell": true, "raw": true, "script": true, "expect": true}

func inspects(t *wire.Task) bool {
	return t.Check || (t.Then == nil && isInspecting(t.Module))
}

// trackedTask describes the item's task for undo.
func (it *item) trackedTask() change.Task {
	t := change.Task{ID: it.Shown.ID, Name: it.Shown.Name, Path: it.Shown.Path, Handler: it.Shown.Handler, Private: it.keywords.noLog, NoDiff: it.keywords.diffOff}
	if m := it.mark(nil); m != nil {
		t.Private, t.NoDiff, t.Marked = t.Private || it.hidesNames(m), true, true
	}
	if it.Shown.Templated {
		t.Name = it.Task.Title(it.Task.RawName(), true)
	}
	return t
}

// noUndoData returns why sub-tasks for a target keep no undo data, as far as that is known before connecting.
func (r *Runner) noUndoData(t *reach.Target) string {
	if t.Local {
		return change.ReasonLocal
	}
	return r.opt.Changes.Off
}

// noteLogin tells the record how a sub-task is about to reach its host. The caller waits for the
// result after it has connected, so that hosts that connect together share a write.
func (h *managedHost) noteLogin(ctx context.Context, task *wire.Task) *record.LoginBatch {
	if h.runner.opt.Changes == nil || inspects(task) {
		return nil
	}
	t, err := h.resolveTarget(ctx)
	if err != nil { // connect reports it
		return nil
	}
	key := record.LoginKey{Host: h.targetName()}
	if key.NotUndoable = h.runner.noUndoData(t); key.NotUndoable != "" {
		key.OffHost = t.Local
		return h.runner.opt.Changes.Recorder().Login(key, func(*record.LoginKey) {})
	}
	ssh := &t.Fleet.SSH
	key.Connection, _ = h.reach.Connection(ctx) // it gave the target
	key.User, key.Port, key.KeyFile = ssh.User, ssh.Port, ssh.PrivateKeyFile
	if ssh.Host != key.Host {
		key.Address = ssh.Host
	}
	if b := t.Become; b != nil {
		key.BecomeMethod, key.BecomeUser, key.BecomeExe = b.Method, b.User, b.Exe
		if b.Plugin != nil {
			key.BecomeMethod, _ = h.reach.BecomeMethod(ctx) // as above
		}
		if b.Flags != nil {
			key.BecomeFlags = *b.Flags
		}
	}
	return h.runner.opt.Changes.Recorder().Login(key, func(l *record.LoginKey) {
		l.Overridden, l.Play = overriddenLogin(h.connVars), h.playRef()
		login, command := h.reach.Chosen(ctx)
		if login || h.loginChosen(ctx) {
			l.Untrusted, l.Address, l.Connection, l.User, l.Port, l.KeyFile = true, "", "", "", 0, ""
		}
		if command {
			l.BecomeExe, l.BecomeFlags = "", ""
		}
	})
}

// loginChosen reports whether data from a managed host is in a keyword that chooses the login, or in the
// name of a host that is not from the inventory sources.
func (it *item) loginChosen(ctx context.Context) bool {
	if it.delegateChosen || it.runner.opt.Store.NameMarked(it.targetName()) {
		return true
	}
	for _, key := range [...]playbook.Keyword{playbook.Connection, playbook.RemoteUser, playbook.Port} {
		if v := it.Step.Keywords.Value(key); v != nil {
			if _, marked, _ := it.Scope(ctx, it.vars).Render(v); marked {
				return true
			}
		}
	}
	return false
}

// BeginScratch says that the sub-tasks until the call of end only concern the temporary directory
// of an action plugin. They are no changes, or a run with config_template could never be undone
// completely.
func (h *managedHost) BeginScratch() (end func()) {
	h.scratch = true
	return func() { h.scratch = false }
}

// askForUndo sets Task.Undo, unless the sub-task cannot have undo data. h is connected.
func (h *managedHost) askForUndo(task *wire.Task) {
	if h.runner.opt.Changes == nil || task.Check || h.scratch {
		return
	}
	h.noUndo = h.runner.noUndoData(h.target)
	if link, ok := h.transport.(interface{ Info() wire.Hello }); ok && h.noUndo == "" {
		if agent := link.Info(); agent.BootID != "" {
			h.noUndo = change.Unsupported(&agent)
		}
	}
	if h.noUndo == "" {
		task.Undo = h.runner.opt.Changes.Scope(h.targetName(), h.trackedTask())
		h.hideSecretPaths(task.Undo)
	}
	if task.Undo != nil {
		task.Undo.Planned = h.runner.opt.Hold != nil
	}
}

// noteChanges collects what became of a sub-task.
func (h *managedHost) noteChanges(ctx context.Context, req *fleet.Request, ans *fleet.Answer, err error) {
	if h.runner.opt.Changes == nil {
		return
	}
	task, c := &req.Task, &h.changes
	c.ran = true
	if h.planned != nil && req.SentTo != nil && h.target != nil {
		reason := change.Unsupported(req.SentTo)
		onlyForCheck := req.SentTo.Transient && h.target.Fleet.Transient == enrol.TransientAbsent
		if onlyForCheck && !h.fellBackToTransient(ctx) {
			reason = "" // a check run installs no agent, but applying the plan does
		}
		h.notePlannedUndo(ctx, cmp.Or(h.runner.noUndoData(h.target), reason))
	}
	var out wire.Outcome
	if ans != nil && ans.Outcome != nil {
		out = *ans.Outcome
	} else if out.Fault, _ = errors.AsType[*wire.Fault](err); out.Fault == nil {
		out.Fault = unanswered
	}
	if out.Changes != nil && !task.Check {
		if h.onlyAsks(task) {
			out.Changes.List = slices.DeleteFunc(out.Changes.List, func(c wire.Change) bool { return c.Kind == wire.ChangeProgram })
		}
		c.Add(h.becomeUser(ctx), out.Changes)
		for _, text := range out.Changes.Warnings {
			h.warn(events.Warning{Msg: h.targetName() + ": " + record.Printable(text)})
		}
		c.reported = c.reported || alwaysChanged[actions.Short(h.resolved)] || (out.Result.Dict != nil && IsChanged(out.Result.Dict))
	}
	fault := out.Fault
	refused := fault != nil && !fault.Started && fault.Code != wire.FaultLost && fault.Code != wire.FaultSilent
	if req.SentTo == nil || h.scratch || inspects(task) || out.ReadOnly || refused {
		return
	}
	c.lost = c.lost || fault != nil
	reason := h.noUndo
	if reason == "" { // after a lost connection, another agent may have answered
		reason = change.Unsupported(req.SentTo)
	}
	switch {
	case reason != "":
		changed := out.Result.Dict != nil && IsChanged(out.Result.Dict) || out.Then.Dict != nil && IsChanged(out.Then.Dict)
		certain := changed && task.Async == 0 && !alwaysChanged[actions.Short(task.Module)]
		if h.target != nil && h.target.Local {
			c.UncoveredOffHost(reason, certain)
		} else {
			c.Uncovered(reason, certain)
		}
	case fault != nil && out.Changes == nil:
		c.Lost(h.becomeUser(ctx), actions.Short(task.Module))
	}
}

// onlyAsks reports whether a sub-task is a command of an action plugin, such as id, that is known
// to only read. The item's own arguments do not show that.
func (h *managedHost) onlyAsks(task *wire.Task) bool {
	if alwaysChanged[actions.Short(h.resolved)] || task.Args.Dict == nil || len(task.Files) > 0 {
		return false
	}
	return plan.KnownReader(actions.Short(task.Module), task.Args.Dict, value.NewDict(0), true)
}

// unanswered stands for the fault of a sub-task without an outcome.
var unanswered = &wire.Fault{Code: wire.FaultLost, Started: true}

// becomeUser is whose store has the undo data of the sub-tasks; "" for the login user.
func (h *managedHost) becomeUser(ctx context.Context) string {
	if t, err := h.resolveTarget(ctx); err == nil && t.Become != nil {
		return t.Become.User
	}
	return ""
}

// noteExecutor notes that ansible-core's executor is about to run the item.
func (it *item) noteExecutor(ctx context.Context) {
	tracker := it.runner.opt.Changes
	it.notePlannedUndo(ctx, change.ReasonAgentless)
	it.changes.ran = true
	if it.keywords.check || isInspecting(it.resolved) {
		return
	}
	unprotectedItem{it}.warnAgentless(ctx)
	if tracker == nil {
		return
	}
	it.changes.Uncovered(change.ReasonAgentless, false)
	key := record.LoginKey{Host: it.targetName(), Login: record.Login{NotUndoable: change.ReasonAgentless}}
	tracker.Recorder().Login(key, func(*record.LoginKey) {}).Wait(ctx)
}

// recordChanges writes what the item changed to the record. res is its result.
func (it *item) recordChanges(res *value.Dict, status events.Status) {
	tracker, c := it.runner.opt.Changes, &it.changes
	if tracker == nil || it.host == nil {
		return
	}
	end := change.Ending{Changed: IsChanged(res), Failed: status == events.Failed || status == events.Unreachable, Lost: c.lost}
	switch {
	case !end.Changed || it.keywords.check:
	case it.foreign && !c.ran:
		c.UncoveredOffHost(change.ReasonPlugin, false)
	case actions.Short(it.resolved) == "reboot" && c.ran:
		c.Rebooted()
	}
	if !c.Empty() {
		describeCommand(it, &end)
		tracker.Record(it.targetName(), it.Host, it.trackedTask(), &c.Collector, end)
	}
}
