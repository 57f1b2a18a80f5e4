package undo

import (
	"strings"
	"sync"
	"testing"

	"volant/controller/change/summary"
	"volant/wire"
)

func TestOnlyClientsOutsideTheUndoMakeAHostMixed(t *testing.T) {
	for client, mixed := range map[string]bool{"192.0.2.1": false, "192.0.2.2": true} {
		u := &hostUndo{hostPlan: &hostPlan{}, addresses: new(sync.Map)}
		u.addAddresses([]string{"192.0.2.1"})
		u.collect(&wire.UndoReply{Ports: []wire.UndoPort{{Address: "0.0.0.0:81", Clients: []string{client}}}})

		done := u.result(nil)
		if done.Incomplete() || done.Mixed() != mixed || done.Exact() == mixed {
			t.Errorf("%s: expected an undone host with mixed = %t, got %+v", client, mixed, done)
		}
		text := summary.Text(leaveAlone(done), summary.Style{Format: "%s %s"})
		if !strings.Contains(text, "may close port 0.0.0.0:81") || strings.Contains(text, client) != mixed {
			t.Errorf("%s: got %q", client, text)
		}
	}
}

func TestPortThatWasLocalMakesAHostMixed(t *testing.T) {
	u := &hostUndo{hostPlan: &hostPlan{}, addresses: new(sync.Map)}
	u.collect(&wire.UndoReply{Ports: []wire.UndoPort{{Address: "0.0.0.0:6379", WasLocal: true}}})
	if done := u.result(nil); done.Incomplete() || !done.Mixed() {
		t.Errorf("expected an undone and mixed host, got %+v", done)
	}
}
