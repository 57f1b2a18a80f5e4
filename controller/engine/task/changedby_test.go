package task

import (
	"testing"

	"volant/internal/py/value"
)

func TestChangedPackageIsTheOneThatTheResultMentions(t *testing.T) {
	for want, res := range map[string]*value.Dict{
		"tree": value.DictOf("stdout", "Suggested packages:\n  git\n0 upgraded, 1 newly installed, 0 to remove and 0 not upgraded.\nInst tree (2.2.1-1 Debian)\n"),
		"jq":   value.DictOf("results", value.ListOf("Installed: git-lfs-3.4-1.x86_64", "Installed: jq-1.7-1.x86_64")),
		"git":  value.DictOf(),
	} {
		if got := changedPackage([]string{"git", "jq, tree=2.2*"}, res); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}
