package agentcmd

import "testing"

func TestRevocationFailsIfItMayHaveMissedHosts(t *testing.T) {
	for _, c := range []struct {
		action, revoke, pattern string
		unmatched, unread       []string
		fails                   bool
	}{
		{action: "uninstall", pattern: "web"},
		{action: "uninstall", pattern: "web,bd", unmatched: []string{"bd"}, fails: true},
		{action: "uninstall", pattern: "web,!old", unmatched: []string{"old"}},
		{action: "keys", revoke: "all", unread: []string{"cloud.yml"}, fails: true},
		{action: "keys", unread: []string{"cloud.yml"}},
	} {
		opt := agentOptions{unmatched: c.unmatched}
		opt.Action, opt.Revoke, opt.Pattern = c.action, c.revoke, c.pattern
		if err := opt.checkMissedHosts(c.unread); (err != nil) != c.fails {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
