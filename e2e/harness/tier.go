package harness

import (
	"testing"

	"volant/internal/testkit/testneed"
)

// ReleaseTier is testneed.ReleaseTier.
func ReleaseTier(t *testing.T) {
	t.Helper()
	testneed.ReleaseTier(t)
}

// SystemTier is testneed.SystemTier.
func SystemTier(t *testing.T) {
	t.Helper()
	testneed.SystemTier(t)
}
