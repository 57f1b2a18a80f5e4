package plan

import (
	"cmp"
	"strings"
	"testing"

	"volant/controller/report/events"
	"volant/internal/py/value"
)

// described returns the resources of an entry as lines.
func described(e Entry) string {
	var lines []string
	for _, r := range e.Resources() {
		line := strings.TrimSpace(r.Action.Sign() + " " + r.Kind + " " + r.Name + "  " + r.Attributes)
		for _, note := range r.Notes {
			line += " (" + note + ")"
		}
		lines = append(append(lines, line), r.Details...)
	}
	return strings.Join(lines, "\n")
}

func diffOf(pairs ...any) string { return events.DiffText(value.DictOf(pairs...)) }

func editOf(before, after string) string {
	return diffOf("before", before, "after", after, "before_header", "/f (content)", "after_header", "/f (content)")
}

// attributesOf returns the file module's diff of /f. Each change is a name and two values.
func attributesOf(changes ...any) string {
	before, after := value.DictOf("path", "/f"), value.DictOf("path", "/f")
	for i := 0; i < len(changes); i += 3 {
		before.Set(changes[i], changes[i+1])
		if changes[i+2] != nil {
			after.Set(changes[i], changes[i+2])
		}
	}
	return diffOf("before", before, "after", after)
}

func TestEntriesReadAsResources(t *testing.T) {
	const apt = "Reading package lists...\nThe following additional packages will be installed:\n  libc6 liba\nSuggested packages:\n  doc\n" +
		"The following packages will be REMOVED:\n  apache2*\nThe following NEW packages will be installed:\n  liba nginx\n" +
		"The following held packages will be changed:\n  libc6\nThe following packages will be upgraded:\n  libc6\n1 upgraded, 2 newly installed, 1 to remove and 0 not upgraded."
	created, edited := diffOf("before", "", "after", "a", "after_header", "f.j2"), editOf("1\n2\nold\n\n5\n", "1\n2\nnew\n\n5\n")
	content := value.DictOf("directories", value.ListOf(), "files", value.ListOf("/f/a", "/f/b"))
	for name, tc := range map[string]struct {
		module, args, diff string
		entry              Entry
		want               string
	}{
		"a new directory": {
			"file", `{"path":"/f","state":"directory","mode":488,"owner":"a","group":"b"}`, attributesOf("state", "absent", "directory"), Entry{}, "+ directory /f  0750 a:b",
		},
		"attributes": {
			"file", `{"path":"/f","mode":"0600","owner":"a","recurse":true}`, attributesOf("mode", "0644", "0600", "owner", int64(0), int64(7)),
			Entry{},
			"~ file /f  mode 0644 -> 0600, owner root -> a  recurse=true",
		},
		"a removed directory": {"file", "", attributesOf("state", "directory", "absent", "path_content", content, nil), Entry{}, "- directory /f  with 2 items in it"},
		"a link over a file": {
			"file", `{"dest":"/f","src":"/g","state":"link","force":true}`, attributesOf("state", "file", "link"), Entry{}, "~ link /f  -> /g, replaces a file  force=true",
		},
		"another target": {"file", "", attributesOf("src", "/g", "/h"), Entry{}, "~ link /f  -> /h, was /g"},
		"a touch":        {"file", `{"path":"/f","state":"touch"}`, attributesOf("mtime", 1.5, 2.5, "state", "file", "touch"), Entry{}, "~ file /f  touch"},
		"a new template": {
			"template", `{"src":"f.j2","dest":"/f","validate":"t %s"}`, created, Entry{Observed: Observed{Mode: "0644", ByRoot: true}}, "+ file /f  0644 root  validate='t %s'\n+a",
		},
		"a template of 0.3.0": {"template", "", created, Entry{}, "+ file task T  src=f.j2\n+a"},
		"a source of 0.3.0":   {"copy", "", diffOf("before", "", "after", "a\n", "after_header", "/r/files/f"), Entry{}, "+ file task T  src=/r/files/f\n+a"},
		"into a directory":    {"copy", `{"src":"x/f","dest":"/d"}`, "", Entry{Observed: Observed{InDirectory: true}}, "~ file /d/f  src=x/f"},
		"a tree":              {"copy", `{"src":"x/","dest":"/d","mode":420}`, "", Entry{Observed: Observed{Files: 3}}, "~ directory /d  copy of 3 items  src=x/ mode=0644"},
		"another mode":        {"copy", `{"dest":"/f","mode":"0666"}`, "", Entry{Observed: Observed{OldMode: "0600"}}, "~ file /f  mode 0600 -> 0666"},
		"a private file": {
			"copy", `{"dest":"/f","mode":"0600"}`, "",
			Entry{Withheld: withheldPrivate},
			"~ file /f  0600 (content hidden: private file)",
		},
		"unknown content": {
			"template", `{"dest":"/f","mode":"(known at apply)"}`, "",
			Entry{Class: ClassAtApply, Check: CheckNone, Unknown: []string{"mode", "content"}},
			"? file /f  mode=(known at apply) content=(known at apply)",
		},
		"unknown content with a diff": {
			"copy", `{"dest":"/f","content":"(known at apply)"}`, created, Entry{Class: ClassAtApply, Check: CheckChanged}, "+ file /f  content=(known at apply)\n+a",
		},
		"an edit": {"lineinfile", `{"path":"/f","regexp":"^o","line":"new","backup":true}`, edited, Entry{}, "~ file /f  backup=true\n 2\n-old\n+new"},
		"an expected edit": {
			"lineinfile", `{"path":"/f","regexp":"^o","line":"new"}`, edited,
			Entry{Class: ClassAtApply, Check: CheckChanged, Caveat: "why", Reason: "It why."},
			"~ file /f  regexp=^o (expected; why)\n 2\n-old\n+new",
		},
		"a converged removal": {
			"file", `{"path":"/f","state":"absent"}`, "", Entry{Class: ClassAtApply, Check: CheckUnchanged, Caveat: "why"}, "? file /f  absent (why)",
		},
		"lines like headers":      {"replace", "", editOf("-- before\n", "++ after\n"), Entry{}, "~ file /f\n--- before\n+++ after"},
		"a file of JSON":          {"copy", "", editOf("{\n    \"a\": 1\n}\n", "{\n    \"a\": 2\n}\n"), Entry{}, "~ file /f\n {\n-    \"a\": 1\n+    \"a\": 2\n }"},
		"two changes":             {"replace", "", editOf("a\n1\n2\n3\nb\n", "1\n2\n3\n"), Entry{}, "~ file /f\n-a\n 1\n ...\n 3\n-b"},
		"a change in the context": {"replace", "", editOf("1\f2\n3\n4\n5\n", "1\fevil\n2\n3\n4\n6\n"), Entry{}, "~ file /f\n 1?+evil\n 2\n 3\n 4\n-5\n+6"},
		"a cut diff":              {"replace", "", shortened(editOf("", "aaaa\nbbbb\n"), 68), Entry{}, "~ file /f\n+aa... [10 more bytes]"},
		"cut arguments":           {"copy", shortened(`{"dest":"/f","content":"abcdef"}`, 26), "", Entry{}, `~ file /f  arguments="content":"ab... [6 more bytes]`},
		"packages": {
			"apt", `{"name":["nginx","bash"],"state":"present"}`, apt,
			Entry{},
			"+ package nginx, and 1 dependency\nThe following held packages will be changed:\n  libc6\n~ package libc6  upgrade (cannot be undone)\n- package apache2* (cannot be undone)",
		},
		"a version": {"apt", `{"name":"a=1"}`, "The following NEW packages will be installed:\n  a", Entry{}, "+ package a  name=a=1"},
		"dnf":       {"dnf", `{"name":["a","b"]}`, "", Entry{Observed: Observed{Packages: "+Installed: a-1\n"}}, "+ package a, b\n+Installed: a-1"},
		"download":  {"dnf", `{"name":"a","download_only":true}`, "", Entry{Observed: Observed{Packages: "-Removed: a-1\n"}}, "~ cache a  download"},
		"latest":    {"package", `{"name":"a","state":"latest"}`, "", Entry{}, "~ package a  state=latest (undo may be incomplete)"},
		"a cache":   {"apt", `{"update_cache":"yes"}`, "", Entry{}, "~ cache package lists  update"},
		"a user":    {"user", `{"name":"a","groups":["sudo","adm"],"uid":null}`, "", Entry{}, "~ user a  groups=sudo,adm"},
		"a group":   {"group", `{"name":"a","state":"present"}`, "", Entry{Observed: Observed{Missing: true}}, "+ group a"},
		"a service": {"systemd", `{"name":"a","state":"stopped","enabled":"no"}`, "", Entry{}, "~ service a  stopped, disabled"},
		"a reload":  {"systemd", `{"daemon_reload":true}`, "", Entry{}, "> reload systemd"},
		"a cron job": {
			"cron", `{"name":"a","job":"b","user":"c"}`, diffOf("before", "", "after", "#Ansible: a\n* * * * * b\n"), Entry{}, "+ cron a  user=c\n+#Ansible: a\n+* * * * * b",
		},
		"a key":     {"ansible.posix.authorized_key", `{"user":"a","key":"ssh-rsa AA","state":"absent"}`, "", Entry{}, "- ssh_key a  key='ssh-rsa AA'"},
		"a request": {"uri", `{"url":"http://a/","method":"POST","body":{"a":1}}`, "", Entry{}, `! request POST http://a/  body={"a":1} (cannot be undone)`},
		"keywords": {
			"command", `{"argv":["a","b c"],"chdir":"/d"}`, "",
			Entry{BecomeUser: "pg", Delegate: "database", Environment: `{"LD_PRELOAD":"/x"}`},
			"! command a 'b c' (cannot be undone)\n" + `chdir=/d become_user=pg delegate_to=database environment={"LD_PRELOAD":"/x"}`,
		},
		"a script": {
			"shell", `{"cmd":"a\n-b\n","stdin":"c\nd"}`, "", Entry{BecomeUser: "root"}, "! command a ... (cannot be undone)\n| a\n| -b\nstdin:\n| c\n| d",
		},
		"another module": {
			"community.general.timezone", `{"name":"UTC"}`, diffOf("before", value.DictOf("name", "CET"), "after", value.DictOf("name", "UTC")),
			Entry{},
			"~ timezone UTC  name CET -> UTC (undo may be incomplete)",
		},
		"no check mode":   {"acme.x.file", `{"a":1}`, "", Entry{Class: ClassUnevaluated}, "! acme.x.file task T  a=1 (not evaluated) (undo may be incomplete)"},
		"any arguments":   {"user", "", "", Entry{Class: ClassAtApply, Check: CheckNone, AnyArguments: true}, "? user task T (any arguments)"},
		"no_log":          {"user", "", "", Entry{Class: ClassAtApply, Check: CheckChanged, Caveat: "why", Reason: "It why.", Withheld: withheldNoLog}, "~ user task T (expected; why) (hidden by no_log)"},
		"a long argument": {"user", `{"name":"a"}`, "", Entry{Caveat: "why", Reason: "It why.", Shortened: true}, "~ user a (expected; why) (the end of a long argument is hidden)"},
	} {
		e := tc.entry
		e.Class, e.Task, e.Args, e.Diff = cmp.Or(e.Class, ClassChange), Task{Name: "T", Module: tc.module}, tc.args, tc.diff
		if got := described(e); got != tc.want {
			t.Errorf("%s: expected\n%s\ngot\n%s", name, tc.want, got)
		}
	}
}

func FuzzResources(f *testing.F) {
	f.Add("file", `{"path":"/f","mode":420}`, attributesOf("state", "absent", "link"))
	f.Add("apt", `{"name":["a"]}`, "The following NEW packages will be installed:\n  a")
	f.Add("copy", `{"":"","dest":`, editOf("a", "b"))
	f.Fuzz(func(t *testing.T, module, args, diff string) {
		e := Entry{Task: Task{Module: module}, Args: args, Diff: diff, Reason: args}
		for _, r := range e.Resources() {
			if text := r.Kind + r.Name + r.Attributes + strings.Join(append(r.Notes, r.Details...), ""); strings.ContainsAny(text, "\n\r\x1b") {
				t.Errorf("expected printable lines, got %q", text)
			}
		}
	})
}
