package cloud

import (
	"flag"
	"testing"

	"volant/e2e/harness"
)

var fleetSize = flag.Int("clouds.hosts", 0, "compare the CPU time of each plugin with this many instances")

// TestCPUTime logs the CPU time of both engines, whose inventories must be equal.
func TestCPUTime(t *testing.T) {
	in := fullInstallation(t)
	if *fleetSize == 0 {
		t.Skip("needs -clouds.hosts: make check NAME=clouds HOSTS=5000")
	}
	if !harness.InPrivateNetwork(t) {
		return
	}
	for _, c := range clouds {
		t.Run(c.name, func(t *testing.T) {
			p := newProject(t, in, c, 1)
			p.configure(t, goodSecret, "keyed_groups: [{key: \"ROLE\", prefix: role}]\n")
			p.run(t, volant, "inventory", "--list") // fills the caches of compiled code

			for _, size := range []int{5, *fleetSize} {
				p.resize(t, size)
				want, theirs := p.run(t, ansibleCore, "inventory", "--list")
				got, ours := p.run(t, volant, "inventory", "--list")
				t.Logf("%s, %d instances: ansible-core %.2f s, Volant %.2f s", c.name, size, theirs.Seconds(), ours.Seconds())
				if len(want.Stdout) < size*100 || got.Stdout != want.Stdout {
					t.Errorf("expected equal lists, got %d and %d bytes:\n%s%s", len(want.Stdout), len(got.Stdout), want.Stderr, got.Stderr)
				}
			}
		})
	}
}
