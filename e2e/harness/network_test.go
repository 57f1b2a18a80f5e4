package harness

import "testing"

func TestOnlyOwnSubtestsArePassedOn(t *testing.T) {
	for pattern, want := range map[string]string{
		"TestB":                              "",
		"TestB/(x|y)":                        "/(x|y)",
		"^TestA$/^sshd$|^TestB$|^TestC$":     "",
		"^TestA$/^sshd$|^TestB$/^x$|^TestC$": "/^x$",
	} {
		if got := subtestsOf("TestB", pattern); got != want {
			t.Errorf("%s: expected %q, got %q", pattern, want, got)
		}
	}
}
