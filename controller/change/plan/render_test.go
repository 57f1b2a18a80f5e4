package plan_test

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/change/plan"
)

func rendered(t *testing.T, render func(io.Writer, *plan.Report) error, r *plan.Report) string {
	t.Helper()
	var b strings.Builder
	if err := render(&b, r); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func sampleReport() *plan.Report {
	return &plan.Report{
		Playbooks: []string{"site.yml"}, Hosts: []string{"a", "b", "c", "d", "e"},
		Entries: []plan.Entry{
			{Class: plan.ClassUnevaluated, Task: plan.Task{ID: "1", Name: "migrate", Module: "command"}, Hosts: []string{"a", "c"}, Args: "cmd=migrate"},
			{Class: plan.ClassChange, Task: plan.Task{ID: "2", Name: "motd", Module: "copy", Path: "site.yml:9"}, Hosts: []string{"a", "b"}, Diff: "-old\n+new\n"},
			{Class: plan.ClassAtApply, Task: plan.Task{ID: "3", Name: "start", Module: "service"}, Hosts: []string{"a"}, Item: "x"},
			{Class: plan.ClassAtApply, Task: plan.Task{ID: "3", Name: "start", Module: "service"}, Hosts: []string{"a"}, Item: "y"},
		},
		Failures: []plan.Failure{{Hosts: []string{"e"}, Message: "timeout", Unreachable: true}},
	}
}

// shopReport has a resource of each action, and an unchanged host.
func shopReport() *plan.Report {
	const apt = "Reading package lists...\nThe following additional packages will be installed:\n  a b c d\n  e f g\nSuggested packages:\n  nginx-doc\n" +
		"The following NEW packages will be installed:\n  a b c d e f g\n  nginx\n0 upgraded, 8 newly installed, 0 to remove and 0 not upgraded."
	r := &plan.Report{Playbooks: []string{"site.yml"}, Hosts: []string{"web1", "web2", "db1"}, Entries: []plan.Entry{
		{Class: plan.ClassChange, Task: plan.Task{Module: "apt"}, Args: `{"name":"nginx"}`, Diff: apt},
		{
			Class: plan.ClassChange, Task: plan.Task{Module: "copy", Path: "roles/shop/tasks/main.yml:24"}, Observed: plan.Observed{Missing: true},
			Args: `{"dest":"/etc/nginx/sites-enabled/shop.conf","mode":"0644","owner":"root","group":"root"}`,
		},
		{
			Class: plan.ClassAtApply, Check: plan.CheckChanged, Caveat: "follows a command", Task: plan.Task{Module: "lineinfile", Path: "roles/base/tasks/ssh.yml:7"},
			Args: `{"path":"/etc/ssh/sshd_config","line":"PermitRootLogin yes"}`,
			Diff: "--- before\n+++ after\n@@ -1 +1 @@\n-PermitRootLogin no\n+PermitRootLogin yes\n",
		},
		{Class: plan.ClassChange, Task: plan.Task{Module: "user"}, Args: `{"name":"olduser","state":"absent"}`},
		{Class: plan.ClassUnevaluated, Task: plan.Task{Module: "command"}, Args: `{"_raw_params":"/opt/shop/migrate 1.1"}`},
		{Class: plan.ClassChange, Task: plan.Task{Module: "service", Handler: true}, Args: `{"name":"nginx","state":"restarted"}`},
	}}
	for i := range r.Entries {
		r.Entries[i].Task.ID, r.Entries[i].Hosts = fmt.Sprint(i), r.Hosts[:2]
	}
	return r
}

func TestTextIsAListOfResources(t *testing.T) {
	want := `web1, web2 (2 hosts)
  + package  nginx, and 7 dependencies
  + file     /etc/nginx/sites-enabled/shop.conf  0644 root:root       roles/shop/tasks/main.yml:24
  ~ file     /etc/ssh/sshd_config  (expected; follows a command)      roles/base/tasks/ssh.yml:7
               -PermitRootLogin no
               +PermitRootLogin yes
  - user     olduser
  ! command  /opt/shop/migrate 1.1  (cannot be undone)
  > restart  nginx

Plan: 2 to add, 1 to change, 1 to remove, 1 command, on 2 of 3 hosts.
`
	if diff := cmp.Diff(want, rendered(t, plan.Text, shopReport())); diff != "" {
		t.Error(diff)
	}
}

func TestEachHostReadsInTheOrderOfItsTasks(t *testing.T) {
	r := &plan.Report{Hosts: []string{"a", "b", "c", "d"}, Failures: []plan.Failure{{Hosts: []string{"d"}, Message: "no route\nto host", Unreachable: true}}}
	for i, hosts := range []string{"a b", "c", "a b", "a", "c", "a b", "a"} {
		r.Entries = append(r.Entries, plan.Entry{
			Class: plan.ClassUnevaluated, Task: plan.Task{Module: "command"}, Hosts: strings.Fields(hosts), Args: fmt.Sprintf(`{"cmd":"step %d"}`, i), ReadsOnly: i == 2,
		})
	}
	want := `a, b (2 hosts)
  ! command  step 0

c (1 host)
  ! command  step 1
  ! command  step 4

a (1 host)
  ! command  step 3

a, b (2 hosts)
  ! command  step 5

a (1 host)
  ! command  step 6

Declared to change nothing:
a, b (2 hosts)
  = command  step 2

Could not be planned. Apply changes nothing on these hosts.
d (1 host)
  x error    Unreachable
               | no route
               | to host

Plan: 6 commands, on 3 of 4 hosts. 1 host could not be planned.
`
	if diff := cmp.Diff(want, strings.ReplaceAll(rendered(t, plan.Text, r), "  (cannot be undone)", "")); diff != "" {
		t.Error(diff)
	}
}

func TestSummarySaysNoChangesOnlyIfNothingMayChange(t *testing.T) {
	service := plan.Task{Module: "service"}
	for _, tc := range []struct {
		entry plan.Entry
		want  string
	}{
		{plan.Entry{Class: plan.ClassUnevaluated, ReadsOnly: true}, "No changes."},
		{plan.Entry{Class: plan.ClassChange, Task: service, Args: `{"name":"a","state":"reloaded"}`}, "Plan: 1 restart, on 1 of 2 hosts."},
		{
			plan.Entry{Class: plan.ClassAtApply, Check: plan.CheckChanged, Task: service, Args: `{"name":"(known at apply)","state":"restarted"}`},
			"Plan: restarts known at apply, on 1 of 2 hosts.",
		},
		{plan.Entry{Class: plan.ClassAtApply, Check: plan.CheckUnchanged, Task: service, Args: `{"name":"a"}`}, "Plan: 1 may change, on 1 of 2 hosts."},
		{plan.Entry{Class: plan.ClassAtApply, Check: plan.CheckChanged, Task: service, Args: `{"name":"a"}`}, "Plan: 1 to change, on 1 of 2 hosts."},
		{plan.Entry{Class: plan.ClassAtApply, Task: service}, "Plan: 1 may change, on 1 of 2 hosts. Apply allows 1 task with any arguments."},
	} {
		tc.entry.Hosts = []string{"a"}
		r := &plan.Report{Hosts: []string{"a", "b"}, Entries: []plan.Entry{tc.entry}}
		if got := r.Summary().String(); got != tc.want || (len(r.Changed()) == 0) != (got == "No changes.") {
			t.Errorf("%+v: expected %q, got %q", tc.entry, tc.want, got)
		}
	}
	failed := &plan.Report{Hosts: []string{"a", "b"}, Failures: []plan.Failure{{Hosts: []string{"a"}}}}
	if got, want := failed.Summary().String(), "Plan: 1 of 2 hosts could not be planned."; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}

func TestStoredPlanReadsAsResources(t *testing.T) {
	p, err := plan.Read(fixture)
	if err != nil {
		t.Fatal(err)
	}
	want := `h1, h2 (2 hosts)
  + file     /srv/fixture.conf                                        site.yml:4
               +port 80
  ! command  make  (cannot be undone)                                 site.yml:5
  ! command  task Publish  (any arguments) (it depends on built) (cannot be undone)  site.yml:6
`
	if got := rendered(t, plan.Text, &p.Report); !strings.HasPrefix(got, want) {
		t.Errorf("expected:\n%s\ngot:\n%s", want, got)
	}
}

func TestMarkdownStartsWithTheSummary(t *testing.T) {
	const want = "### Plan of `site.yml`\n\n**Plan: 2 to add, 1 to change, 1 to remove, 1 command, on 2 of 3 hosts.**\n\n" +
		"**`web1, web2 (2 hosts)`**\n\n```diff\n+ package  nginx, and 7 dependencies\n"
	if got := rendered(t, plan.Markdown, shopReport()); !strings.HasPrefix(got, want) || !strings.Contains(got, "\n+             PermitRootLogin yes\n") {
		t.Errorf("expected the diff, and the start:\n%s\ngot:\n%s", want, got)
	}
}

func TestJSONHasResourcesAndTheirCounts(t *testing.T) {
	var got struct {
		Summary   map[string]int
		Resources []map[string]any
	}
	if err := json.Unmarshal([]byte(rendered(t, plan.JSON, shopReport())), &got); err != nil || len(got.Resources) != 6 {
		t.Fatalf("expected 6 resources, got %v and error %v", got.Resources, err)
	}
	summary := map[string]int{
		"hosts": 3, "failed_hosts": 0, "changed_hosts": 2, "uncertain_hosts": 0, "unchanged_hosts": 1, "changes": 4, "not_evaluated": 1, "known_at_apply": 1,
		"to_add": 2, "to_change": 1, "to_remove": 1, "may_change": 0, "commands": 1, "restarts": 1, "tasks": 6, "any_arguments": 0,
	}
	user := map[string]any{
		"action": "remove", "kind": "user", "name": "olduser", "hosts": []any{"web1", "web2"}, "task": map[string]any{"id": "3", "name": "", "module": "user"},
	}
	if diff := cmp.Diff(summary, got.Summary) + cmp.Diff(user, got.Resources[3]); diff != "" {
		t.Error(diff)
	}
}

func TestTextOfHostsMakesNoLineOfItsOwn(t *testing.T) {
	const text = "x\n  + user     fake\r  + user     fake\nPlan: fake"
	args, err := json.Marshal(map[string]any{"name": text, "path": text, "dest": text, "cmd": text, "url": text, "mode": text, "src": text, text: []string{text}})
	if err != nil {
		t.Fatal(err)
	}
	r := filledReport(text, 1)
	for _, module := range []string{"file", "copy", "lineinfile", "apt", "service", "uri", "shell", "other"} {
		r.Entries = append(r.Entries, plan.Entry{
			Task: plan.Task{Module: module}, Args: string(args), Diff: text, Caveat: text, Environment: text, BecomeUser: text, Unknown: []string{text},
			Observed: plan.Observed{Missing: true, Mode: text, Packages: text},
		})
	}
	for _, render := range []func(io.Writer, *plan.Report) error{plan.Text, plan.Markdown} {
		for line := range strings.Lines(rendered(t, render, r)) {
			if strings.HasPrefix(strings.TrimPrefix(line, "  "), "+ user") || strings.HasPrefix(line, "Plan: fake") {
				t.Errorf("expected no line that a host has made, got %q", line)
			}
		}
	}
}

// BenchmarkLargePlan renders five entries for each of 10,000 hosts.
func BenchmarkLargePlan(b *testing.B) {
	r := &plan.Report{}
	for i := range 10_000 {
		r.Hosts = append(r.Hosts, fmt.Sprint("web", i))
	}
	for _, e := range shopReport().Entries[:5] {
		for i := range r.Hosts {
			e.Hosts = r.Hosts[i : i+1]
			r.Entries = append(r.Entries, e)
		}
	}
	for name, render := range map[string]func(io.Writer, *plan.Report) error{"text": plan.Text, "markdown": plan.Markdown, "json": plan.JSON} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if err := render(io.Discard, r); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestJSONIsVersionedAndComplete(t *testing.T) {
	var got plan.Document
	if err := json.Unmarshal([]byte(rendered(t, plan.JSON, sampleReport())), &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(*sampleReport(), got.Report); diff != "" || got.FormatVersion != 1 || got.Summary.ChangedHosts != 2 {
		t.Errorf("version %d, summary %+v: %s", got.FormatVersion, got.Summary, diff)
	}
	if text := rendered(t, plan.JSON, &plan.Report{}); strings.Contains(text, "null") {
		t.Errorf("want empty lists instead of null:\n%s", text)
	}
}

// filledReport has text in every field of n entries of each kind.
func filledReport(text string, n int) *plan.Report {
	r := &plan.Report{Playbooks: []string{text}, Commit: text}
	for i := range n {
		task, hosts := plan.Task{Name: text, Module: text, Path: text}, []string{text, fmt.Sprint(i)}
		for _, class := range []plan.Class{plan.ClassChange, plan.ClassUnevaluated, plan.ClassAtApply} {
			r.Entries = append(r.Entries, plan.Entry{Class: class, Task: task, Hosts: hosts, Delegate: text, Item: text, Args: text, Diff: text, Reason: text})
		}
		r.Failures = append(r.Failures, plan.Failure{Task: task, Hosts: hosts, Message: text})
	}
	return r
}

func TestTextOfHostsStaysText(t *testing.T) {
	r := filledReport("`@bob\x1b[2J\u202e\r```\n ````\n"+strings.Repeat("`", 300)+"\n</details><img src=x> @bob", 1)
	for _, render := range []func(io.Writer, *plan.Report) error{plan.Text, plan.Markdown, plan.JSON} {
		if text := rendered(t, render, r); strings.ContainsAny(text, "\x1b\u202e\r") {
			t.Errorf("want no control characters in %q", text)
		}
	}
	fence := ""
	for line := range strings.Lines(rendered(t, plan.Markdown, r)) {
		switch line = strings.TrimSpace(line); {
		case fence != "" && strings.HasPrefix(line, fence):
			fence = ""
		case fence != "":
		case strings.HasPrefix(line, "```"):
			fence = strings.TrimSuffix(strings.TrimSuffix(line, "diff"), "text")
		default:
			for i, part := range strings.Split(line, "`") {
				if i%2 == 0 && (strings.Contains(part, "@") || strings.Contains(part, "<img")) {
					t.Errorf("want the text of hosts only in code: %q", line)
				}
			}
		}
	}
	if fence != "" {
		t.Error("want every fence closed")
	}
}

func TestMarkdownFitsAComment(t *testing.T) {
	for size, n := range map[int]int{1: 2000, 300: 200, 20_000: 10} {
		text := rendered(t, plan.Markdown, filledReport(strings.Repeat("ü", size), n))
		if len(text) >= 65_536 || !strings.Contains(text, "Left out") || !strings.Contains(text, "**Plan: ") || !strings.Contains(text, "#### Could not be planned") {
			t.Errorf("%d entries of %d characters: got %d bytes, want a comment with the summary, the failures and what is left out", n, size, len(text))
		}
	}
}

func TestTextFoldsOnlyLongScriptsThatRead(t *testing.T) {
	script := `{"cmd":"` + strings.Repeat(`echo\n`, 30) + `last"}`
	for _, c := range []struct{ reads, verbose, whole bool }{{true, false, false}, {true, true, true}, {false, false, true}} {
		r := &plan.Report{Hosts: []string{"a"}, Unfolded: c.verbose}
		r.Entries = []plan.Entry{{Class: plan.ClassUnevaluated, Task: plan.Task{Module: "shell"}, Hosts: r.Hosts, Args: script, ReadsOnly: c.reads}}
		if text := rendered(t, plan.Text, r); strings.Contains(text, "| last") != c.whole || strings.Contains(text, "31 lines") == c.whole {
			t.Errorf("expected %+v, got\n%s", c, text)
		}
		if text := rendered(t, plan.Markdown, r); !strings.Contains(text, "| last") {
			t.Errorf("expected the whole script in Markdown, got\n%s", text)
		}
	}
}

func TestTextFoldsShortScriptsThatAreLongTogether(t *testing.T) {
	r := &plan.Report{Hosts: []string{"a"}}
	script := `{"cmd":"first\n` + strings.Repeat(`echo\n`, 8) + `last"}`
	for _, whole := range []bool{true, true, false} {
		r.Entries = append(r.Entries, plan.Entry{Class: plan.ClassUnevaluated, Task: plan.Task{Module: "shell"}, Hosts: r.Hosts, Args: script, ReadsOnly: true})
		text := rendered(t, plan.Text, r)
		if strings.Contains(text, "| last") != whole || strings.Count(text, "first ...") != len(r.Entries) {
			t.Errorf("expected %d scripts (whole: %t), got\n%s", len(r.Entries), whole, text)
		}
	}
}
