package plan

import (
	"fmt"
	"io"
	"strings"

	"volant/controller/record"
)

// Sizes in bytes. GitHub allows 65,536 in a comment; the rest is for titles, notes and the caller's own text.
const (
	markdownSize = 60_000
	sectionSize  = 12_000 // for each section after the summary
	blockSize    = 8_000
	spanSize     = 400
)

// Markdown writes the report as a pull request comment, and says what it leaves out to fit. Text
// from playbooks and hosts appears only as code, where neither HTML nor mentions have an effect.
func Markdown(w io.Writer, r *Report) error {
	var unevaluated, atApply, failures []markdownItem
	for _, e := range r.Of(ClassUnevaluated) {
		unevaluated = append(unevaluated, newItem(e.title(), e.Hosts, "Arguments", "text", e.details()))
	}
	later := r.Of(ClassAtApply)
	for _, g := range byHosts(later) {
		atApply = append(atApply, newItem("", g.hosts, counted(len(g.lines), "task"), "text", strings.Join(g.lines, "\n")))
	}
	for _, f := range r.Failures {
		failures = append(failures, newItem(f.title(), f.Hosts, "Error", "text", f.Message))
	}
	rest := "**" + r.Summary().String() + "**\n\n" +
		section(fmt.Sprintf("#### %s (%d)\n\n%s\n\n", titleUnevaluated, len(unevaluated), noteUnevaluated), unevaluated, sectionSize) +
		section(fmt.Sprintf("#### %s (%d)\n\n%s\n\n", titleAtApply, len(later), noteAtApply), atApply, sectionSize) +
		section("#### "+titleFailures+"\n\nApply changes nothing on these hosts.\n\n", failures, sectionSize)

	var changes []markdownItem
	for _, e := range r.Of(ClassChange) {
		changes = append(changes, newItem(e.title(), e.Hosts, "Details", "diff", e.details()))
	}
	title := "### Plan"
	if len(r.Playbooks) > 0 {
		title += " of " + span(strings.Join(r.Playbooks, ", "))
	}
	if r.Commit != "" {
		title += " at " + span(fmt.Sprintf("%.12s", r.Commit))
	}
	_, err := io.WriteString(w, strings.TrimSuffix(title+"\n\n"+section("", changes, markdownSize-len(rest))+rest, "\n"))
	return err
}

// markdownItem is a line that is always visible, and a folded block.
type markdownItem struct{ line, folded string }

func newItem(title string, hosts []string, label, language, text string) markdownItem {
	item := markdownItem{line: "On " + span(hostList(hosts)) + "\n\n"}
	if title != "" {
		item.line = "**" + span(title) + "** on " + span(hostList(hosts)) + "\n\n"
	}
	if text == "" {
		return item
	}
	// Parsers limit the length of a fence, so a longer run of backticks must not remain.
	text = strings.ReplaceAll(record.Printable(text), strings.Repeat("`", 32), "[32 backticks]")
	fence := "```"
	for text = shortened(text, blockSize); strings.Contains(text, fence); {
		fence += "`"
	}
	item.folded = fmt.Sprintf("<details><summary>%s</summary>\n\n%s%s\n%s\n%s\n\n</details>\n\n", label, fence, language, text, fence)
	return item
}

// section returns the items that fit in size. The lines of all items come before any folded block.
func section(heading string, items []markdownItem, size int) string {
	if len(items) == 0 {
		return ""
	}
	shown, bare := 0, 0
	for ; shown < len(items) && len(items[shown].line) <= size; shown++ {
		size -= len(items[shown].line)
	}
	var b strings.Builder
	b.WriteString(heading)
	for _, item := range items[:shown] {
		if b.WriteString(item.line); len(item.folded) > size {
			bare++
			continue
		}
		size -= len(item.folded)
		b.WriteString(item.folded)
	}
	if shown < len(items) || bare > 0 {
		fmt.Fprintf(&b, "_Left out to fit a comment: %d of %d entries, and the details of %d more. The text and JSON formats have them._\n\n", len(items)-shown, len(items), bare)
	}
	return b.String()
}

// span returns text as inline code.
func span(text string) string {
	return "`" + strings.ReplaceAll(shortened(record.Cell(text), spanSize), "`", "'") + "`"
}
