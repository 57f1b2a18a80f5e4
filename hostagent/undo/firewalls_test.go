package undo

import (
	"testing"

	"volant/hostagent/undo/system"
)

func TestNewFirewallStaysIfTheEarlierRulesWouldNotComeBack(t *testing.T) {
	type list = []system.ServiceStatus
	for name, c := range map[string]struct {
		others  list
		removed []string
		lockout bool
		want    int
	}{
		"another is active":        {others: list{serving("netfilter-persistent")}, want: 3},
		"another was removed":      {removed: []string{"ufw"}, want: 3},
		"there was no other":       {removed: []string{"telnet"}},
		"it is a lockout's revert": {removed: []string{"ufw"}, lockout: true},
	} {
		s := withNewService(t, "firewalld", c.removed...)
		s.list = append(s.list, c.others...)
		s.plan.host.Lockout = c.lockout
		keepFirewalls(t.Context(), s)
		if got := keptOfNewService(s); got != c.want {
			t.Errorf("%s: expected %d items to stay, got %d", name, c.want, got)
		}
	}
}

func TestUnitIsAFirewallIfItsStopDeletesAllRules(t *testing.T) {
	h := newHost(t)
	h.put("flush", "#!/bin/sh\nIPT=/sbin/iptables\n$IPT -F\n")
	h.put("list", "#!/bin/sh\n# iptables -F\niptables -S | awk -F ' ' '{print $2}'\n")
	for unit, want := range map[string]bool{
		"ExecStop=/sbin/iptables -F\n":                    true,
		"ExecStopPost=/bin/sh -c 'ip6tables --flush'\n":   true,
		"ExecStop=/usr/sbin/nft flush ruleset\n":          true,
		"ExecStop=" + h.path("flush") + " stop\n":         true,
		"ExecStop=" + h.path("list") + "\n":               false,
		"ExecStart=/sbin/iptables -F\n":                   false,
		"ExecStop=/sbin/iptables -F OWN\n":                false,
		"ExecStop=/sbin/iptables -D INPUT -p tcp -j DROP": false,
	} {
		if got := flushesRules([]byte(unit)); got != want {
			t.Errorf("%q: expected %t", unit, want)
		}
	}
}
