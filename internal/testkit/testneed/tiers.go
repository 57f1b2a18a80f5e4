package testneed

import (
	"os"
	"path/filepath"
	"testing"
)

// InSystemTier reports whether tests may start systemd hosts.
func InSystemTier() bool {
	return os.Getenv("VOLANT_SYSTEMD_LAB") == "1" && os.Getuid() == 0
}

// SystemTier puts the test into the system tier, and skips it in the default tier.
// The command testreport finds the call in the source, so the test needs no other declaration.
func SystemTier(t testing.TB) {
	t.Helper()
	if !InSystemTier() {
		t.Skip("runs in make test-system, as root")
	}
}

// ReleaseTier puts the test into the release tier, and skips it in the other tiers.
func ReleaseTier(t testing.TB) {
	t.Helper()
	if os.Getenv("VOLANT_TEST_RELEASE") != "1" {
		t.Skip("runs in make test-release")
	}
}

// NewestCore calls SystemTier and returns the virtual environment of the newest ansible-core.
func NewestCore(t testing.TB) string {
	t.Helper()
	return otherCore(t, "newest")
}

// OldCore calls SystemTier and returns the virtual environment of ansible-core 2.16.
func OldCore(t testing.TB) string {
	t.Helper()
	return otherCore(t, "core-2.16")
}

// otherCore returns a virtual environment that make test-system installs next to the reference.
func otherCore(t testing.TB, name string) string {
	t.Helper()
	SystemTier(t)
	dir := filepath.Join(os.Getenv("VOLANT_ANSIBLE_CORE"), "..", name)
	if _, err := os.Stat(filepath.Join(dir, "bin", "ansible-playbook")); err != nil {
		t.Fatalf("expected the ansible-core that make system-needs installs next to VOLANT_ANSIBLE_CORE: %v", err)
	}
	return dir
}
