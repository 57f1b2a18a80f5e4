// Package vm tests what needs a kernel of its own: SELinux and fapolicyd. `make test-vm` runs it.
package vm

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestLab(t *testing.T) {
	l := harness.VMLab(t, 0)
	got := l.MustExec(harness.VM, "getenforce; systemctl is-active auditd fapolicyd; stat -c %C /etc/shadow")
	if want := "Enforcing\nactive\ninactive\nsystem_u:object_r:shadow_t:s0"; got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
