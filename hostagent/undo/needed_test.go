package undo

import (
	"fmt"
	"strings"
	"testing"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/py/value"
	"volant/wire"
)

// playbookRun starts a run of a playbook.
func (h *host) playbookRun(run string, playbook int64) {
	h.next(run)
	h.scope.PlaybookID = playbook
	h.scope.PlaybookSum = playbook
}

// converged runs a sub-task that changes nothing.
func (h *host) converged(task wire.Task, args ...any) {
	task.Undo = new(h.scope)
	task.Args = wire.Dict{Dict: value.DictOf(args...)}
	h.store.Record("session", &task).End(h.Context())
}

func TestLaterRunDependsOnWhatItFoundInPlace(t *testing.T) {
	const undone, dirStays, fileStays = "conf restored, dir restored", alone + "conf restored, dir dependency", alone + "conf dependency, dir restored"
	file, line := wire.Task{Module: "ansible.builtin.file"}, wire.Task{Module: "lineinfile"}
	needDir := func(h *host) { h.converged(file, "path", h.path("dir")+"/", "state", "directory") }
	undoLater := func(h *host) {
		needDir(h)
		h.write("other", "x")
		h.playbookRun("repetition", 2)
		needDir(h)
		h.undo("later", "other restored")
	}

	for name, c := range map[string]struct {
		later func(*host)
		want  string
	}{
		"directory":    {needDir, dirStays},
		"content":      {func(h *host) { h.converged(wire.Task{Module: "copy"}, "dest", h.path("conf")) }, fileStays},
		"the new line": {func(h *host) { h.converged(line, "path", h.path("conf"), "line", "new") }, fileStays},
		"an old line":  {func(h *host) { h.converged(line, "path", h.path("conf"), "line", "old") }, undone},
		"check mode":   {func(h *host) { h.converged(wire.Task{Module: "file", Check: true}, "path", h.path("dir")) }, undone},
		"unused guess": {func(h *host) { h.converged(wire.Task{Module: "file", Mode: wire.ModeRead}, "path", h.path("dir")) }, undone},
		"used guess":   {func(h *host) { h.converged(wire.Task{Module: "file", Mode: wire.ModeLog}, "path", h.path("dir")) }, dirStays},
		"same job": {func(h *host) {
			h.scope.PlaybookID = 1
			needDir(h)
		}, undone},
		"same playbook elsewhere": {func(h *host) {
			h.scope.PlaybookSum = 1
			needDir(h)
		}, undone},
		"undone": {undoLater, undone},
		"undone and redone": {func(h *host) {
			undoLater(h)
			h.undo("undo of later", "other restored")
		}, dirStays},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.put("conf", "old\n")
			h.playbookRun("first", 1)
			h.mkdir("dir")
			h.write("conf", "old\nnew\n")
			h.playbookRun("later", 2)
			c.later(h)
			h.next("")

			revert := h.request("first")
			revert.Lockout = true
			if got := h.summary(h.serve(revert, Options{Check: true})); got != undone {
				t.Errorf("expected a lockout revert to restore everything, got %q", got)
			}
			for _, it := range h.undo("first", c.want).Items {
				if it.Cause != "" && !strings.HasPrefix(it.Reason, "the later run ") {
					t.Errorf("expected the later run to be named, got %q", it.Reason)
				}
			}
		})
	}
}

func TestRepeatedRunsStoreTheirRequirementsOnce(t *testing.T) {
	h := newHost(t)
	h.write("conf", "x")
	d := must(h.store.openDir(false))
	defer d.close()
	for i := range 5 {
		h.playbookRun(fmt.Sprint(i), 2)
		h.converged(wire.Task{Module: "apt"}, "name", "jq")
	}
	h.next("")

	stored := d.list(requiredSuffix)
	if len(stored) != 1 || len(d.readRequirements(stored[0].name+requiredSuffix)) != 1 {
		t.Errorf("expected one file with one run, got %v", stored)
	}
	Job{Drop: true}.apply(place{h.store.path, h.store.uid})
	if stored = d.list(requiredSuffix); len(stored) != 0 {
		t.Errorf("expected no requirements without a log, got %v", stored)
	}
}

func TestDependencyMarkedManualStaysUnlessTheRunNamedIt(t *testing.T) {
	h := newHost(t)
	h.playbookRun("run", 1)
	h.write("conf", "x")
	h.converged(wire.Task{Module: "apt"}, "name", "named")
	p := h.plan()
	installed := resource.State{
		Data:  encode(map[string]string{"Status": "installed"}),
		Extra: encode(map[string]string{"dependency": "yes"}),
	}
	for _, name := range []string{"manual", "named", "automatic"} {
		e := &entry{Kind: wire.ChangePackage, Name: name, After: installed}
		p.sim.chains[e.subject()] = []*entry{e}
		p.host.Items = append(p.host.Items, decide.Item{Key: decide.Key{Kind: e.Kind, Name: name}, New: true})
	}

	d := must(h.store.openDir(false))
	defer d.close()
	addManualPackages(p, d, func() system.Dependencies { return system.Dependencies{"automatic": true} })
	for _, it := range p.host.Items {
		if want := it.Name == "manual"; it.Has(wire.CauseDependency) != want {
			t.Errorf("%s: expected a cause = %t, got %+v", it.Name, want, it.Findings)
		}
	}
}
