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
