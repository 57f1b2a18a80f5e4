package task

import (
	"testing"

	"volant/controller/events"
	"volant/internal/attribution"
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

func TestACommandAboutAnotherFileIsDroppedFromAnAgentsAnswer(t *testing.T) {
	for _, c := range []struct {
		answer *value.Dict
		want   events.Cause
	}{
		{value.DictOf("who", "ana", "command", "sudo sed -i s/a/b/ /srv/shop/x", "guess", true), events.Cause{Who: "ana", Guess: true}},
		{value.DictOf("who", "ana", "command", "sudo vim /srv/shop/motd"), events.Cause{Who: "ana", Guess: true}},
		{value.DictOf("who", "ana", "command", "python3 /srv/shop/deploy.py"), events.Cause{Who: "ana"}},
		{value.DictOf("who", "ana", "command", "sudo vim motd", "directory", "/etc"), events.Cause{Who: "ana", Command: "sudo vim motd"}},
	} {
		if got := causeOf(c.answer, attribution.Item{Kind: "file", Name: "/etc/motd"}); *got != c.want {
			t.Errorf("expected %+v, got %+v", c.want, *got)
		}
	}
}
