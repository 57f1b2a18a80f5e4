package sshconfig

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the tables in docs/reference/ssh.md")

const (
	tablesBegin = "<!-- begin keywords: written by make golden -->\n"
	tablesEnd   = "<!-- end keywords -->\n"
)

// TestKeywordsDocument expects the manual to list Keywords and Options.
func TestKeywordsDocument(t *testing.T) {
	const file = "../../docs/reference/ssh.md"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, hasBegin := strings.Cut(string(text), tablesBegin)
	_, after, hasEnd := strings.Cut(rest, tablesEnd)
	if !hasBegin || !hasEnd {
		t.Fatalf("%s has no place for the tables", file)
	}
	want := before + tablesBegin + tables() + tablesEnd + after
	if *update {
		write(t, file, want)
	} else if want != string(text) {
		t.Errorf("%s is outdated; run go test ./bootstrap/sshconfig -run Document -update", file)
	}
}

// tables returns one Markdown table for each kind of support.
func tables() string {
	var b strings.Builder
	for _, section := range []struct {
		support      Support
		title, intro string
	}{
		{BuiltIn, "Built in", "Both clients follow these."},
		{OpenSSH, "Handed to OpenSSH", "The system's `ssh` carries these out. One without a note only modifies another."},
		{NoEffect, "Without effect on a task", "These are accepted, and the built-in client ignores them."},
		{Refused, "Refused", "No task can run with these, so the host is unreachable and the error names the cause."},
	} {
		fmt.Fprintf(&b, "\n### %s\n\n%s\n\n| Keyword | Option | Note |\n| --- | --- | --- |\n", section.title, section.intro)
		var rows []string
		for _, k := range Keywords {
			if k.Support == section.support {
				rows = append(rows, fmt.Sprintf("| `%s` | %s | %s |\n", k.Name, optionsOf(k), noteOf(k)))
			}
		}
		slices.SortFunc(rows, func(a, b string) int { return strings.Compare(strings.ToLower(a), strings.ToLower(b)) })
		b.WriteString(strings.Join(rows, ""))
		for _, o := range Options {
			if o.Support == section.support {
				fmt.Fprintf(&b, "| | `-%c` | %s |\n", o.Letter, o.Note)
			}
		}
	}
	return b.String() + "\n"
}

func optionsOf(k Keyword) string {
	var letters []string
	for _, o := range Options {
		if strings.EqualFold(o.Keyword, k.Name) {
			letters = append(letters, fmt.Sprintf("`-%c`", o.Letter))
		}
	}
	return strings.Join(letters, ", ")
}

func noteOf(k Keyword) string {
	var notes []string
	if k.Needs != "" {
		notes = append(notes, "It needs `"+k.Needs+"`.")
	}
	if k.Selects {
		notes = append(notes, "It selects OpenSSH.")
	}
	if k.Confines {
		notes = append(notes, "Traffic [stays inside SSH](#proxies-and-jump-hosts).")
	}
	return strings.TrimSpace(strings.Join(append(notes, k.Note), " "))
}
