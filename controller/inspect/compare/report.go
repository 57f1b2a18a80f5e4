package compare

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"volant/internal/plural"
	"volant/internal/py/value"
)

// The verdicts.
const (
	VerdictSame       = "same"
	VerdictIncomplete = "incomplete" // nothing differs, but a task that may run was not compared
	VerdictDifferent  = "different"
	VerdictError      = "error"
)

// Report is the outcome of a comparison. Its exported fields have no values of the playbook or the hosts.
type Report struct {
	Verdict      string `json:"verdict"`
	AnsibleCore  string `json:"ansible_core"`
	CoreBehavior string `json:"core_behavior"`
	Hosts        int    `json:"hosts"`
	OmittedHosts int    `json:"omitted_hosts"`
	// UnconvergedHosts counts the hosts on which a task would change something.
	UnconvergedHosts int `json:"unconverged_hosts"`
	// Results counts each task once for each host. Compared of them are not in NotCompared.
	Results  int `json:"results"`
	Compared int `json:"compared"`
	// Skipped of the compared results are skipped by their conditions under both engines.
	Skipped     int          `json:"skipped"`
	Differences []Difference `json:"differences"`
	NotCompared []Gap        `json:"not_compared"`
	Tasks       TaskCounts   `json:"tasks"`
	// NotReached are the tasks that neither run reached on some or all of their hosts.
	NotReached []Unreached `json:"not_reached"`
	// LeftOut are the tasks that tags or --start-at-task exclude.
	LeftOut []Unreached `json:"left_out"`
	// Accepted are the differences that the project accepts. They are not in Differences.
	Accepted []Accepted `json:"accepted"`
	// Sources is nil without a lock.
	Sources *Sources `json:"sources"`
	// Notes name what may cause differences that have no known cause.
	Notes       []string `json:"notes"`
	Warnings    []string `json:"warnings"`
	Interrupted bool     `json:"interrupted"`
	// Plugins ran although check mode does not restrain them.
	Plugins []string `json:"plugins"`
	Errors  []string `json:"errors"`

	mask func(string) string
	// hostsWithoutResults counts the hosts of the plays on which no task ran.
	hostsWithoutResults int
}

// Location is a task on a host.
type Location struct {
	Host string `json:"host"`
	Task string `json:"task"`
	File string `json:"file"`
	Line int    `json:"line"` // 0 in a JSON file

	column int // tells the tasks of a line apart
}

// Difference is a task that does not do the same on a host.
type Difference struct {
	Location
	Kind       string  `json:"kind"` // of the first field
	Fields     []Field `json:"fields"`
	MoreFields int     `json:"more_fields,omitempty"`
	Cause      string  `json:"cause,omitempty"`

	message      string // of the engine under which the task failed
	signature    []acceptedField
	portableFile string // File as an entry names it
}

// Field is a value that differs. Ansible and Volant are statuses, or describe the types.
type Field struct {
	Name    string `json:"name"`
	Item    int    `json:"item,omitempty"` // of the loop, from 1
	Ansible string `json:"ansible"`
	Volant  string `json:"volant"`

	path   string // Name with the keys inside the value
	values []any  // of ansible-playbook and Volant; nil if the task hides them
}

// Gap is a result that was not compared in full.
type Gap struct {
	Location
	Reason string `json:"reason"`
	// Stage says where the task fails under both engines.
	Stage string `json:"stage,omitempty"`

	cause    gapReason // what Reason describes
	skipped  bool      // by both check runs; it is set only with reasonMayStop
	messages []string  // of those failures, under ansible-playbook and Volant; nil if the task hides them
}

// WriteJSON writes the report for programs.
func (r *Report) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(r)
}

// Limits of the reports for people.
const (
	shownDifferences = 10
	shownFields      = 5
	shownGaps        = 3
	shownBytes       = 160
)

// page writes a report for people.
type page struct {
	*Report
	strings.Builder
	markdown, all bool
}

// WriteText writes the report for a terminal, with the values that differ. all lifts the limits.
func (r *Report) WriteText(w io.Writer, all bool) error {
	return (&page{Report: r, all: all}).write(w)
}

// WriteMarkdown writes the report for a pull request.
func (r *Report) WriteMarkdown(w io.Writer, all bool) error {
	return (&page{Report: r, markdown: true, all: all}).write(w)
}

func (p *page) write(w io.Writer) error {
	if p.markdown && p.UnconvergedHosts > 0 { // a terminal has shown it before the other runs
		p.heading(UnconvergedNotice(p.UnconvergedHosts))
	}
	groups := groupByTask(p.Differences, func(d Difference) (Location, string) {
		return d.Location, d.Kind + d.Fields[0].Ansible + d.Fields[0].Volant
	})
	causes := map[string]bool{"": true}
	for _, g := range limited(p, groups, shownDifferences) {
		p.heading("Different " + g.first.Kind + " at " + p.task(g.first.Location, len(g.hosts)))
		p.fields(g.first)
		if !causes[g.first.Cause] {
			causes[g.first.Cause] = true
			p.item(0, g.first.Cause)
		}
	}
	if more := len(groups) - shownDifferences; more > 0 && !p.all {
		p.heading(fmt.Sprintf("%s more. Use -v to list all.", plural.Count(more, "difference")))
	}
	p.lines("Possible causes", p.Notes)
	p.entries()
	p.accepted()
	p.lines("Warnings", p.Warnings)
	p.sources()
	p.gaps()
	p.unreached("Not compared", slices.DeleteFunc(slices.Clone(p.NotReached), func(e Unreached) bool { return e.Certain }))
	p.unreached("Skipped", slices.DeleteFunc(slices.Clone(p.NotReached), func(e Unreached) bool { return !e.Certain }))
	p.unreached("Left out", p.LeftOut)
	if len(p.Plugins) > 0 {
		p.heading("Plugins that ran, and that check mode does not restrain")
		p.item(0, p.literal(strings.Join(p.Plugins, ", ")))
	}
	if len(p.Errors) > 0 {
		p.heading("Errors")
		for _, e := range limited(p, slices.Compact(slices.Sorted(slices.Values(p.Errors))), shownDifferences) {
			p.item(0, p.literal(e))
		}
	}
	if p.OmittedHosts > 0 {
		p.heading(fmt.Sprintf("Not compared: %s with the same groups as another one. Use --limit all to compare every host.",
			plural.Count(p.OmittedHosts, "host")))
	}
	p.heading(p.summary())
	_, err := io.WriteString(w, strings.TrimLeft(p.String(), "\n"))
	return err
}

// lines writes a section of the report's own sentences.
func (p *page) lines(title string, lines []string) {
	if len(lines) > 0 {
		p.heading(title)
	}
	for _, line := range lines {
		p.item(0, line)
	}
}

func (p *page) fields(d Difference) {
	for _, f := range limited(p, d.Fields, shownFields) {
		if !p.markdown && f.Name != KindStatus && f.Name != KindFlow && f.Name != KindSource {
			f.Name = cmp.Or(f.path, f.Name)
			f.Ansible, f.Volant = p.values(f)
		}
		name := p.literal(f.Name)
		if f.Item > 0 {
			name = fmt.Sprintf("item %d: %s", f.Item, name)
		}
		depth := 0
		if f.Name != d.Kind || len(d.Fields) > 1 || f.Item > 0 {
			p.item(0, name)
			depth = 1
		}
		p.item(depth, "ansible-core: "+f.Ansible)
		p.item(depth, "Volant:       "+f.Volant)
	}
	if more := len(d.Fields) - len(limited(p, d.Fields, shownFields)) + d.MoreFields; more > 0 {
		p.item(0, "and "+plural.Count(more, "other field"))
	}
	if d.message != "" && !p.markdown {
		p.item(0, "error: "+p.literal(excerpt(p.mask(d.message), 0, 3*shownBytes)))
	}
}

// values returns both values from shortly before their first difference. If one has a secret, the
// other one probably has a variant of it, so neither is shown.
func (p *page) values(f Field) (ansible, volant string) {
	if f.values == nil {
		return f.Ansible + " (hidden)", f.Volant + " (hidden)"
	}
	shown := []string{f.Ansible, f.Volant}
	for i, v := range f.values {
		if v == (absent{}) {
			continue
		}
		shown[i] = value.Repr(v)
		for _, s := range []string{f.Name + ": " + value.Str(v), shown[i]} {
			if p.mask(s) != s {
				return f.Ansible + " (hidden)", f.Volant + " (hidden)"
			}
		}
	}
	common := 0
	for common < min(len(shown[0]), len(shown[1])) && shown[0][common] == shown[1][common] {
		common++
	}
	start := max(0, common-shownBytes/2)
	return p.literal(excerpt(shown[0], start, shownBytes)), p.literal(excerpt(shown[1], start, shownBytes))
}

// excerpt returns at most n bytes of s from start, with dots for what is left out.
func excerpt(s string, start, n int) string {
	end := min(len(s), start+n)
	part := strings.ToValidUTF8(s[start:end], "")
	if start > 0 {
		part = "..." + part
	}
	if end < len(s) {
		part += "..."
	}
	return part
}

func (p *page) gaps() {
	byReason := map[string][]Gap{}
	var reasons []string
	for _, g := range p.NotCompared {
		if byReason[g.Reason] == nil {
			reasons = append(reasons, g.Reason)
		}
		byReason[g.Reason] = append(byReason[g.Reason], g)
	}
	for _, reason := range reasons {
		groups := groupByTask(byReason[reason], func(g Gap) (Location, string) { return g.Location, "" })
		p.heading(fmt.Sprintf("Not compared (%d): %s", len(groups), reason))
		for _, g := range limited(p, groups, shownGaps) {
			p.item(0, p.task(g.first.Location, len(g.hosts)))
			if messages := g.first.messages; messages != nil && p.all && !p.markdown {
				p.item(1, "ansible-core: "+p.literal(excerpt(p.mask(messages[0]), 0, 3*shownBytes)))
				p.item(1, "Volant:       "+p.literal(excerpt(p.mask(messages[1]), 0, 3*shownBytes)))
			}
		}
		if more := len(groups) - shownGaps; more > 0 && !p.all {
			p.item(0, "and "+plural.Count(more, "other task"))
		}
	}
}

// group is the entries of one task.
type group[T any] struct {
	first T
	hosts map[string]bool
}

func groupByTask[T any](entries []T, of func(T) (Location, string)) []*group[T] {
	var groups []*group[T]
	index := map[string]*group[T]{}
	for _, e := range entries {
		at, kind := of(e)
		k := pathOf(at.File, at.Line, at.column) + " " + kind
		if index[k] == nil {
			index[k] = &group[T]{first: e, hosts: map[string]bool{}}
			groups = append(groups, index[k])
		}
		index[k].hosts[at.Host] = true
	}
	return groups
}

func limited[T any](p *page, entries []T, n int) []T {
	if p.all {
		return entries
	}
	return entries[:min(n, len(entries))]
}

// task describes a task on a number of hosts, of which at has the first.
func (p *page) task(at Location, hosts int) string {
	position := at.File
	if at.Line > 0 {
		position = fmt.Sprint(at.File, ":", at.Line)
	}
	s := fmt.Sprintf("%s [%s]", p.literal(position), p.literal(at.Task))
	if at.Host != "" {
		s += " on " + p.literal(at.Host)
	}
	if hosts > 1 {
		s += " and " + plural.Count(hosts-1, "other host")
	}
	return s
}

func (p *page) heading(s string) {
	if p.markdown {
		s = "**" + s + "**\n"
	}
	p.WriteString("\n" + s + "\n")
}

func (p *page) item(depth int, s string) {
	marker := "  "
	if p.markdown {
		marker = "- "
	}
	p.WriteString(strings.Repeat("  ", depth) + marker + s + "\n")
}

// literal keeps text of users and hosts from being read as control sequences or markup.
func (p *page) literal(s string) string {
	if !utf8.ValidString(s) || strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) {
		s = strconv.Quote(s)
	}
	if p.markdown {
		return "`" + strings.ReplaceAll(s, "`", "'") + "`"
	}
	return s
}
