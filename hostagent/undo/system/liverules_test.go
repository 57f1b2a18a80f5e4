package system

import (
	"os"
	"testing"
)

func TestUnitFlushesRulesIfItsStopDeletesAll(t *testing.T) {
	dir := t.TempDir()
	for name, script := range map[string]string{
		"flush": "#!/bin/sh\nIPT=/sbin/iptables\n$IPT -F\n",
		"list":  "#!/bin/sh\n# iptables -F\niptables -S | awk -F ' ' '{print $2}'\n",
	} {
		if err := os.WriteFile(dir+"/"+name, []byte(script), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for unit, want := range map[string]bool{
		"ExecStop=/sbin/iptables -F\n":                    true,
		"ExecStopPost=/bin/sh -c 'ip6tables --flush'\n":   true,
		"ExecStop=/usr/sbin/nft flush ruleset\n":          true,
		"ExecStop=-" + dir + "/flush stop\n":              true,
		"ExecStop=" + dir + "/list\n":                     false,
		"ExecStart=/sbin/iptables -F\n":                   false,
		"ExecStop=/sbin/iptables -F OWN\n":                false,
		"ExecStop=/sbin/iptables -D INPUT -p tcp -j DROP": false,
	} {
		if got := flushesRules([]byte(unit)); got != want {
			t.Errorf("%q: expected %t", unit, want)
		}
	}
}

func TestServicesThatSetLiveState(t *testing.T) {
	for unit, want := range map[string]bool{
		"ExecStart=/usr/sbin/iptables -I INPUT -j DROP":      true,
		"ExecStartPre=-/sbin/ip -4 route add default dev a0": true,
		"ExecStart=/usr/sbin/nft -f /etc/rules":              true,
		"ExecStart=/bin/sh -c 'ip addr show'":                false,
		"ExecStart=/opt/nft/serve\nAfter=iptables.service":   false,
		"#ExecStart=/usr/sbin/iptables -F":                   false,
	} {
		if got := setsLiveState([]byte(unit)); got != want {
			t.Errorf("%q: expected %t", unit, want)
		}
	}
}
