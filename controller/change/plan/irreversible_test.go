package plan

import (
	"slices"
	"strings"
	"testing"
)

func TestWhatCannotBeUndone(t *testing.T) {
	const upgrade = "The following NEW packages will be installed:\n  a\nThe following packages will be upgraded:\n  libc6 nginx\n2 upgraded, 1 newly installed"
	handler := Task{Module: "ansible.builtin.command", Handler: true}
	for name, tc := range map[string]struct {
		entry    Entry
		handlers bool
		want     string
	}{
		"a file":              {entry: Entry{Task: Task{Module: "ansible.builtin.template"}}},
		"a saved file":        {entry: Entry{Task: Task{Module: "community.general.ini_file"}}},
		"a restart":           {entry: Entry{Task: Task{Module: "service", Handler: true}}},
		"a command":           {entry: Entry{Task: Task{Module: "shell"}}, handlers: true, want: "command: "},
		"a reading command":   {entry: Entry{Task: Task{Module: "shell"}, ReadsOnly: true}},
		"a handler":           {entry: Entry{Task: handler}, want: "handler: An undo does not repeat"},
		"a repeated handler":  {entry: Entry{Task: handler}, handlers: true},
		"a script handler":    {entry: Entry{Task: Task{Module: "script", Handler: true}}, handlers: true, want: "handler: An undo cannot"},
		"a new package":       {entry: Entry{Task: Task{Module: "apt"}, Diff: "The following NEW packages will be installed:\n  a\n0 upgraded"}},
		"a new dnf package":   {entry: Entry{Task: Task{Module: "dnf"}, Args: `{"name":["a"],"state":"present"}`}},
		"an expected package": {entry: Entry{Task: Task{Module: "apt"}, Class: ClassAtApply, Args: `{"state":"latest"}`, Diff: "0 upgraded"}, want: "package: It may"},
		"a certain package":   {entry: Entry{Task: Task{Module: "apt"}, Class: ClassChange, Args: `{"state":"latest"}`, Diff: "0 upgraded"}},
		"an unknown name":     {entry: Entry{Task: Task{Module: "apt"}, Class: ClassAtApply, Args: `{"name":"(known at apply)"}`}, want: "package: It may"},
		"an upgrade":          {entry: Entry{Task: Task{Module: "apt"}, Diff: upgrade}, want: "package: Upgrades and removals are not reversed (upgraded: libc6 nginx)."},
		"a removal":           {entry: Entry{Task: Task{Module: "dnf"}, Args: `{"name":"a","state":"absent"}`}, want: "package: "},
		"a version":           {entry: Entry{Task: Task{Module: "dnf"}, Args: `{"name":"a-1.2"}`}, want: "package: "},
		"unknown packages":    {entry: Entry{Task: Task{Module: "package"}, Class: ClassAtApply}, want: "package: "},
		"a request":           {entry: Entry{Task: Task{Module: "uri"}, Args: `{"method":"post"}`}, want: "external: "},
		"a reading request":   {entry: Entry{Task: Task{Module: "uri"}, Args: `{"url":"x"}`}},
		"the controller":      {entry: Entry{Task: Task{Module: "copy"}, Delegate: "localhost"}, want: "external: "},
		"a module of its own": {entry: Entry{Task: Task{Module: "community.postgresql.postgresql_db"}}, want: "module: "},
	} {
		first, second := tc.entry, tc.entry
		first.Hosts, second.Hosts = []string{"b"}, []string{"a", "b"}
		list := (&Report{Entries: []Entry{first, second}}).Irreversible(tc.handlers)
		if tc.want == "" && len(list) == 0 {
			continue
		}
		if tc.want == "" || len(list) != 1 || !strings.HasPrefix(list[0].Kind+": "+list[0].Reason, tc.want) || !slices.Equal(list[0].Hosts, second.Hosts) {
			t.Errorf("%s: expected %q on both hosts, got %+v", name, tc.want, list)
		}
	}
}
