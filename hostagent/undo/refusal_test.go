package undo

import (
	"os"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

func TestRunThatReliesOnUndoChangesNothingThatItCannotSave(t *testing.T) {
	for name, rely := range map[string]func(*wire.UndoScope){
		"plan":    func(s *wire.UndoScope) { s.Planned = true },
		"guard":   func(s *wire.UndoScope) { s.Armed = true },
		"rollout": func(s *wire.UndoScope) { s.Rollout = "r1" },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.scope.MaxBytes = 64 << 10
			rely(&h.scope)
			h.put("dir/large", strings.Repeat("x", 100<<10))
			h.put("small", "old")
			tentative := resource.File(h.path("dir/large"))
			tentative.Tentative = true

			for _, c := range []resource.Change{resource.File(h.path("dir/large")), resource.Tree(h.path("dir")), tentative} {
				r := h.recorder()
				r.Describe(t.Context(), resource.File(h.path("small")))
				h.check(r.Refusal())
				r.Describe(t.Context(), c)
				if err := r.Refusal(); err == nil || !strings.Contains(err.Error(), c.Name) || !strings.Contains(err.Error(), "undo_max_size") {
					t.Errorf("%+v: expected a refusal with the file and the cause, got %v", c, err)
				}
				if changes := r.End(t.Context()); changes != nil && len(changes.List) > 0 {
					t.Errorf("%+v: expected no change, got %+v", c, changes.List)
				}
			}

			h.write("small", "new")
			if reply := h.undo("run", "small restored"); reply.Incomplete != "" {
				t.Errorf("expected complete undo data, got %q", reply.Incomplete)
			}
		})
	}
}

func TestRunThatReliesOnUndoStartsNoProgramWithoutAStore(t *testing.T) {
	h := newHost(t)
	h.scope.Planned = true
	h.check(os.WriteFile(h.store.path, nil, 0o600))
	for _, converged := range []bool{false, true} {
		r := h.store.Record("session", &wire.Task{Module: "command", Undo: &h.scope, NoChange: converged})
		r.Describe(t.Context(), resource.Program("command"))
		if refused := r.Refusal() != nil; refused == converged {
			t.Errorf("converged: %t, got the refusal %v", converged, r.Refusal())
		}
		r.End(t.Context())
	}
}

func TestOtherRunWarnsOfWhatItCannotSave(t *testing.T) {
	h := newHost(t)
	h.scope.MaxBytes = 64 << 10
	h.put("large", strings.Repeat("x", 100<<10))
	if c := h.write("large", "new"); len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], h.path("large")) {
		t.Errorf("expected a warning that names the file, got %q", c.Warnings)
	}
	if c := h.write("small", "new"); c.Warnings != nil {
		t.Errorf("expected no warning, got %q", c.Warnings)
	}
}

func TestTaskThatCannotChangeAnythingHasNoWarning(t *testing.T) {
	h := newHost(t)
	h.put("closed/file", "old")
	h.check(os.Chmod(h.path("closed"), 0))
	t.Cleanup(func() { h.check(os.Chmod(h.path("closed"), 0o700)) })

	// Without its capabilities, root cannot enter the directory either. They belong to this thread.
	runtime.LockOSThread()
	h.check(unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &new([2]unix.CapUserData)[0]))

	r := h.recorder()
	for _, c := range append(system.Service("start", "", ""), resource.File(h.path("closed/file"))) {
		r.Describe(t.Context(), c)
	}
	if changes := r.End(t.Context()); changes != nil && len(changes.List)+len(changes.Warnings) > 0 {
		t.Errorf("expected no change and no warning, got %+v", changes)
	}
}
