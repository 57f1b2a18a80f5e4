package vm

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

func TestFapolicyd(t *testing.T) {
	l := startLab(t, 0)
	core, volant := bothPlaybooks(l)
	harness.StartFapolicyd(l, "")
	const configuration = "find /etc/fapolicyd -type f -exec sha256sum {} + | sort"
	before := l.MustExec(harness.VM, configuration)

	for _, inventory := range []string{l.Inventory(), filepath.Join(l.Dir, "inventory-root.ini")} {
		want := harness.Recap(play(l, core, inventory, "ordinary.yml", "--limit", harness.VM))
		out := play(l, volant, inventory, "ordinary.yml", "--limit", harness.VM)
		l.Want(out, 0, 0, "fapolicyd") // in the warning
		if diff := cmp.Diff(want, harness.Recap(out)); diff != "" {
			t.Errorf("recap with %s (-ansible-core +Volant):\n%s\n%s", inventory, diff, out)
		}
	}
	if after := l.MustExec(harness.VM, configuration); after != before {
		t.Errorf("expected the configuration of fapolicyd to be unchanged:\n%s", cmp.Diff(before, after))
	}

	l.MustExec(harness.VM, harness.FapolicydLoginRule+" && systemctl restart fapolicyd")
	l.Within(harness.VM, harness.RunUntrusted, "126", 5*time.Minute)
	out, code := l.Run(runLimit, "volant", "agent", "upgrade", "-i", l.Inventory(), harness.VM)
	l.Want(out, code, 0)
	play(l, volant, l.Inventory(), "ordinary.yml", "--limit", harness.VM, "-e", "volant_agent_fallback=false")
	if !hasAgent(l, harness.VM) {
		t.Error("expected a resident agent with the rule")
	}
}
