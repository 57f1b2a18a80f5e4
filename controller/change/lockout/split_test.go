package lockout

import (
	"errors"
	"strings"
	"testing"

	"volant/wire"
)

func TestLockoutSaysHowToUndoTheOtherChangedHosts(t *testing.T) {
	lockOutFirst := func(host string, op wire.LockoutOp) (bool, error) {
		if host == "0" && op != wire.LockoutArm {
			return false, errors.New("timed out")
		}
		return false, nil
	}
	for hosts, want := range map[int]string{2: "", 4: "RUN --limit 2,3", 20: "RUN --limit 'all,!0'"} {
		var got string
		runFor(t, hosts, lockOutFirst, func(k *Keeper) {
			k.opt.Run = "RUN"
			k.opt.Changed = func(host string) bool { return host != "1" }
			k.opt.Warn = func(text string) { _, got, _ = strings.Cut(text, "volant undo ") }
		})
		if got != want {
			t.Errorf("%d hosts: expected the arguments %q, got %q", hosts, want, got)
		}
	}
}
