package plan

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"volant/controller/record"
)

// JSONVersion is raised when a field of the output of JSON is removed or changes its meaning.
const JSONVersion = 1

// Summary has the totals of a report.
type Summary struct {
	Hosts int `json:"hosts"`
	// Each host is in one of these: failed before changed, changed before uncertain.
	FailedHosts    int `json:"failed_hosts"`
	ChangedHosts   int `json:"changed_hosts"`
	UncertainHosts int `json:"uncertain_hosts"` // only tasks that check mode cannot evaluate may change them
	UnchangedHosts int `json:"unchanged_hosts"`
	// The numbers of entries of each class.
	Changes     int `json:"changes"`
	Unevaluated int `json:"not_evaluated"`
	AtApply     int `json:"known_at_apply"`
}

// Summary counts the hosts and entries.
func (r *Report) Summary() Summary {
	s := Summary{Hosts: len(r.Hosts)}
	entries := map[Class]*int{ClassChange: &s.Changes, ClassUnevaluated: &s.Unevaluated, ClassAtApply: &s.AtApply}
	counter := map[string]*int{}
	for _, e := range r.Entries {
		if n := entries[e.Class]; n != nil {
			*n++
		}
		for _, host := range e.Hosts {
			if e.Class == ClassChange {
				counter[host] = &s.ChangedHosts
			} else if !e.ReadsOnly && counter[host] == nil {
				counter[host] = &s.UncertainHosts
			}
		}
	}
	for _, f := range r.Failures {
		for _, host := range f.Hosts {
			counter[host] = &s.FailedHosts
		}
	}
	for _, n := range counter {
		*n++
	}
	s.UnchangedHosts = max(0, s.Hosts-len(counter))
	return s
}

// String returns the summary as sentences.
func (s Summary) String() string {
	text := "No changes."
	if s.Changes+s.UncertainHosts+s.FailedHosts > 0 {
		text = fmt.Sprintf("Plan: %s.", counted(s.Changes, "change"))
	}
	text += fmt.Sprintf(" %s: %d to change", counted(s.Hosts, "host"), s.ChangedHosts)
	if s.UncertainHosts > 0 {
		text += fmt.Sprintf(", %d may change", s.UncertainHosts)
	}
	if text += fmt.Sprintf(", %d unchanged", s.UnchangedHosts); s.FailedHosts > 0 {
		text += fmt.Sprintf(", %d could not be planned", s.FailedHosts)
	}
	return text + "."
}

// Document is the output of JSON.
type Document struct {
	FormatVersion int     `json:"format_version"`
	Summary       Summary `json:"summary"`
	Report
}

// Document returns the report with its version and summary.
func (r *Report) Document() Document {
	d := Document{JSONVersion, r.Summary(), *r}
	d.Playbooks, d.Hosts, d.Entries = append([]string{}, r.Playbooks...), append([]string{}, r.Hosts...), append([]Entry{}, r.Entries...)
	return d
}

// JSON writes the whole report for programs.
func JSON(w io.Writer, r *Report) error {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(r.Document()); err != nil {
		return err
	}
	_, err := io.WriteString(w, record.PrintableJSON(b.String()))
	return err
}

// The titles of the sections after the summary.
const (
	titleUnevaluated = "Not evaluated in check mode"
	titleAtApply     = "Known only at apply"
	titleFailures    = "Could not be planned"

	noteUnevaluated = "Apply allows these tasks only with these arguments."
	noteAtApply     = "These tasks depend on earlier changes. Apply allows them by task and module."
)

// Text writes the report for a terminal.
func Text(w io.Writer, r *Report) error {
	var b strings.Builder
	entry := func(sign string, e Entry) {
		fmt.Fprintf(&b, "%s %s\n    on %s\n", sign, e.title(), hostList(e.Hosts))
		b.WriteString(indented(e.details()) + "\n")
	}
	for _, e := range r.Of(ClassChange) {
		entry("~", e)
	}
	b.WriteString(r.Summary().String() + "\n")
	if list := r.Of(ClassUnevaluated); len(list) > 0 {
		fmt.Fprintf(&b, "\n%s (%d). %s\n\n", titleUnevaluated, len(list), noteUnevaluated)
		for _, e := range list {
			entry("?", e)
		}
	}
	if list := r.Of(ClassAtApply); len(list) > 0 {
		fmt.Fprintf(&b, "\n%s (%d). %s\n\n", titleAtApply, len(list), noteAtApply)
		for _, g := range byHosts(list) {
			fmt.Fprintf(&b, "  on %s\n%s\n", hostList(g.hosts), indented(strings.Join(g.lines, "\n")))
		}
	}
	if len(r.Failures) > 0 {
		fmt.Fprintf(&b, "\n%s. Apply changes nothing on these hosts.\n\n", titleFailures)
		for _, f := range r.Failures {
			fmt.Fprintf(&b, "! %s\n    on %s\n%s\n", f.title(), hostList(f.Hosts), indented(f.Message))
		}
	}
	_, err := io.WriteString(w, strings.TrimRight(strings.ReplaceAll(b.String(), "\n\n\n", "\n\n"), "\n")+"\n")
	return err
}

// Of returns the entries of a class.
func (r *Report) Of(class Class) []Entry {
	return slices.DeleteFunc(slices.Clone(r.Entries), func(e Entry) bool { return e.Class != class })
}

// title describes a task on one line.
func (t Task) title() string {
	facts := []string{t.Module, t.Path}
	if t.Handler {
		facts = append(facts, "handler")
	}
	text := cmp.Or(t.Name, t.Module)
	if facts = slices.DeleteFunc(facts, func(s string) bool { return s == "" || s == text }); len(facts) > 0 {
		text += " (" + strings.Join(facts, ", ") + ")"
	}
	return record.Cell(text)
}

func (e Entry) title() string {
	text := e.Task.title()
	if e.Item != "" {
		text += " item=" + shortened(e.Item, 200)
	}
	if e.Delegate != "" {
		text += " delegated to " + e.Delegate
	}
	if e.ReadsOnly {
		text += " [read-only]"
	}
	return record.Cell(text)
}

func (f Failure) title() string {
	if f.Unreachable {
		return "Unreachable"
	}
	return cmp.Or(f.Task.title(), "Failed")
}

// details returns the lines below the title of an entry.
func (e Entry) details() string {
	var lines []string
	if e.Args != "" {
		lines = append(lines, "arguments: "+record.Cell(e.Args))
	}
	if e.Reason != "" {
		lines = append(lines, "note: "+record.Cell(e.Reason))
	}
	if e.Diff != "" {
		lines = append(lines, strings.TrimRight(e.Diff, "\n"))
	}
	return strings.Join(lines, "\n")
}

// hostGroup has a line for each task that the same hosts have.
type hostGroup struct{ hosts, lines []string }

func byHosts(entries []Entry) (groups []*hostGroup) {
	type line struct{ hosts, task, text string }
	index, seen := map[string]*hostGroup{}, map[line]bool{}
	for _, e := range entries {
		e.Item = "" // the task is allowed with any item
		l := line{strings.Join(e.Hosts, "\n"), e.Task.ID, e.title()}
		if index[l.hosts] == nil {
			index[l.hosts] = &hostGroup{hosts: e.Hosts}
			groups = append(groups, index[l.hosts])
		}
		if g := index[l.hosts]; !seen[l] {
			seen[l], g.lines = true, append(g.lines, l.text)
		}
	}
	return groups
}

// hostList counts hosts and names the first ones.
func hostList(hosts []string) string {
	const shown = 10
	text := counted(len(hosts), "host") + ": " + strings.Join(hosts[:min(shown, len(hosts))], ", ")
	if len(hosts) > shown {
		text += fmt.Sprintf(" and %d more", len(hosts)-shown)
	}
	return record.Cell(text)
}

// indented returns printable lines that cannot be taken for those of another entry.
func indented(text string) string {
	if text = strings.TrimRight(record.Printable(text), "\n"); text == "" {
		return ""
	}
	return "    " + strings.ReplaceAll(text, "\n", "\n    ") + "\n"
}

// shortened cuts text after a number of bytes, and says so.
func shortened(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return fmt.Sprintf("%s... [%d more bytes]", strings.ToValidUTF8(text[:most], ""), len(text)-most)
}

func counted(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
