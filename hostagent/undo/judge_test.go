package undo

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// constantKind reports the same state for every resource.
type constantKind struct {
	resource.Kind
	state resource.State
}

func (k constantKind) Read(context.Context, string, io.Writer) (resource.State, error) {
	return k.state, nil
}

func TestUpgradeTakenBackByHand(t *testing.T) {
	installed := func(version string) resource.State {
		data, err := cbor.Marshal(struct{ Status, Version string }{"installed", version})
		if err != nil {
			t.Fatal(err)
		}
		return resource.State{Data: data}
	}
	upgrade := &entry{Kind: wire.ChangePackage, Name: "app", Before: installed("1"), After: installed("2"), Reversal: wire.ReversalNone}

	for version, want := range map[string]error{"1": errUnchanged, "2": resource.ErrNotReversed, "3": resource.ErrNotReversed} {
		u := &undoer{}
		u.kinds.system = map[wire.ChangeKind]resource.Kind{wire.ChangePackage: constantKind{state: installed(version)}}
		if _, err := u.judge(t.Context(), upgrade); !errors.Is(err, want) {
			t.Errorf("version %s: expected %v, got %v", version, want, err)
		}
	}
}

func TestHardLinkWithANewModeIsRestoredWithItsOtherName(t *testing.T) {
	h := newHost(t)
	h.put("first", "1")
	h.put("second", "2")
	h.check(os.Link(h.path("first"), h.path("link")))
	before := h.snapshot()

	r := h.recorder()
	r.Describe(h.Context(), resource.File(h.path("link")))
	r.Describe(h.Context(), resource.Change{Kind: wire.ChangeFile, Name: h.path("second"), Metadata: true})
	h.check(os.Remove(h.path("link")))
	h.check(os.Link(h.path("second"), h.path("link")))
	h.check(os.Chmod(h.path("link"), 0o700))
	r.End(h.Context())

	h.undo("run", "second restored, link restored")
	h.expect(before)
}
