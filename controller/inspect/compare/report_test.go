package compare

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/plugins"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// printed returns the record of a debug task of /project/site.yml on web1.
func printed(line int, name string, arguments ...any) *value.Dict {
	keywords := value.NewDict(0)
	for _, names := range comparedKeywords {
		for _, keyword := range names {
			keywords.Set(keyword, nil)
		}
	}
	return value.DictOf("host", "web1", "path", fmt.Sprint("/project/site.yml:", line), "name", name, "action", "debug",
		"result", value.NewDict(0), "calls", value.ListOf(value.DictOf("arguments", value.DictOf(arguments...), "keywords", keywords)))
}

// inputOf returns the input of a comparison of two lists of records.
func inputOf(t *testing.T, sources *Sources, ansible, volant []*value.Dict) Input {
	t.Helper()
	in := Input{
		Ansible: NewRun(), Volant: NewRun(), Core: "2.19.1", Modules: "2.19.1", Dir: "/project", Sources: sources,
		Mask: func(s string) string { return s },
	}
	in.Ansible.Sources, in.Volant.Sources = sources, sources
	for _, d := range ansible {
		encoded, err := pyjson.Encode(d)
		if err != nil {
			t.Fatal(err)
		}
		in.Ansible.add(d, encoded, sources)
	}
	for _, d := range volant {
		in.Volant.Add(d)
	}
	return in
}

func textOf(t *testing.T, r *Report) string {
	t.Helper()
	var out strings.Builder
	if err := r.WriteText(&out, true); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// pasted returns the file that results from pasting the entries of a report, with a reason and more
// keys.
func pasted(t *testing.T, r *Report, more string) *AcceptFile {
	t.Helper()
	_, entries, _ := strings.Cut(textOf(t, r), "\naccepted:\n")
	entries, _, _ = strings.Cut(entries, "\n\n")
	text := "\ufeffaccepted:\n" + strings.ReplaceAll(entries, `reason: ""`, "reason: known"+more) + "\n"
	f, err := parseAcceptFile("/project/"+AcceptFileName, []byte(strings.ReplaceAll(text, "\n", "\r\n")))
	if err != nil {
		t.Fatalf("expected the entries of the report to be valid: %v\n%s", err, text)
	}
	return f
}

func TestAnEntryAcceptsOnlyItsDifference(t *testing.T) {
	const name = "yes: \"it's\" {odd} #\x1b ü"
	type records = []*value.Dict
	ansible := printed(1, name, "msg", "1", "text", "a\nb\nc\n", "map", value.DictOf("a", "x", "b", "x"))
	volant := func(line int, name string, changes ...any) *value.Dict {
		known := []any{"msg", int64(1), "text", "a\nB\nc\n", "map", value.DictOf("a", "y", "b", "x")}
		return printed(line, name, append(known, changes...)...)
	}
	at := func(line int, name string) *value.Dict {
		d := ansible.Clone()
		d.Set("path", fmt.Sprint("/project/site.yml:", line))
		d.Set("name", name)
		return d
	}
	first := Compare(inputOf(t, nil, records{ansible}, records{volant(1, name)}))
	for title, c := range map[string]struct {
		ansible, volant       records
		keys                  string
		accepted, differences int
	}{
		"the same":           {records{ansible}, records{volant(1, name)}, "", 1, 0},
		"a moved task":       {records{at(9, name)}, records{volant(9, name)}, "", 1, 0},
		"its host":           {records{ansible}, records{volant(1, name)}, "\n    hosts: [web1]", 1, 0},
		"another host":       {records{ansible}, records{volant(1, name)}, "\n    hosts: [web2]", 0, 1},
		"another task":       {records{at(1, "other")}, records{volant(1, "other")}, "", 0, 1},
		"another type":       {records{ansible}, records{volant(1, name, "msg", 1.5)}, "", 0, 1},
		"another field":      {records{ansible}, records{volant(1, name, "verbosity", int64(0))}, "", 0, 1},
		"another line":       {records{ansible}, records{volant(1, name, "text", "a\nB\nC\n")}, "", 0, 1},
		"another key":        {records{ansible}, records{volant(1, name, "map", value.DictOf("a", "y", "b", "y"))}, "", 0, 1},
		"another kind":       {records{ansible}, nil, "", 0, 1},
		"a task of its name": {records{ansible, at(5, name)}, records{volant(1, name), volant(5, name)}, "", 1, 1},
	} {
		in := inputOf(t, nil, c.ansible, c.volant)
		in.Accept = pasted(t, first, c.keys)
		r := Compare(in)
		counted := len(r.Accepted) == c.accepted && len(r.Differences) == c.differences && r.Tasks.Accepted == c.accepted && r.Tasks.Same == 0
		if !counted || (r.Verdict == VerdictSame) != (c.differences == 0) || len(r.Warnings) != 1-c.accepted {
			t.Errorf("%s: expected %d accepted and %d other differences, and a warning for an unused entry:\n%s", title, c.accepted, c.differences, textOf(t, r))
		}
	}
}

func TestTasksThatUseAnAcceptedDifferenceAreNotCompared(t *testing.T) {
	records := func(msg any) []*value.Dict {
		source, direct, indirect := printed(1, "source", "msg", msg), printed(2, "direct"), printed(3, "indirect")
		source.Set("registered", value.Strings("a"))
		direct.Set("reads", value.ListOf(value.Strings("", "a", evidence.Arguments)))
		direct.Set("registered", value.Strings("b"))
		indirect.Set("reads", value.ListOf(value.Strings("", "b", evidence.Arguments)))
		return []*value.Dict{source, direct, indirect, printed(4, "unrelated")}
	}
	in := inputOf(t, nil, records("1"), records(int64(1)))
	in.Accept = pasted(t, Compare(in), "")
	const want = "\n1 of 4 tasks ran and was the same; 1 had an accepted difference, 2 were not compared. Incomplete comparison (2 tasks not compared)"
	if out := textOf(t, Compare(in)); !strings.Contains(out, want) {
		t.Errorf("expected %q in:\n%s", want, out)
	}
}

func TestInvalidEntriesAreErrorsWithTheirLine(t *testing.T) {
	const valid = "accepted:\n  - file: a.yml\n    task: a\n    kind: status\n    fields:\n      - {name: status, ansible: ok, volant: changed}\n    reason: known\n"
	for _, c := range []struct{ old, replacement, want string }{
		{"accepted:", "acepted:", `f:1: unknown key "acepted"`},
		{"reason: known", "reason: ' '", "f:7: reason must be"},
		{"    reason: known\n", "", "f:2: reason must be"},
		{"task: a", "task:", "f:3: task must be"},
		{"kind: status", "kind: status\n    line: 3", `f:5: unknown key "line"`},
		{"kind: status", "kind: status\n    hosts: []", "f:5: hosts must be a list of 1 to"},
		{"kind: status", "kind: status\n    hosts:", "f:5: hosts must be a list of 1 to"},
		{"kind: status", "kind: status\n    hosts: ['']", "f:5: each of hosts"},
		{"kind: status", "kind: status\n    kind: flow", "duplicate"},
		{"- {name: status, ansible: ok, volant: changed}", "[]", "f:5: fields must be a list of 1 to"},
		{"{name: status, ansible: ok, volant: changed}", "status", "f:6: a field must be a mapping"},
		{", volant: changed", "", "f:6: volant must be"},
		{"changed}", "changed, count: 0}", "f:6: count must be"},
		{"accepted:\n", "", "f:1: the file must be a mapping"},
		{"known", strings.Repeat("x", maxAcceptFile), "larger than 1 MiB"},
	} {
		_, err := parseAcceptFile("f", []byte(strings.Replace(valid, c.old, c.replacement, 1)))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("expected the error %q, got %v", c.want, err)
		}
	}
	for _, empty := range []string{"", "# none\n", "accepted:\n", "accepted: []\n"} {
		if f, err := parseAcceptFile("f", []byte(empty)); err != nil || len(f.entries) > 0 {
			t.Errorf("expected %q to accept nothing, got %v, %v", empty, f, err)
		}
	}
}

func TestCausesNeedEvidence(t *testing.T) {
	facts := func(pairs ...any) *value.Dict {
		d := printed(1, "facts")
		d.Set("action", "setup")
		d.Set("result", value.DictOf("ansible_facts", value.DictOf(pairs...)))
		return d
	}
	for title, c := range map[string]struct {
		core            string
		ansible, volant *value.Dict
		cause, note     string
	}{
		"text of a number":     {"2.16.1", printed(1, "a", "msg", "1"), printed(1, "a", "msg", int64(1)), "core_behavior = 2.16", ""},
		"another text":         {"2.16.1", printed(1, "a", "msg", "1"), printed(1, "a", "msg", "2"), "", "core_behavior = 2.16"},
		"a missing fact":       {"2.19.1", facts(), facts("ansible_kernel", "6"), "", ""},
		"a missing Python":     {"2.19.1", facts(), facts("ansible_python_version", "3.12"), "", ""},
		"another interpreter":  {"2.19.1", facts("ansible_python_version", "3.9"), facts("ansible_python_version", "3.12"), "interpreters", ""},
		"another fact's value": {"2.19.1", facts("ansible_kernel", "5"), facts("ansible_kernel", "6"), "", "VOLANT_FAST_PATHS"},
	} {
		in := inputOf(t, nil, []*value.Dict{c.ansible}, []*value.Dict{c.volant})
		in.Core, in.Natives = c.core, true
		r := Compare(in)
		has := func(got, want string) bool { return strings.Contains(got, want) && (got == "") == (want == "") }
		if len(r.Differences) != 1 || !has(r.Differences[0].Cause, c.cause) || !has(strings.Join(r.Notes, " "), c.note) {
			t.Errorf("%s: expected the cause %q and the note %q:\n%s", title, c.cause, c.note, textOf(t, r))
		}
	}
}

func TestAnInterruptedComparisonIsPartial(t *testing.T) {
	for msg, verdict := range map[string]string{"equal": VerdictError, "other": VerdictDifferent} {
		in := inputOf(t, nil, []*value.Dict{printed(1, "a", "msg", msg)}, []*value.Dict{printed(1, "a", "msg", "equal"), printed(2, "b")})
		in.Interrupted, in.Ansible.Err = true, context.Canceled
		r := Compare(in)
		if out := textOf(t, r); r.Verdict != verdict || len(r.Errors) != 1 || !strings.Contains(out, "1 was not compared. Interrupted") {
			t.Errorf("expected the verdict %s, and the interruption as the only error:\n%s", verdict, out)
		}
	}
}

func TestTasksOfTwoCopiesOfARoleAreMatched(t *testing.T) {
	root := realPath(t.TempDir())
	installed, locked := root+"/team/app", root+"/environment/roles/app"
	for dir, text := range map[string]string{
		installed: "- {name: equal, debug: }\n- {name: edited, command: a}\n- {name: removed, debug: }\n",
		locked:    "- {name: added, debug: }\n- block:\n  - {name: equal, debug: }\n- {name: edited, command: b}\n",
	} {
		if err := os.MkdirAll(dir+"/tasks", 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(dir+"/tasks/main.yml", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sources, err := FindSources(SourceOptions{
		Environment: root + "/environment", Search: &plugins.SearchPaths{Roles: []string{filepath.Dir(installed)}}, Links: t.TempDir(),
	})
	if err != nil {
		t.Fatal(err)
	}
	ran := func(dir string, line, column int) []*value.Dict {
		d := printed(line, "equal", "msg", dir+"/files")
		d.Set("path", pathOf(dir+"/tasks/main.yml", line, column))
		return []*value.Dict{d}
	}
	in := inputOf(t, sources, ran(installed, 1, 3), ran(locked, 3, 5))
	in.Outline = &Outline{byPath: map[string]*outlineTask{}}
	in.Outline.task(value.Pos{File: locked + "/tasks/main.yml", Line: 3, Column: 5}, "equal", "debug").selected = true
	r := Compare(in)
	var got []string
	for _, d := range r.Differences {
		got = append(got, d.Kind+" "+d.Task)
	}
	out := textOf(t, r)
	if want := []string{"source added", "source edited", "source removed"}; !slices.Equal(got, want) || r.Tasks.Same != 1 {
		t.Errorf("expected one equal task and the differences %q:\n%s", want, out)
	}
	for _, want := range []string{"the role app as installed in " + installed, "- file: roles/app/tasks/main.yml"} {
		if !strings.Contains(out, want) {
			t.Errorf("expected %q in:\n%s", want, out)
		}
	}
}

func TestTotalOfHostsIncludesThoseWithoutResults(t *testing.T) {
	in := inputOf(t, nil, nil, nil)
	in.Omitted, in.Outline = 1, &Outline{hosts: hostSet{"web1": true}}
	const want = "on 0 of 2 hosts"
	if got := textOf(t, Compare(in)); !strings.Contains(got, want) {
		t.Errorf("expected %q, got:\n%s", want, got)
	}
}
