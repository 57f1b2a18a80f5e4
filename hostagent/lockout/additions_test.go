package lockout

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/lockout/gate"
)

const sshConnection = "198.51.100.5 40000 192.0.2.7 22"

func TestOnlyRulesThatCannotStopTheLoginPass(t *testing.T) {
	for rule, want := range map[string]bool{
		"-A INPUT -p tcp --dport 22 -j ACCEPT":                           true,
		"-A INPUT -s 203.0.113.9/32 -j DROP":                             true,
		"-A FORWARD -j DROP":                                             true,
		"-A DOCKER -p tcp --dport 8080 -j DNAT --to-destination 1.1.1.1": true,
		"-A INPUT -j theirs":                                             true,
		"ip saddr 203.0.113.0/24 drop":                                   true,
		"type filter hook input priority filter; policy accept;":         true,
		"type filter hook input priority filter; policy drop;":           false,
		"-A INPUT -j unknown":                                            false,
		"-A INPUT -s 198.51.100.0/24 -j DROP":                            false,
		"-A INPUT -d 192.0.2.7/32 -j DROP":                               false,
		"-A INPUT ! -s 203.0.113.9/32 -j DROP":                           false,
		"-A INPUT -p tcp -m multiport --dports 80,1:1024 -j DROP":        false,
		`-A INPUT -m comment --comment "do not accept it" -j DROP`:       false,
		"-A INPUT -m comment --comment accept -j DROP":                   false,
		"tcp dport != 80 drop":                                           false,
		"ct state vmap { new : drop, established : accept }":             false,
	} {
		if got := parseConnection(sshConnection).passes(rule, map[string]bool{"theirs": true}); got != want {
			t.Errorf("%s passes: %v, want %v", rule, got, want)
		}
	}
	if parseConnection("").passes("-A INPUT -s 203.0.113.9/32 -p tcp --dport 443 -j DROP", nil) {
		t.Error("expected any ban to be a risk to an unknown connection")
	}
}

func TestMergeKeepsTheOrderOfNftRules(t *testing.T) {
	table := func(rules ...string) string {
		return "table inet t {\n\tchain c {\n\t\t" + strings.Join(rules, "\n\t\t") + "\n\t}\n}\n"
	}
	armed := table("tcp dport 22 accept", "drop")
	theirs := table("type filter hook input priority filter; policy accept;", "ip saddr 203.0.113.9 drop")
	for _, c := range []struct {
		change tableChange
		want   string
	}{
		{tableChange{armed, armed, table("tcp dport 23 accept", "drop"), table("tcp dport 23 accept", "tcp dport 80 accept", "drop")}, table("tcp dport 80 accept", "tcp dport 22 accept", "drop")},
		{tableChange{armed, armed, armed, table("drop")}, armed},
		{tableChange{to: theirs}, theirs},
		{tableChange{wanted: theirs, from: theirs}, ""},
	} {
		if diff := cmp.Diff(c.want, c.change.merge(parseConnection(sshConnection))); diff != "" {
			t.Errorf("merging %q (-want +got):\n%s", c.change, diff)
		}
	}
}

func TestRevertKeepsTheRulesOfOthersAndNamesTheRest(t *testing.T) {
	const (
		ofRun = "-A INPUT -p tcp --dport 81 -j ACCEPT"
		ban   = "-A INPUT -s 203.0.113.9/32 -j DROP"
		ofUs  = "-A INPUT -s 198.51.100.5/32 -j DROP"
	)
	with := func(table, rule string) string { return strings.Replace(table, "COMMIT", rule+"\nCOMMIT", 1) }
	f := newFakeHost(t)
	g := f.lockOut()
	f.sleeping = func() {
		switch f.elapsed {
		case time.Second:
			f.rules = with(f.rules, ofRun)
			f.must(os.Chtimes(g.file(gate.Firewall), f.now(), f.now()))
		case 3 * time.Second:
			f.rules = with(with(f.rules, ban), ofUs)
		}
	}
	f.service()

	if diff := cmp.Diff(with(goodRule, ban), f.rules); diff != "" {
		t.Errorf("rules (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"iptables -t filter " + ofRun, "iptables -t filter " + ofUs}, f.verdict().Removed); diff != "" {
		t.Errorf("removed (-want +got):\n%s", diff)
	}
}
