package sim

import (
	"context"
	"errors"
	"strings"
	"sync"

	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
)

// host is the simulated state of an agent's host. It is the agent's runner and watcher.
type host struct {
	subtask.Runner
	changed func()

	mu       sync.Mutex // guards what follows
	sets     map[string]wire.Hint
	serial   uint64
	drifted  bool
	flooding bool
}

// SetDrifted changes the host as a person would, or puts it back. Either causes a hint for each
// registered set. While the host has drifted, every module in check mode except setup and stat reports
// a change with a diff. The first such module without check mode reports a change and ends the drift.
func (a *Agent) SetDrifted(drifted bool) {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	h.drifted = drifted
	h.serial++
	for key, hint := range h.sets {
		hint.Serial, hint.Changed = h.serial, []wire.Resource{{Kind: wire.ChangeFile, Name: "/etc/simulated"}}
		h.sets[key] = hint
	}
	h.changed()
}

// SetFlooding makes the agent send its listeners a new hint every millisecond, or ends that.
func (a *Agent) SetFlooding(flooding bool) {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	h.flooding = flooding
	h.changed()
}

// Register implements daemon.Watcher.
func (h *host) Register(_ context.Context, set wire.WatchSet) (wire.Hint, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if set.Remove {
		delete(h.sets, set.Key)
		return wire.Hint{Key: set.Key}, nil
	}
	hint := wire.Hint{Key: set.Key, Registered: true, Watched: len(set.Resources)}
	if set.Partial {
		hint.Watched = max(hint.Watched, h.sets[set.Key].Watched)
	}
	h.sets[set.Key] = hint
	return hint, nil
}

// Status implements daemon.Watcher.
func (h *host) Status(key string) wire.Hint {
	h.mu.Lock()
	defer h.mu.Unlock()
	hint := h.sets[key]
	hint.Key = key
	if h.flooding {
		h.serial++
		hint.Registered, hint.Serial = true, h.serial
		h.changed()
	}
	return hint
}

// Run implements subtask.Runner.
func (h *host) Run(ctx context.Context, env *subtask.Env, t *wire.Task) (*wire.Outcome, error) {
	name := t.Module[strings.LastIndexByte(t.Module, '.')+1:]
	refused := t.Mode != wire.ModeRun || t.NoChange && !t.Check
	h.mu.Lock()
	drifted := h.drifted && name != "setup" && name != "stat"
	if drifted && !refused && !t.Check {
		h.drifted = false
	}
	h.mu.Unlock()
	switch {
	case !drifted:
		return h.Runner.Run(ctx, env, t)
	case refused:
		return subtask.Fault(wire.FaultWouldAct, false, errors.New("the sub-task would change the host")), nil
	}
	result := value.DictOf("changed", true)
	if t.Diff {
		result.Set("diff", value.DictOf("before", "drifted\n", "after", "managed\n"))
	}
	return &wire.Outcome{Result: wire.Dict{Dict: result}, Path: "native", ReadOnly: t.Check}, nil
}

// AllowsNative implements subtask.Gate.
func (h *host) AllowsNative(ctx context.Context, env *subtask.Env, t *wire.Task) bool {
	g, ok := h.Runner.(subtask.Gate)
	return !ok || g.AllowsNative(ctx, env, t)
}
