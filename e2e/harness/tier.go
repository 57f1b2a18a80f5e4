package harness

import (
	"os"
	"testing"
)

// ReleaseTier skips a test that is too slow for the other tiers.
func ReleaseTier(t *testing.T) {
	t.Helper()
	if os.Getenv("VOLANT_TEST_RELEASE") != "1" {
		t.Skip("runs in make test-release")
	}
}

// SystemTier skips a test that needs systemd hosts where there are none.
func SystemTier(t *testing.T) {
	t.Helper()
	if os.Getenv("VOLANT_SYSTEMD_LAB") != "1" {
		t.Skip("runs in make test-system")
	}
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
}
