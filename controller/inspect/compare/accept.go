package compare

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/internal/lazyregexp"
	"volant/internal/plural"
)

// Accepted is a difference that an entry of the project's file accepts.
type Accepted struct {
	Difference
	Reason string `json:"reason"`
}

// signatureOf returns what an entry must list to accept the mismatches of a result. The items of a
// loop share their fields.
func (c *comparison) signatureOf(found []mismatch, hidden bool) (fields []acceptedField) {
	type inItem struct {
		field acceptedField
		item  int
	}
	index, counts := map[acceptedField]int{}, map[inItem]int{}
	for _, m := range found {
		f := acceptedField{name: c.Mask(m.publicName()), ansible: describe(m, m.ansible), volant: describe(m, m.volant)}
		if hidden {
			f.name = m.kind
		}
		if _, known := index[f]; !known {
			index[f] = len(fields)
			fields = append(fields, f)
		}
		counts[inItem{f, m.item}] += 1 + m.laterLines
		fields[index[f]].count = max(fields[index[f]].count, counts[inItem{f, m.item}])
	}
	return fields
}

// accepts reports whether the entry covers every field of a difference.
func (e *acceptEntry) accepts(d *Difference) bool {
	sameTask := e.file == d.portableFile && e.task == d.Task
	onHost := e.hosts == nil || slices.Contains(e.hosts, d.Host)
	if !sameTask || !onHost || e.kind != d.Kind || len(d.signature) == 0 {
		return false
	}
	for _, found := range d.signature {
		covers := func(f acceptedField) bool {
			return f.name == found.name && f.ansible == found.ansible && f.volant == found.volant && f.count >= found.count
		}
		if !slices.ContainsFunc(e.fields, covers) {
			return false
		}
	}
	return true
}

// accept moves the differences that the project's file accepts to their own list. An entry applies
// only to the first task that it matches, because tasks can share a name.
func (c *comparison) accept() {
	file := c.Accept
	if file == nil {
		file = &AcceptFile{dir: c.Dir}
	}
	lines := map[int][2]int{} // with the column, of the task that each entry has matched
	others := []Difference{}
	for _, d := range c.Differences {
		d.portableFile = c.portable(file.dir, d.File)
		matched := -1
		for i := range file.entries {
			if line, used := lines[i]; (!used || line == [2]int{d.Line, d.column}) && file.entries[i].accepts(&d) {
				matched = i
				break
			}
		}
		if matched < 0 {
			others = append(others, d)
			continue
		}
		lines[matched] = [2]int{d.Line, d.column}
		c.Accepted = append(c.Accepted, Accepted{d, c.Mask(file.entries[matched].reason)})
	}
	c.Differences = others
	for i, e := range file.entries {
		if _, used := lines[i]; !used && !c.Input.Interrupted {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s:%d: The entry matches no difference.", AcceptFileName, e.line))
		}
	}
	c.excludeDependents()
}

// portable returns a name of a file that is the same on each machine: relative to the project, or
// from the directory of roles or collections on.
func (c *comparison) portable(project, file string) string {
	if !filepath.IsAbs(file) {
		file = filepath.Join(c.Dir, file)
	}
	inEnvironment := c.Environment != "" && strings.HasPrefix(realPath(file), realPath(c.Environment)+"/")
	if relative, err := filepath.Rel(project, file); err == nil && filepath.IsLocal(relative) && !inEnvironment {
		return relative
	}
	for _, dir := range []string{"/ansible_collections/", "/roles/"} {
		if i := strings.LastIndex(file, dir); i >= 0 {
			return file[i+1:]
		}
	}
	if relative, err := filepath.Rel(project, file); err == nil {
		return relative
	}
	return file
}

// excludeDependents lists the results as not compared that read a variable from a task with an
// accepted difference, directly or through other tasks.
func (c *comparison) excludeDependents() {
	if len(c.Accepted) == 0 {
		return
	}
	position := func(at Location) Location {
		return Location{Host: at.Host, File: at.File, Line: at.Line, column: at.column}
	}
	accepted, listed := map[Location][]acceptedField{}, map[Location]bool{}
	for _, a := range c.Accepted {
		at := position(a.Location)
		accepted[at], listed[at] = append(accepted[at], a.signature...), true
	}
	for _, d := range c.Differences {
		listed[position(d.Location)] = true
	}
	for _, gap := range c.NotCompared {
		listed[position(gap.Location)] = true
	}
	differs := map[variable]bool{}
	for _, r := range c.Volant.records {
		at, v := Location{Host: r.host, Task: c.Mask(r.name), File: c.relative(r.file), Line: r.line, column: r.column}, r.view()
		depends := slices.ContainsFunc(v.reads(r.host), func(r read) bool { return differs[r.variable] })
		if fields := accepted[position(at)]; depends || fields != nil {
			for _, name := range affectedVariables(r, v, fields) {
				differs[variable{r.host, name}] = true
			}
		}
		if !depends || listed[position(at)] {
			continue
		}
		c.NotCompared = append(c.NotCompared, reasonAccepted.at(at))
		c.Compared--
		if v.status == "skipped" {
			c.Skipped--
		} else if slices.Contains(implicitActions, r.action) || r.action == "meta" {
			c.implicit--
		}
	}
}

// affectedVariables returns the variables that a task sets. Of gathered facts, which do not depend
// on each other, it has only those among the fields.
func affectedVariables(r *record, v *view, fields []acceptedField) []string {
	names := texts(v.all, "registered")
	if r.action != "setup" && r.action != "gather_facts" {
		return append(names, v.facts...)
	}
	for _, f := range fields {
		if fact, ok := strings.CutPrefix(f.name, KindFacts+"."); ok {
			names = append(names, fact)
		}
	}
	return names
}

// accepted lists the accepted differences.
func (p *page) accepted() {
	groups := groupByTask(p.Accepted, func(a Accepted) (Location, string) { return a.Location, a.Kind + a.Reason })
	if len(groups) == 0 {
		return
	}
	p.heading(fmt.Sprintf("Accepted in %s (%d):", AcceptFileName, len(groups)))
	for _, g := range limited(p, groups, shownDifferences) {
		p.item(0, g.first.Kind+" at "+p.task(g.first.Location, len(g.hosts)))
		p.item(1, p.literal(excerpt(strings.TrimSpace(g.first.Reason), 0, shownBytes)))
	}
	if more := len(groups) - shownDifferences; more > 0 && !p.all {
		p.item(0, "and "+plural.Count(more, "other task"))
	}
}

// entries writes the entries that would accept the differences.
func (p *page) entries() {
	groups := groupByTask(p.Differences, func(d Difference) (Location, string) { return d.Location, entryOf(d) })
	if len(groups) == 0 {
		return
	}
	title := "To accept a known difference, add its entry to " + AcceptFileName + " with a reason"
	if len(groups) > shownGaps && !p.all {
		title += " (-v shows all)"
	}
	p.heading(title + ":")
	var text strings.Builder
	text.WriteString("accepted:\n")
	for _, g := range limited(p, groups, shownGaps) {
		text.WriteString(entryOf(g.first))
	}
	if p.markdown {
		p.WriteString("```yaml\n" + text.String() + "```\n")
		return
	}
	p.WriteString(text.String())
}

// entryOf returns the entry that accepts a difference, in YAML.
func entryOf(d Difference) string {
	var s strings.Builder
	fmt.Fprintf(&s, "  - file: %s\n    task: %s\n    kind: %s\n    fields:\n", scalar(d.portableFile), scalar(d.Task), scalar(d.Kind))
	for _, f := range d.signature[:min(len(d.signature), maxAcceptList)] {
		count := ""
		if f.count > 1 {
			count = fmt.Sprint(", count: ", f.count)
		}
		fmt.Fprintf(&s, "      - {name: %s, ansible: %s, volant: %s%s}\n", scalar(f.name), scalar(f.ansible), scalar(f.volant), count)
	}
	s.WriteString("    reason: \"\"\n")
	return s.String()
}

var (
	plainScalar = lazyregexp.New(`^[A-Za-z]([\w ./-]*\w)?$`)
	// yamlConstant matches the words that YAML does not read as text.
	yamlConstant = lazyregexp.New(`(?i)^(true|false|yes|no|on|off|null)$`)
)

// scalar returns a text as a scalar of YAML on one line, without control characters.
func scalar(s string) string {
	if plainScalar.MatchString(s) && !yamlConstant.MatchString(s) {
		return s
	}
	return strconv.Quote(s)
}
