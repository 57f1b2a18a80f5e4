package plan

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"volant/controller/report/record"
	"volant/internal/lazyregexp"
)

// parsedDiff is Entry.Diff without its headers.
type parsedDiff struct {
	lines    []string // changed lines with one line of context, and messages of the module
	content  bool     // lines has the changes of a text
	changes  []attributeChange
	path     string // the file that it names, if any
	source   string // the header of the new side of a file that does not exist
	children int    // the files and directories in a directory that is removed
}

// attributeChange is a value that differs between the two sides of a diff of dictionaries.
type attributeChange struct{ name, before, after string }

func (c attributeChange) String() string {
	return c.name + " " + cmp.Or(c.before, "none") + " -> " + cmp.Or(c.after, "none")
}

// take removes and returns the change of an attribute. Its name is "" if there is none.
func (d *parsedDiff) take(name string) (c attributeChange) {
	if i := slices.IndexFunc(d.changes, func(c attributeChange) bool { return c.name == name }); i >= 0 {
		c = d.changes[i]
		d.changes = slices.Delete(d.changes, i, i+1)
	}
	return c
}

var (
	diffHeader    = lazyregexp.New(`(?m)--- before(?:: (.*))?\n\+\+\+ after(?:: (.*))?\n@@ -`)
	hunkHeader    = lazyregexp.New(`^@@ -\d+(?:,(\d+))? \+\d+(?:,(\d+))? @@$`)
	attributeLine = lazyregexp.New(`^[-+ ]    "(\w+)": ([^{\[].*?),?$`)
	// childLine matches the lines with which the file module lists the content of a directory.
	childLine = lazyregexp.New(`^-( {12}".*| {4}"path_content": \{| {8}"(directories|files)": \[(\],?)?| {8}\],?| {4}\},?)$`)
)

// parseDiff reads the text of events.DiffText. What it does not recognize stays as it is.
func parseDiff(text string) (d parsedDiff) {
	text = record.Printable(text)
	before, after, done, headed := "", "", 0, false
	for _, m := range diffHeader.Regexp().FindAllStringSubmatchIndex(text, -1) {
		if m[0] > 0 && text[m[0]-1] != '\n' {
			continue
		}
		d.addSection(before, after, text[done:m[0]], headed)
		before, after = text[max(0, m[2]):max(0, m[3])], text[max(0, m[4]):max(0, m[5])]
		done, headed = m[1]-len("@@ -"), true
	}
	d.addSection(before, after, text[done:], headed)
	return d
}

// addSection reads the lines between two headers.
func (d *parsedDiff) addSection(before, after, body string, headed bool) {
	lines := slices.DeleteFunc(strings.Split(body, "\n"), func(line string) bool { return line == "" })
	if !headed {
		d.lines = append(d.lines, lines...)
		return
	}
	path, ofAttributes := strings.CutSuffix(cmp.Or(before, after), " (file attributes)")
	isSource := before == "" && strings.Contains(after, "/files/") // the new side of a copy is named after its source
	if strings.HasPrefix(path, "/") && !isSource {
		d.path = cmp.Or(d.path, strings.TrimSuffix(path, " (content)"))
	}
	if (ofAttributes || before+after == "") && d.addAttributes(lines) {
		return
	}
	if before == "" && strings.HasPrefix(body, "@@ -0,0 ") {
		d.source = after
	}
	for len(lines) > 0 {
		end := 1
		for end < len(lines) && !strings.HasPrefix(lines[end], "@@ -") {
			end++
		}
		if d.content {
			d.lines = append(d.lines, " ...")
		}
		d.lines, d.content, lines = append(d.lines, trimHunk(lines[:end])...), true, lines[end:]
	}
}

// addAttributes reads a diff of two flat dictionaries. It reports whether the lines are one.
func (d *parsedDiff) addAttributes(lines []string) bool {
	var changes []attributeChange
	places, path, children := map[string]int{}, "", 0
	for _, line := range lines {
		m := attributeLine.Regexp().FindStringSubmatch(line)
		switch {
		case m != nil:
		case hunkHeader.MatchString(line), line == " {", line == " }":
			continue
		case childLine.MatchString(line):
			if strings.HasPrefix(line, "-"+strings.Repeat(" ", 12)) {
				children++
			}
			continue
		default:
			return false
		}
		name, text := m[1], m[2]
		_ = json.Unmarshal([]byte(text), &text) // other values stay JSON
		if line[0] == ' ' {
			if name == "path" {
				path = text
			}
			continue
		}
		if _, known := places[name]; !known {
			places[name], changes = len(changes), append(changes, attributeChange{name: name})
		}
		if line[0] == '-' {
			changes[places[name]].before = quote(text)
		} else {
			changes[places[name]].after = quote(text)
		}
	}
	d.changes = append(d.changes, slices.DeleteFunc(changes, func(c attributeChange) bool { return c.before == c.after })...)
	d.path, d.children = cmp.Or(d.path, path), d.children+children
	return true
}

// trimHunk returns the changed lines of a hunk with one line of context. If the hunk does not have
// the lines that its header announces, all lines stay: one that looks like context may hold a change.
func trimHunk(hunk []string) (kept []string) {
	m, lines := hunkHeader.Regexp().FindStringSubmatch(hunk[0]), hunk[1:]
	if m == nil {
		return hunk
	}
	count := map[byte]int{}
	for _, line := range lines {
		count[line[0]]++
	}
	if strconv.Itoa(count[' ']+count['-']) != cmp.Or(m[1], "1") || strconv.Itoa(count[' ']+count['+']) != cmp.Or(m[2], "1") {
		return lines
	}
	changed := func(i int) bool { return i >= 0 && i < len(lines) && lines[i][0] != ' ' }
	gap := false
	for i, line := range lines {
		switch {
		case line[0] == '\\' && m[1] == "0": // a new file ends without a newline
		case changed(i), changed(i-1) && changed(i+1), strings.TrimSpace(line) != "" && (changed(i-1) || changed(i+1)):
			if gap {
				kept = append(kept, " ...")
			}
			kept, gap = append(kept, line), false
		default:
			gap = len(kept) > 0
		}
	}
	return kept
}
