package task

import (
	"context"
	"strings"

	"volant/internal/py/value"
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

// showExec reports at -vvv which module ran, how, and which interpreter the sub-task asked for.
func (h *managedHost) showExec(module, path string, python *wire.Python) {
	const level = 3
	if cfg := h.runner.opt.Config; h.runner.opt.Verbosity >= level || cfg != nil && cfg.Int("LOG_VERBOSITY") >= level {
		line := "<" + h.targetName() + "> EXEC " + module + " (" + path + ")"
		if python != nil && python.Interpreter != "" && !strings.HasPrefix(python.Interpreter, "auto") {
			line += ", requested interpreter " + value.Repr(python.Interpreter)
		}
		h.Verbose(level, line)
	}
}
