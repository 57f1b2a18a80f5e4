package undo

import (
	"context"
	"errors"
	"io"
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
