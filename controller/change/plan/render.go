package plan

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/controller/report/record"
	"volant/internal/plural"
	"volant/internal/shorten"
)

// actionFail is the action of the line that shows a Failure.
const actionFail Action = "fail"

// The titles of the sections after the changes.
const (
	titleReads    = "Declared to change nothing"
	titleFailures = "Could not be planned"
	noteFailures  = "Apply changes nothing on these hosts."
)

// The columns of a resource's line.
const (
	minKindWidth = len("package")
	maxKindWidth = len("directory")
	pathColumn   = 70
)

// Painter colors a text. role names a color of events.Display, or is "" for none.
type Painter func(text, role string) string

func unpainted(text, _ string) string { return text }

var (
	actionRoles = map[Action]string{
		ActionAdd: "diff_add", ActionChange: "changed", ActionRemove: "diff_remove", ActionRun: "warn", ActionRestart: "changed",
		ActionMaybe: "skip", ActionRead: "debug", actionFail: "error",
	}
	detailRoles = map[string]string{"+": "diff_add", "-": "diff_remove"}
)

// Text writes the report for a terminal without colors.
func Text(w io.Writer, r *Report) error { return Painter(unpainted).Text(w, r) }

// Text writes the report for a terminal. The summary is the last line.
func (paint Painter) Text(w io.Writer, r *Report) error {
	l := r.layout()
	if !r.Unfolded {
		l.foldReads()
	}

	var b strings.Builder
	section := func(title string, groups []*hostGroup) {
		if len(groups) > 0 {
			b.WriteString(title)
		}
		for _, g := range groups {
			b.WriteString(hostList(g.hosts) + "\n")
			for _, resource := range g.resources {
				b.WriteString("  " + l.line(resource, paint) + l.details(resource, "  ", paint))
			}
			b.WriteString("\n")
		}
	}
	section("", l.changes)
	section(titleReads+":\n", l.reads)
	section(paint(titleFailures+". "+noteFailures, "error")+"\n", l.failures)
	b.WriteString(r.wavesText())
	b.WriteString(l.summary.String() + "\n")
	_, err := io.WriteString(w, b.String())
	return err
}

// layout is a report in the order in which people read it.
type layout struct {
	summary                  Summary
	changes, reads, failures []*hostGroup
	kindWidth                int
}

func (r *Report) layout() *layout {
	shown, folded := r.Fold()
	resources := shown.Resources()
	l := &layout{summary: r.summarize(slices.Concat(resources, folded.Resources())), kindWidth: minKindWidth}
	if len(folded.Entries) > 0 {
		resources = append(resources, folded.asOneResource())
	}
	var changes, reads, failures []*TaskResource
	for i := range resources {
		resource := &resources[i]
		if width := len(resource.Kind); width <= maxKindWidth {
			l.kindWidth = max(l.kindWidth, width)
		}
		if resource.Action == ActionRead {
			reads = append(reads, resource)
		} else {
			changes = append(changes, resource)
		}
	}
	for _, f := range r.Failures {
		name := record.Cell(cmp.Or(f.Task.Name, f.Task.Module))
		if f.Unreachable {
			name = "Unreachable"
		}
		failures = append(failures, &TaskResource{Resource: Resource{Action: actionFail, Kind: "error", Name: name, Details: textLines(f.Message)}, Task: f.Task, Hosts: f.Hosts})
	}
	l.changes, l.reads, l.failures = byHosts(changes), byHosts(reads), byHosts(failures)
	return l
}

// foldReads omits the scripts of tasks that change nothing if, together, they push the changes
// off the screen. The name of each resource has the first line of its script.
func (l *layout) foldReads() {
	const maxLines = 20
	var reads []*TaskResource
	total := 0
	for _, g := range l.reads {
		for _, r := range g.resources {
			reads = append(reads, r)
			total += scriptLength(r.Details)
		}
	}
	if total <= maxLines {
		return
	}

	for _, r := range reads {
		if n := scriptLength(r.Details); n > 0 {
			r.Details = r.Details[n:]
			r.Notes = append(r.Notes, plural.Count(n, "line")+"; -v shows them")
		}
	}
}

// scriptLength counts the lines of the script with which the details of a resource start.
func scriptLength(details []string) (n int) {
	for n < len(details) && strings.HasPrefix(details[n], "|") {
		n++
	}
	return n
}

// line returns the line of a resource.
func (l *layout) line(r *TaskResource, paint Painter) string {
	head, rest := fmt.Sprintf("%s %-*s", r.Action.Sign(), l.kindWidth, r.Kind), "  "+r.Name
	if r.Attributes != "" {
		rest += "  " + r.Attributes
	}
	if len(r.Notes) > 0 {
		rest += "  (" + strings.Join(r.Notes, ") (") + ")"
	}
	if r.Task.Path != "" {
		gap := max(2, pathColumn-utf8.RuneCountInString("  "+head+rest))
		rest += strings.Repeat(" ", gap) + paint(record.Cell(r.Task.Path), "debug")
	}
	return paint(head, actionRoles[r.Action]) + rest + "\n"
}

// details returns the lines below a resource. Their indentation keeps them from being taken for resources.
func (l *layout) details(r *TaskResource, margin string, paint Painter) string {
	var b strings.Builder
	margin += strings.Repeat(" ", l.kindWidth+6)
	for _, line := range r.Details {
		b.WriteString(margin + paint(line, detailRoles[line[:min(1, len(line))]]) + "\n")
	}
	return b.String()
}

// hostGroup has resources of the same hosts.
type hostGroup struct {
	hosts     []string
	resources []*TaskResource
}

// byHosts groups resources by their hosts. A set of hosts gets a further group where that is needed
// to keep the resources of each host in the order of its tasks.
func byHosts(resources []*TaskResource) (groups []*hostGroup) {
	latest := map[string]*hostGroup{}
	for _, r := range resources {
		var g *hostGroup
		if len(r.Hosts) > 0 {
			g = latest[r.Hosts[0]]
		}
		if g == nil || len(g.hosts) != len(r.Hosts) || slices.ContainsFunc(r.Hosts, func(host string) bool { return latest[host] != g }) {
			g = &hostGroup{hosts: r.Hosts}
			groups = append(groups, g)
			for _, host := range r.Hosts {
				latest[host] = g
			}
		}
		g.resources = append(g.resources, r)
	}
	return groups
}

// Grouped divides resources into groups with the same hosts, as Text does.
func Grouped(resources []*TaskResource) (groups [][]*TaskResource) {
	for _, g := range byHosts(resources) {
		groups = append(groups, g.resources)
	}
	return groups
}

// hostList names the first hosts and counts all.
func hostList(hosts []string) string {
	const shown = 10
	text := strings.Join(hosts[:min(shown, len(hosts))], ", ")
	if len(hosts) > shown {
		text += fmt.Sprintf(" and %d more", len(hosts)-shown)
	}
	return record.Cell(text + " (" + plural.Count(len(hosts), "host") + ")")
}

// Of returns the entries of a class.
func (r *Report) Of(class Class) []Entry {
	return slices.DeleteFunc(slices.Clone(r.Entries), func(e Entry) bool { return e.Class != class })
}

// shortened cuts text after a number of bytes, and says so.
func shortened(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return shorten.Text(text, most, fmt.Sprintf("... [%d more bytes]", len(text)-most))
}
