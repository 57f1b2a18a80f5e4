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

func TestTextHasChangesSummaryUnknownsAndFailures(t *testing.T) {
	want := `~ motd (copy, site.yml:9)
    on 2 hosts: a, b
    -old
    +new

Plan: 1 change. 5 hosts: 2 to change, 1 may change, 1 unchanged, 1 could not be planned.

Not evaluated in check mode (1). Apply allows these tasks only with these arguments.

? migrate (command)
    on 2 hosts: a, c
    arguments: cmd=migrate

Known only at apply (2). These tasks depend on earlier changes. Apply allows them by task and module.

  on 1 host: a
    start (service)

Could not be planned. Apply changes nothing on these hosts.

! Unreachable
    on 1 host: e
    timeout
`
	if diff := cmp.Diff(want, rendered(t, plan.Text, sampleReport())); diff != "" {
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
