package task

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"volant/actions"
	"volant/bootstrap/enrol"
	"volant/controller/change"
	"volant/controller/link/fleet"
	"volant/controller/link/reach"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/wire"
)

var _ actions.UndoHost = (*managedHost)(nil)

// Undo implements actions.UndoHost.
func (h *managedHost) Undo(ctx context.Context, login actions.Login, r *wire.UndoRequest) (*wire.UndoReply, error) {
	return requestUndo(ctx, h, login, r, h.keywords.check)
}

// PreviewUndo is Undo in check mode, whatever the mode of the task.
func (h *managedHost) PreviewUndo(ctx context.Context, login actions.Login, r *wire.UndoRequest) (*wire.UndoReply, error) {
	return requestUndo(ctx, h, login, r, true)
}

func requestUndo(ctx context.Context, h *managedHost, login actions.Login, r *wire.UndoRequest, check bool) (*wire.UndoReply, error) {
	h.undoPlay = record.PlayRef{File: login.PlayFile, Dir: login.PlayDir, Key: login.PlayKey}
	if err := connectLogin(ctx, h, login.Variables); err != nil {
		return nil, err
	}
	if login.Connected != nil {
		login.Connected(h.target.Fleet.SSH.User)
	}

	reads := r.Op == wire.UndoList || r.Op == wire.UndoBlame
	req := &fleet.Request{}
	t := &req.Task
	t.Module, t.Native, t.UndoRequest = wire.UndoModule, true, r
	t.Args, t.Options = wire.Dict{Dict: value.NewDict(0)}, wire.Dict{Dict: h.options(ctx, wire.UndoModule)}
	t.Check, t.Diff = check || reads, h.keywords.diff
	res, err := h.send(ctx, req)
	h.recordUndo(err)
	switch {
	case err != nil:
		return nil, err
	case value.Truth(res.Lookup("failed")):
		stderr, _ := res.Str("module_stderr") // of the become method
		return nil, errors.New(cmp.Or(strings.TrimSpace(stderr), value.Str(res.Lookup("msg"))))
	case h.undoReply == nil:
		return nil, errors.New("the agent did not answer the undo request")
	}
	return h.undoReply, nil
}

// connectLogin connects to a store. It falls back to the inventory's port, because a run that
// moves sshd often sets the old port itself. Later requests begin with the port that has worked.
func connectLogin(ctx context.Context, h *managedHost, login []actions.LoginVariable) error {
	first, second := login, withInventoryPort(login, func(name string) any {
		v, _, _ := h.vars.Own(name)
		return v
	})
	if second != nil && h.portMoved {
		first, second = second, first
	}

	h.useLogin(first)
	err := h.connectStore(ctx)
	if second == nil || !errors.As(err, new(*actions.Unreachable)) {
		return err
	}
	h.useLogin(second)
	if h.connectStore(ctx) != nil {
		return err
	}
	h.portMoved = !h.portMoved
	return nil
}

// withInventoryPort returns a login without the variables that override the inventory's port, or
// nil if it has none. That port does not apply to an address that the run chose.
func withInventoryPort(login []actions.LoginVariable, lookup func(name string) any) []actions.LoginVariable {
	listed := func(name string) bool { return lookup(name) != nil }
	overrides := func(field string) func(actions.LoginVariable) bool {
		names := reach.LoginVariables[field]
		return func(v actions.LoginVariable) bool {
			if v.Rank == actions.BelowInventory || !slices.Contains(names, v.Names[0]) {
				return false
			}
			return !slices.ContainsFunc(names, func(name string) bool { return listed(name) && value.Str(lookup(name)) == value.Str(v.Value) })
		}
	}

	hasOtherPort := slices.ContainsFunc(reach.LoginVariables["port"], listed) && slices.ContainsFunc(login, overrides("port"))
	if !hasOtherPort || slices.ContainsFunc(login, overrides("address")) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(login), overrides("port"))
}

// recordUndo records the changes of one request, since the next may be another user's.
func (h *managedHost) recordUndo(err error) {
	restored := func(it wire.UndoItem) bool { return it.Status == wire.UndoRestored }
	acted := err == nil && h.undoReply != nil && !h.undoReply.LeftAlone
	changed, status := acted && slices.ContainsFunc(h.undoReply.Items, restored), events.OK
	if err != nil {
		status = events.Failed
	}
	h.recordChanges(value.DictOf("changed", changed), status)
	h.changes = itemChanges{}
}

// useLogin decides again how the host is reached, with more variables.
func (h *managedHost) useLogin(login []actions.LoginVariable) {
	h.connVars = h.vars.Clone()
	defined := func(name string) bool {
		v, _, _ := h.vars.Own(name)
		return v != nil
	}
	extra := func(name string) bool { return h.runner.opt.Store.Extra().Lookup(name) != nil }
	for _, v := range login {
		if v.Rank == actions.BelowInventory && slices.ContainsFunc(v.Names, defined) || v.Rank == actions.BelowExtraVars && slices.ContainsFunc(v.Names, extra) {
			continue
		}
		for _, name := range v.Names {
			h.connVars.Set(name, v.Value, false)
		}
	}
	h.reach, h.target, h.transport, h.agentless, h.started = nil, nil, nil, false, false
	h.useKeywords()
}

// connectStore connects to an agent that keeps undo data.
func (h *managedHost) connectStore(ctx context.Context) error {
	const noAgent = actions.NoStore("the host has no agent")
	t, err := h.resolveTarget(ctx)
	switch {
	case errors.As(err, new(*reach.NotBuiltIn)), err == nil && h.fellBack(ctx):
		return noAgent
	case err != nil:
		return err
	case t.Local:
		return actions.NoStore("the controller keeps no undo data")
	}

	// A preview starts a stopped agent as the undo would: a transient one cannot read the store.
	if t.Fleet.Transient == enrol.TransientAbsent {
		h.target = new(*t)
		h.target.Fleet.Transient = ""
	}
	if err := h.connect(ctx); errors.Is(err, actions.ErrAgentless) {
		return noAgent
	} else if err != nil {
		return err
	}
	if link, ok := h.transport.(fleet.Link); ok {
		if reason := change.Unsupported(new(link.Info())); reason != "" {
			return actions.NoStore(reason)
		}
	}
	return nil
}

// overriddenLogin returns record.Login.Overridden.
func overriddenLogin(connVars *vars.Context) string {
	overridden := func(name string) bool {
		v, _, _ := connVars.Own(name)
		for _, layer := range connVars.InventoryLayers() {
			if listed, ok := layer.GetText(name); ok {
				return !value.Equal(v, listed)
			}
		}
		return v != nil
	}
	var fields []string
	for field, names := range reach.LoginVariables {
		if slices.ContainsFunc(names, overridden) {
			fields = append(fields, field)
		}
	}
	slices.Sort(fields)
	return strings.Join(fields, " ")
}

// playRef returns record.Login.Play.
func (h *managedHost) playRef() record.PlayRef {
	p := h.play
	if !strings.HasPrefix(p.Pos.File, "/") {
		return h.undoPlay
	}
	return record.PlayRef{File: p.Pos.File, Dir: p.Dir, Key: playbook.PlayKey(p.Keywords.Value(playbook.Name), p.Keywords.Value(playbook.Hosts))}
}
