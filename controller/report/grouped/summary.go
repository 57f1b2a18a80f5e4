package grouped

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/hostrange"
	"volant/internal/thousands"
)

// Bounds that keep the summary on one screen.
const (
	maxGroups  = 3   // different errors, of failed hosts and of unreachable ones
	maxRanges  = 5   // of one line
	maxMessage = 200 // characters
)

// Ending is how a run ended.
type Ending struct {
	Stats       *events.Stats // nil if the run's record has no end
	Duration    time.Duration
	Check       bool   // the run had --check
	Interrupted bool   // by the user
	Error       bool   // an error other than a host's ended the run
	Details     string // the command that shows more, or ""
}

// Summary returns the lines that close a run: the hosts that need attention, and the totals. They
// have the display's colors and no secrets.
func (t *Tally) Summary(d *events.Display, end Ending) string {
	var counts [statusCount]int
	var problems groups
	byHost := t.statuses(end)
	for _, name := range slices.Sorted(maps.Keys(byHost)) {
		s := byHost[name]
		counts[s]++
		if s >= unreachable {
			failure := cmp.Or(t.host(name).failure, t.host(name).missed)
			problems.add(name, result{status: s, task: failure.task, text: failure.text, delegated: failure.delegated})
		} else if s >= notRun {
			problems.add(name, result{status: s})
		}
	}
	var b strings.Builder
	list := mergeRare(problems.sorted())
	for _, g := range list {
		line := fmt.Sprintf("%-*s  %s", wordWidth(list), statuses[g.status].word, hostrange.Brief(g.hosts, maxRanges))
		if g.task != "" {
			line += "  [" + oneLine(g.task) + "]"
		}
		if g.text != "" {
			line += "  " + oneLine(d.Masker.Mask(g.text))
		}
		b.WriteString(d.Paint(record.Cell(d.Masker.Mask(line)), statuses[g.status].color) + "\n")
	}
	b.WriteString(totals(d, counts, end) + "\n")
	return b.String()
}

// statuses returns the one status of each host of the run.
func (t *Tally) statuses(end Ending) map[string]status {
	byHost := map[string]status{}
	if end.Stats == nil {
		for name, h := range t.hosts {
			byHost[name] = max(h.failure.status, incomplete)
		}
		return byHost
	}
	for _, name := range slices.Concat(end.Stats.Hosts(), end.Stats.Unfinished) {
		t.host(name)
	}
	// The records of older releases do not name the unfinished hosts.
	allUnfinished := end.Interrupted && len(end.Stats.Unfinished) == 0
	for name, h := range t.hosts {
		counts, hasResults := end.Stats.Lookup(name)
		_, unfinished := slices.BinarySearch(end.Stats.Unfinished, name)
		switch {
		case counts.Failed > 0:
			byHost[name] = failed
		case counts.Unreachable > 0, h.contact.Lost(counts.HasChanges()):
			byHost[name] = unreachable
		case !hasResults && !h.started:
			byHost[name] = notRun
		case unfinished || allUnfinished:
			byHost[name] = incomplete
		case !counts.HasChanges():
			byHost[name] = ok
		case !h.changed && (h.wouldChange || end.Check):
			byHost[name] = wouldChange
		default:
			byHost[name] = changed
		}
	}
	return byHost
}

// mergeRare keeps the first maxGroups of each status in a sorted list, and merges the others.
func mergeRare(list []*group) (merged []*group) {
	var seen [statusCount]int
	for _, g := range list {
		seen[g.status]++
		if seen[g.status] <= maxGroups+1 {
			merged = append(merged, g)
			continue
		}
		others := merged[len(merged)-1]
		others.hosts = append(others.hosts, g.hosts...)
		others.task, others.text = "", "("+thousands.Format(seen[g.status]-maxGroups)+" other errors)"
	}
	return merged
}

// oneLine joins the lines of a text, and removes the middle of a long one: causes come last.
func oneLine(text string) string {
	runes := []rune(strings.Join(strings.Fields(text), " "))
	if len(runes) <= maxMessage {
		return string(runes)
	}
	return string(runes[:maxMessage/2]) + " ... " + string(runes[len(runes)-maxMessage/2:])
}

// totals returns the last line of the summary.
func totals(d *events.Display, counts [statusCount]int, end Ending) string {
	var parts []string
	total := 0
	for s, n := range counts {
		if n > 0 {
			total += n
			parts = append(parts, d.Paint(thousands.Format(n)+" "+statuses[s].word, statuses[s].color))
		}
	}
	line := countHosts(total)
	if end.Stats != nil {
		line += " in " + durationText(end.Duration)
	}
	if end.Check {
		line += " (check mode)"
	}
	if total > 0 {
		line += ": " + strings.Join(parts, ", ")
	}
	line += "." + handledErrors(end.Stats)
	if reason := end.reason(); reason != "" {
		line = d.Paint(reason, "error") + " " + line
	}
	if end.Details != "" {
		line += "  Details: " + record.Cell(end.Details)
	}
	return line
}

// reason says why the run did not get to its end, or is "".
func (e Ending) reason() string {
	switch {
	case e.Stats == nil:
		return "Not finished."
	case e.Interrupted:
		return "Interrupted."
	case e.Error:
		return "Stopped by an error."
	case e.Stats.Aborted:
		return "Stopped early."
	}
	return ""
}

// handledErrors returns a sentence about the failures that failed no host, or "".
func handledErrors(stats *events.Stats) string {
	if stats == nil {
		return ""
	}
	var hosts [statusCount]int
	for _, name := range stats.Hosts() {
		hosts[ignored] += min(stats.Host(name).Ignored, 1)
		hosts[rescued] += min(stats.Host(name).Rescued, 1)
	}
	var parts []string
	for s, n := range hosts {
		if n > 0 {
			parts = append(parts, statuses[s].word+" on "+countHosts(n))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return " Errors " + strings.Join(parts, ", ") + "."
}

func countHosts(n int) string {
	if n == 1 {
		return "1 host"
	}
	return thousands.Format(n) + " hosts"
}

func durationText(d time.Duration) string {
	seconds := int(d.Round(time.Second).Seconds())
	switch {
	case seconds < 10:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case seconds < 60:
		return fmt.Sprintf("%d s", seconds)
	}
	return fmt.Sprintf("%d min %d s", seconds/60, seconds%60)
}
