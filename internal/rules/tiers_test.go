package rules

import "testing"

// A test that read these variables would skip without being selected for a tier.
func TestOnlyTestneedReadsTheTier(t *testing.T) {
	found := gitGrep(t, "-nE", `(Getenv|LookupEnv)\("VOLANT_(SYSTEMD_LAB|TEST_RELEASE)"`, "--", "*.go", ":!internal/testkit/testneed")
	if found != "" {
		t.Errorf("expected a call of testneed.SystemTier or testneed.ReleaseTier instead of:\n%s", found)
	}
}
