package undo

import (
	"testing"

	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

func TestHomeThatStaysIsNotReportedAsRemoved(t *testing.T) {
	h := newHost(t)
	for home, want := range map[string]bool{h.root: false, h.path("gone"): true} {
		r := h.recorder()
		r.Describe(t.Context(), resource.Named(wire.ChangeUser, "root"))
		r.Describe(t.Context(), resource.Named(wire.ChangeExternal, system.HomeRemoval+home))
		changes := r.End(t.Context())
		if got := changes != nil && len(changes.List) > 0; got != want {
			t.Errorf("%s: expected reported = %t, got %+v", home, want, changes)
		}
	}
}
