package doctor

import (
	"fmt"
	"io"
	"strings"

	"volant/controller/report/record"
	"volant/internal/plural"
	"volant/internal/shorten"
)

// Bounds of the text, whatever the number of hosts.
const (
	maxKinds = 20 // groups of examined hosts; there are few others
	maxNames = 5  // hosts of a group
	maxLine  = 700
)

// WriteText writes groups, in the order of Report.Groups, for people.
func WriteText(w io.Writer, groups []*Group) {
	var omitted []*Group
	for i, g := range groups {
		if g.State == Examined && i >= maxKinds {
			omitted = append(omitted, g)
			continue
		}
		writeGroup(w, g)
		fmt.Fprintln(w)
	}
	if len(omitted) > 0 {
		fmt.Fprintf(w, "Not shown: %s with %s. Use --json, or a narrower pattern.\n", plural.Count(len(omitted), "smaller group"), plural.Count(countHosts(omitted), "host"))
	}
	writeSummary(w, groups)
}

func writeGroup(w io.Writer, g *Group) {
	names := strings.Join(g.Hosts[:min(len(g.Hosts), maxNames)], ", ")
	if more := len(g.Hosts) - maxNames; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	kind := g.Kind
	if g.State != Examined {
		kind = string(g.State) + ": " + kind
	}
	writeLine(w, "%s: %s", plural.Count(len(g.Hosts), "host"), names)
	writeLine(w, "  %s", kind)
	if g.Error != "" {
		writeLine(w, "  %s: %s", g.Example, g.Error)
	}
	for _, f := range g.Findings {
		writeLine(w, "  %-8s %-12s %s", f.Feature, f.Status, f.Summary)
		if f.Detail != "" {
			writeLine(w, "%24s%s: %s", "", g.Example, f.Detail)
		}
		if f.Remedy != "" {
			writeLine(w, "%24sRemedy: %s", "", f.Remedy)
		}
	}
}

// writeLine writes one line, whatever a host has put into args.
func writeLine(w io.Writer, format string, args ...any) {
	line := record.Cell(fmt.Sprintf(format, args...))
	fmt.Fprintln(w, shorten.Text(line, maxLine, "..."))
}

func writeSummary(w io.Writer, groups []*Group) {
	const attention = "with unavailable or unknown features"
	counts := map[string]int{}
	for _, g := range groups {
		label := string(g.State)
		if g.State == Examined {
			label = "ready"
			if g.NeedsAttention() {
				label = attention
			}
		}
		counts[label] += len(g.Hosts)
	}
	var parts []string
	for _, label := range []string{"ready", attention, string(Skipped), string(Unreachable)} {
		if counts[label] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[label], label))
		}
	}
	fmt.Fprintf(w, "%s: %s.\n", plural.Count(countHosts(groups), "host"), strings.Join(parts, ", "))
}

func countHosts(groups []*Group) (n int) {
	for _, g := range groups {
		n += len(g.Hosts)
	}
	return n
}
