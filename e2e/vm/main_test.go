// Package vm tests what needs a kernel of its own: SELinux and fapolicyd. `make check NAME=test-vm` runs it.
package vm

import (
	"flag"
	"testing"

	"volant/e2e/harness"
)

var (
	vmEnabled  = flag.Bool("vm", false, "run the tests, which boot virtual machines")
	allModules = flag.Bool("vm.all", false, "compare all file modules in TestModules, which is slow under emulation")
	runningLab = flag.String("vm.lab", "", "the directory of a running lab to use instead of a new one")
)

func TestMain(m *testing.M) { harness.Main(m) }

// startLab returns a lab with the virtual machine and that many systemd hosts.
func startLab(t *testing.T, hosts int) *harness.Lab {
	t.Helper()
	if !*vmEnabled {
		t.Skip("runs in make check NAME=test-vm")
	}
	return harness.VMLab(t, hosts, *runningLab)
}

func TestLab(t *testing.T) {
	l := startLab(t, 0)
	got := l.MustExec(harness.VM, "getenforce; systemctl is-active auditd fapolicyd; stat -c %C /etc/shadow")
	if want := "Enforcing\nactive\ninactive\nsystem_u:object_r:shadow_t:s0"; got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
