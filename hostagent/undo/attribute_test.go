package undo

import (
	"os"
	"slices"
	"testing"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
	"volant/wire"
)

// startCommand returns the recorder of a command that is about to start.
func (h *host) startCommand(line string) *Recorder {
	r := h.store.Record("session", &wire.Task{Module: "command", Undo: new(h.scope), Args: wire.Dict{Dict: value.DictOf("_raw_params", line)}})
	r.Describe(h.Context(), resource.Program("sh"))
	return r
}

func TestOnlyALockoutRevertRestoresUnprovenAccessFiles(t *testing.T) {
	h := newHost(t)
	h.scope.Armed = true
	r := h.startCommand("touch " + h.path("ours"))
	var seen []resource.Observation
	for _, name := range []string{"authorized_keys", "ours", "theirs"} {
		h.put(name, "")
		after := must(files.Kind{}.Read(t.Context(), h.path(name), nil))
		seen = append(seen, resource.Observation{Kind: wire.ChangeFile, Name: h.path(name), After: after, Anonymous: true})
	}
	r.entries = r.observed(seen)
	r.End(t.Context())

	h.undo("run", "theirs not_reversed, ours restored, authorized_keys not_reversed")
	revert := h.request("run")
	revert.Lockout = true
	revert.Credentials = true
	if got, want := h.summary(h.serve(revert, Options{Check: true})), "theirs not_reversed, ours unchanged, authorized_keys restored"; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}

func TestUntrackedFileThatACommandMovesIsReported(t *testing.T) {
	h := newHost(t)
	h.put("old", "data")
	r := h.startCommand("mv " + h.path("old") + " " + h.path("new"))
	h.check(os.Rename(h.path("old"), h.path("new")))

	changes := r.End(t.Context()).List
	if !slices.ContainsFunc(changes, func(c wire.Change) bool { return c.Name == h.path("old") && !reversible(c) }) {
		t.Errorf("expected the old name as a change that is not reversed, got %v", changes)
	}
}
