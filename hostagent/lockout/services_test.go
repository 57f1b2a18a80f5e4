package lockout

import (
	"context"
	"testing"

	"volant/hostagent/undo/system"
)

func TestFinishedJobIsDownOnlyIfAPortHasClosed(t *testing.T) {
	for _, closed := range []bool{false, true} {
		f := newFakeHost(t)
		f.services = []string{"backup.service"}
		f.lockOut()
		f.services = nil
		f.finished = func(context.Context, string) bool { return true }
		if closed {
			f.ports = func() []system.Port { return []system.Port{{Number: 22}} }
		}
		f.service()

		if v := f.verdict(); (len(v.Down) > 0) != closed || (v.Remaining > 0) != closed {
			t.Errorf("expected down = %t, got %q and %d remaining", closed, v.Down, v.Remaining)
		}
	}
}
