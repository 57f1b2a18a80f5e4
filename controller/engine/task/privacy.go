package task

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"volant/controller/change/plan/redact"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/wire"
)

// hideSecrets tells the agent which known secrets a sub-task's arguments contain, so that it
// keeps them out of the host's log. The host learns no secret that it is not sent anyway.
func (h *managedHost) hideSecrets(t *wire.Task) {
	find := h.runner.opt.Masker.For(h.Host).In
	if t.Args.Dict == nil || t.Options.Dict == nil {
		return
	}
	found := find(t.Args.Dict)
	if t.Then != nil {
		for _, args := range []*value.Dict{t.Then.Same.Dict, t.Then.Differs.Dict} {
			if args != nil {
				found = append(found, find(args)...)
			}
		}
	}
	marked := h.mark(nil) != nil
	if (len(found) == 0 && !marked) || t.Options.Bool("no_log") {
		return
	}
	// A module that cannot mask the secrets writes no line.
	t.Options.Dict = t.Options.Clone()
	t.Options.Set("no_log", true)
	if marked {
		return
	}
	slices.SortFunc(found, func(a, b string) int { return cmp.Or(len(b)-len(a), cmp.Compare(a, b)) })
	if found = slices.Compact(found); len(found) <= maxSecrets && !slices.ContainsFunc(found, func(s string) bool { return !utf8.ValidString(s) }) {
		t.Secrets = found
	}
}

// hideSecretPaths tells the host's undo store which secrets the arguments contain. A later undo may
// know other secrets, so it could not mask them in a path. scope may be nil.
func (h *managedHost) hideSecretPaths(scope *wire.UndoScope) {
	if scope == nil || scope.Private {
		return
	}
	found := h.runner.opt.Masker.For(h.Host).CertainIn(h.args.Dict)
	found = slices.DeleteFunc(found, func(s string) bool { return len(s) > maxPath || !utf8.ValidString(s) })
	scope.Secrets = found
	if len(found) > maxSecrets {
		scope.Secrets, scope.Private = nil, true
	}
}

// maxPath is PATH_MAX.
const maxPath = 4096

// planSecrets returns what finds the secrets among the values that the task reads; nil unless the run makes a plan.
func (x *HostTask) planSecrets() *redact.Task {
	c := x.runner.Collector()
	if c != nil && x.secrets == nil {
		x.secrets = c.Secrets(x.Host, x.Task)
	}
	return x.secrets
}

// moduleFile is plan.Item.ModuleFile.
func (it *item) moduleFile() string {
	if it.runner.opt.Modules == nil || it.resolved == "" {
		return ""
	}
	m, err := it.runner.opt.Modules.Resolve(it.resolved, it.unionScope())
	if err != nil || m == nil { // an action may have no module
		return ""
	}
	return m.Path
}

// maxSecrets bounds the secrets of one sub-task. With more, it leaves no line in the host's log.
const maxSecrets = 1000

// noteModes collects what an answer says about the modes of the item's files.
func (h *managedHost) noteModes(out *wire.Outcome) {
	if out.Files == nil {
		return
	}
	files := h.files()
	files.Umask, files.Enclosed = &out.Files.Umask, files.Enclosed || out.Files.Enclosed
	for _, mode := range out.Files.Modes {
		files.Add(mode)
	}
	if to := h.target; h.planned != nil && to != nil {
		becomesRoot := to.Become != nil && to.Become.User == "root"
		logsInAsRoot := to.Become == nil && !to.Local && to.Fleet.SSH.User == "root"
		h.planned.ByRoot = becomesRoot || logsInAsRoot
	}
}

// PreservesMode implements actions.ModeHost.
func (h *managedHost) PreservesMode(mode uint32) { h.files().Preserved = &mode }

func (h *managedHost) files() *events.FileModes {
	if h.out.Files == nil {
		h.out.Files = &events.FileModes{}
	}
	return h.out.Files
}
