package plan

import (
	"fmt"
	"io"
	"strings"

	"volant/controller/report/record"
	"volant/internal/lazyregexp"
	"volant/internal/plural"
)

// Sizes in bytes. GitHub allows 65,536 in a comment; the rest is for titles, notes and the caller's own text.
const (
	markdownSize = 60_000
	sectionSize  = 12_000 // for the failures
	blockSize    = 8_000  // for the line of a resource, and for its details
	spanSize     = 400
	groupSize    = 100 // for the markup around a group
	markerSize   = 50  // for the line that stands for omitted details
)

// Markdown writes the report as a pull request comment, and says what it leaves out to fit. Text
// from playbooks and hosts appears only as code, where neither HTML nor mentions have an effect.
func Markdown(w io.Writer, r *Report) error {
	l := r.layout()
	text := "### Plan"
	if len(r.Playbooks) > 0 {
		text += " of " + span(strings.Join(r.Playbooks, ", "))
	}
	if r.Commit != "" {
		text += " at " + span(fmt.Sprintf("%.12s", r.Commit))
	}
	if r.Dirty {
		text += " with uncommitted changes"
	}
	text += "\n\n**" + l.summary.String() + "**\n\n"
	text += l.section("#### "+titleFailures+"\n\n"+noteFailures+"\n\n", l.failures, sectionSize)
	waves := r.wavesMarkdown()
	text += waves
	title := ""
	if len(l.failures) > 0 || waves != "" {
		title = "#### Changes\n\n"
	}
	text += l.section(title, l.changes, markdownSize-len(text))
	if len(l.reads) > 0 {
		text += "<details><summary>" + titleReads + "</summary>\n\n" + l.section("", l.reads, markdownSize-len(text)) + "</details>\n\n"
	}
	_, err := io.WriteString(w, strings.TrimSuffix(text, "\n"))
	return err
}

// indentedSign matches the start of a line of a diff. Its sign must come first to get a color.
var indentedSign = lazyregexp.New(`(?m)^( +)([-+])`)

// section returns the resources that fit in size. The lines of all resources have priority over any details.
func (l *layout) section(title string, groups []*hostGroup, size int) string {
	if len(groups) == 0 {
		return ""
	}
	lines, total, shown := make([][]string, len(groups)), 0, 0
	for i, g := range groups {
		overhead := groupSize + len(span(hostList(g.hosts)))
		for _, r := range g.resources {
			total++
			if shown < total-1 {
				continue
			}
			line := fenced(l.line(r, unpainted))
			if need := overhead + len(line) + min(1, len(r.Details))*markerSize; need <= size {
				lines[i], shown, size, overhead = append(lines[i], line), shown+1, size-need, 0
			}
		}
	}
	var b strings.Builder
	b.WriteString(title)
	bare := 0
	for i, g := range groups {
		if len(lines[i]) == 0 {
			break
		}
		var block strings.Builder
		for j, line := range lines[i] {
			details := fenced(indentedSign.ReplaceAllString(l.details(g.resources[j], "", unpainted), "$2$1"))
			if len(details) > size+markerSize {
				details = fmt.Sprintf("%*s[%s left out]\n", l.kindWidth+6, "", plural.Count(len(g.resources[j].Details), "line"))
				bare++
			}
			size -= max(0, len(details)-markerSize)
			block.WriteString(line + details)
		}
		fence := "```"
		for strings.Contains(block.String(), fence) {
			fence += "`"
		}
		fmt.Fprintf(&b, "**%s**\n\n%sdiff\n%s%s\n\n", span(hostList(g.hosts)), fence, block.String(), fence)
	}
	if shown < total || bare > 0 {
		fmt.Fprintf(&b, "_Left out to fit a comment: %d of %d entries, and the details of %d more. The text and JSON formats have them._\n\n", total-shown, total, bare)
	}
	return b.String()
}

// fenced prepares lines for a code block. Parsers limit the length of a fence, so a longer run of
// backticks must not remain.
func fenced(lines string) string {
	if lines == "" {
		return ""
	}
	lines = strings.ReplaceAll(lines, strings.Repeat("`", 32), "[32 backticks]")
	return shortened(strings.TrimSuffix(lines, "\n"), blockSize) + "\n"
}

// span returns text as inline code.
func span(text string) string {
	return "`" + strings.ReplaceAll(shortened(record.Cell(text), spanSize), "`", "'") + "`"
}
