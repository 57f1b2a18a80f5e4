package undo

import (
	"strings"
	"testing"

	"volant/controller/change"
	"volant/wire"
)

func TestNamesThatTasksRemoved(t *testing.T) {
	for line, want := range map[string]string{
		"mysql_user name=old state=absent host=localhost":                    "old",
		"postgresql_db name=one,two state=absent":                            "one two",
		"mysql_user name=new state=present":                                  "",
		"mysql_query query=(alter table shop.t rename column name to title)": "name",
		"mysql -e \"DROP USER IF EXISTS 'old'@'localhost'\"":                 "old",
		"psql -c 'alter table public.items rename to goods'":                 "items",
		"mysql_query query=(alter table items add column title int)":         "",
		"iptables -A INPUT -j DROP":                                          "",
	} {
		h := &hostPlan{steps: []change.Step{{Command: line}}}
		if got := strings.Join(h.removedNames(), " "); got != want {
			t.Errorf("%s: expected %q, got %q", line, want, got)
		}
	}

	file := wire.Change{Kind: wire.ChangeFile, Reversal: wire.ReversalExact}
	h := &hostPlan{steps: []change.Step{{Command: "htpasswd name=bob state=absent", Changes: []wire.Change{file}}}}
	if got := h.removedNames(); got != nil {
		t.Errorf("expected no name of a module whose file is restored, got %q", got)
	}
}
