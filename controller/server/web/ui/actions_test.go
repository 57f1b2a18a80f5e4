package ui

import (
	"testing"

	"volant/controller/report/record"
)

func TestRunWithoutHostsOffersNoUndo(t *testing.T) {
	for state, want := range map[record.State]bool{record.StateNoHosts: false, record.StateChanged: true, record.StateFailed: true} {
		h := &runHead{State: state}
		if got := h.OffersUndo(); got != want {
			t.Errorf("%s: expected %v, got %v", state, want, got)
		}
	}
}
