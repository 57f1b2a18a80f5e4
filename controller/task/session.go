package task

import (
	"context"

	"volant/wire"
)

// localSession says whether the commands of a task on the controller may use its terminal.
func (h *managedHost) localSession(ctx context.Context) (wire.Session, error) {
	cfg := h.runner.opt.Config
	if cfg == nil {
		return wire.SessionOwn, nil
	}
	set, err := h.reach.Value(ctx, "ansible_worker_session_isolation")
	if err != nil {
		return 0, err
	}
	isolated, _, err := cfg.InTask("WORKER_SESSION_ISOLATION", func(string) (any, bool) { return set, true })
	if isolated.Value == false {
		return wire.SessionShared, err
	}
	return wire.SessionOwn, err
}

// showExec reports at -vvv which module ran, and how.
func (h *managedHost) showExec(module, path string) {
	const level = 3
	if cfg := h.runner.opt.Config; h.runner.opt.Verbosity >= level || cfg != nil && cfg.Int("LOG_VERBOSITY") >= level {
		h.Verbose(level, "<"+h.targetName()+"> EXEC "+module+" ("+path+")")
	}
}
