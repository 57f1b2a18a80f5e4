package undocmd

import (
	"fmt"
	"slices"
	"strings"
	"syscall"

	"volant/controller/change/plan/redact"
	"volant/controller/change/summary"
	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/engine/health"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/plural"
	"volant/internal/py/value"
	"volant/wire"
)

// states are the results of hosts in the order of the report, with their colors.
var states = []struct {
	state     record.UndoState
	untouched bool // the host was not reached, or nothing was reversed
	color     string
}{
	{record.HostUndone, false, "ok"},
	{record.HostPartlyUndone, false, "changed"},
	{record.HostPartlyUndone, true, "error"},
	{record.HostConflict, false, "error"},
	{record.HostLeftAlone, false, "warn"},
	{record.HostDeparted, false, "skip"},
	{record.HostNotUndoable, false, "error"},
	{record.HostUndoFailed, false, "error"},
	{record.HostUndoFailed, true, "skip"},
}

// outcome is what the command reports.
type outcome struct {
	run, own string // the IDs of the run and of its undo; the latter is "" if it is not recorded
	hosts    []*record.Undone
	later    []undo.Other
	asked    bool // the user has seen the later runs

	reverse       string   // the command that reverses the undo, or ""
	secretOptions []string // that it lacks
}

// anyFailed reports whether a host has failed, or has undo data that could not be read.
func anyFailed(results []*record.Undone) bool {
	lacksData := func(it wire.UndoItem) bool { return it.Change.Name == record.UndoData }
	return slices.ContainsFunc(results, func(r *record.Undone) bool {
		return r.State == record.HostUndoFailed || slices.ContainsFunc(r.Items, lacksData)
	})
}

func show(j *cli.Session, opt *undoOptions, o outcome) error {
	if !o.asked {
		sayLater(j, opt, o.later)
	}
	if opt.Check {
		o.reverse = ""
	}
	if out := cli.FileOf(j.Direct()); out == nil || !cli.IsTerminal(out) {
		hidePrivateContent(o.hosts)
	}
	maskDiffs(redact.Unplanned(j.Masker), o.hosts)
	if opt.JSON {
		return printJSON(j, opt, o)
	}
	printReport(j, o.hosts, opt.Check)
	sayOverrides(j, opt, o.hosts)
	sayReverse(j, opt, o)
	return nil
}

// hidePrivateContent replaces the diffs that have the content of files that not everybody can read.
func hidePrivateContent(results []*record.Undone) {
	const skipped = "diff skipped: the file is not world-readable, and the output is not a terminal\n"
	for _, r := range results {
		for i := range r.Items {
			it := &r.Items[i]
			if it.Diff.Dict == nil || it.Mode&syscall.S_IROTH != 0 {
				continue
			}
			if _, hasContent := it.Diff.Str("before"); hasContent {
				it.Diff.Dict = value.DictOf("prepared", skipped)
			}
		}
	}
}

// maskDiffs replaces the diffs that have secrets by their masked text.
func maskDiffs(secrets *redact.Task, results []*record.Undone) {
	for _, r := range results {
		for i := range r.Items {
			diff := &r.Items[i].Diff
			if diff.Dict == nil {
				continue
			}
			text := events.DiffText(diff.Dict)
			if masked := record.MaskDiff(secrets, text, diff.Dict); masked != text {
				diff.Dict = value.DictOf("prepared", masked)
			}
		}
	}
}

// printReport shows the results. Hosts with equal ones are grouped.
func printReport(j *cli.Session, results []*record.Undone, check bool) {
	d := j.Display
	for i, hosts := range summary.Batches(results) {
		if i == 0 {
			d.Print("\nBatches, in the reverse order of the run. A failed batch stops the rest.", "")
		}
		d.Print(fmt.Sprintf("  %d. %s", i+1, record.Cell(strings.Join(hosts, ", "))), "")
	}
	style := summary.Style{Check: check, All: d.Verbosity > 0, Indent: "  ", Format: "%-13s %s", Mask: d.Masker.Mask, Diff: func(diff *value.Dict) string { return d.Diff(diff) }}
	var counts []string
	if check {
		counts = printPreview(j, results, style)
	} else {
		counts = printHosts(j, results, style)
	}
	if warning := summary.DependencyWarning(results); warning != "" {
		d.Print("\n"+warning, "")
	}
	for _, notice := range summary.Notices(results, check) {
		d.Print("\n"+notice, "")
	}

	text := "\nHosts: " + strings.Join(counts, ", ") + "." + leftovers(results, check)
	if check {
		text += " This was a preview; nothing was changed."
	}
	d.Print(text, "")
	if hosts := summary.StillDrained(results); len(hosts) > 0 {
		d.Print(record.Cell(health.StillDrained(hosts)), "error")
	}
}

// previewGroups are the parts of a preview. A host belongs to the first that has it. A heading has
// a %s for the number of hosts.
var previewGroups = []struct {
	has            func(*record.Undone) bool
	heading, color string
}{
	{(*record.Undone).Exact, "EXACT (%s): the whole run can be reversed", "ok"},
	{func(u *record.Undone) bool { return u.Mixed() && u.HasEffects() }, "MIXED (%s): the effects of commands stay, so an undo leaves a state that never existed", "error"},
	{(*record.Undone).Mixed, "MIXED (%s): an undo may close a port that other machines may use", "error"},
	{func(u *record.Undone) bool { return u.State == record.HostPartlyUndone }, "PARTIAL (%s): the listed changes stay", "changed"},
	{(*record.Undone).Refused, "LEFT ALONE (%s): an undo restores all of a run or nothing", "error"},
	{func(u *record.Undone) bool { return len(u.Items) > 0 }, "NOT POSSIBLE (%s)", "error"},
	{func(*record.Undone) bool { return true }, "NOT EXAMINED (%s)", "error"},
}

// printPreview is printHosts with a heading for each of previewGroups.
func printPreview(j *cli.Session, results []*record.Undone, style summary.Style) (counts []string) {
	rest := slices.Clone(results)
	for _, group := range previewGroups {
		members := slices.DeleteFunc(slices.Clone(rest), func(u *record.Undone) bool { return !group.has(u) })
		rest = slices.DeleteFunc(rest, group.has)
		if len(members) == 0 {
			continue
		}

		j.Display.Print("\n"+fmt.Sprintf(group.heading, countHosts(len(members))), group.color)
		counts = append(counts, printHosts(j, members, style)...)
		if advice := summary.RollbackAdvice(members); advice != "" {
			j.Display.Print("\n"+advice, "")
		}
	}
	return counts
}

// printHosts shows the hosts by result, and returns how many have each, in words.
func printHosts(j *cli.Session, results []*record.Undone, style summary.Style) (counts []string) {
	d := j.Display
	for _, s := range states {
		var texts []string
		hosts, n, state := map[string][]string{}, 0, ""
		for _, r := range results {
			untouched := r.NotReached || summary.ReversedNothing(r)
			if r.State != s.state || untouched != s.untouched {
				continue
			}
			text := summary.Text(r, style)
			if hosts[text] == nil {
				texts = append(texts, text)
			}
			hosts[text] = append(hosts[text], record.Cell(r.Host))
			n, state = n+1, summary.State(r, style.Check)
		}
		for _, text := range texts {
			d.Print("\n"+state+": "+strings.Join(hosts[text], ", "), s.color)
			d.PrintPainted(text)
		}
		if n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", n, state))
		}
	}
	return counts
}

// leftovers says why hosts are not undone.
func leftovers(results []*record.Undone, check bool) (text string) {
	remain, unknown := summary.Leftovers(results)
	isCertain := slices.ContainsFunc(results, func(u *record.Undone) bool {
		isUnexamined := u.State == record.HostUndoFailed && len(u.Items) == 0 && !u.NotReached
		return u.ChangesRemain && !isUnexamined
	})
	if len(remain) > 0 && !isCertain {
		text += " Changes may remain on " + countHosts(len(remain)) + "."
	} else if len(remain) > 0 && check {
		text += " Changes would remain on " + countHosts(len(remain)) + "."
	} else if len(remain) > 0 {
		text += " Changes remain on " + countHosts(len(remain)) + "."
	}
	if len(unknown) > 0 {
		text += " Commands whose effects are unknown ran on " + countHosts(len(unknown)) + "."
	}
	if hosts := summary.Unverified(results); len(hosts) > 0 {
		text += " The result could not be checked on " + countHosts(len(hosts)) + "."
	}
	if hosts := summary.CutOff(results); len(hosts) > 0 && !check {
		text += " Ports that other machines may use were closed on " + countHosts(len(hosts)) + "."
	}
	return text
}

func countHosts(n int) string { return plural.Count(n, "host") }

// printJSON shows the results for programs.
func printJSON(j *cli.Session, opt *undoOptions, o outcome) error {
	type item struct {
		wire.UndoItem
		Diff string `json:"diff,omitempty"`
	}
	type host struct {
		*record.Undone
		Exact bool   `json:"exact"`
		Items []item `json:"items,omitempty"`
	}
	out := struct {
		Run      string   `json:"run"`
		Undo     string   `json:"undo_run,omitempty"`
		Check    bool     `json:"check"`
		Hosts    []host   `json:"hosts"`
		Later    []string `json:"later_runs,omitempty"`
		Reverse  string   `json:"reverse_command,omitempty"`
		Override string   `json:"override_command,omitempty"`
	}{Run: o.run, Undo: o.own, Check: opt.Check, Hosts: []host{}, Reverse: o.reverse}
	if list := opt.again.suggestions(o.hosts); len(list) > 0 && len(summary.Refused(o.hosts)) > 0 {
		out.Override = list[0].Command
	}
	for _, run := range o.later {
		out.Later = append(out.Later, run.ID)
	}
	for _, r := range o.hosts {
		h := host{Undone: r, Exact: r.Exact()}
		for _, it := range r.Items {
			shown := item{UndoItem: it}
			if it.Diff.Dict != nil {
				shown.Diff = j.Masker.Mask(events.DiffText(it.Diff.Dict))
			}
			h.Items = append(h.Items, shown)
		}
		out.Hosts = append(out.Hosts, h)
	}
	return j.PrintJSON(out)
}

func verb(preview bool) string {
	if preview {
		return "Previewing the undo of"
	}
	return "Undoing"
}

// say prints a line for people, on standard error if the output is JSON.
func say(j *cli.Session, opt *undoOptions, format string, args ...any) {
	text := record.Cell(fmt.Sprintf(format, args...))
	if opt.JSON {
		j.Display.PrintErr(text, "")
	} else {
		j.Display.Print(text, "")
	}
}

func nothingToUndo(j *cli.Session, plan *undo.Plan, opt *undoOptions) error {
	why := "changed nothing"
	switch {
	case !plan.Changed() && plan.Incomplete != "" && (plan.Hosts == nil || !plan.Check):
		return &cli.Exit{Code: codeNotUndone, Err: fmt.Errorf("run %s cannot be undone: its record is incomplete and names no changed host", plan.ID)}
	case plan.Changed():
		why = "changed nothing on the selected hosts"
	case plan.Hosts != nil && plan.Check:
		why = "was a check run and changed nothing"
	}
	say(j, opt, "Run %s (%s) %s, so there is nothing to undo.", plan.ID, describe(plan.Summary), why)
	if opt.JSON {
		return printJSON(j, opt, outcome{run: plan.ID})
	}
	return nil
}
