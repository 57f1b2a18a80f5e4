package undocmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"volant/controller/change/reversal"
	"volant/controller/cli"
	"volant/controller/events"
	"volant/controller/record"
	"volant/wire"
)

// states are the results of hosts in the order of the report, with their colors.
var states = []struct {
	state record.UndoState
	color string
}{
	{record.HostUndone, "ok"},
	{record.HostPartlyUndone, "changed"},
	{record.HostConflict, "error"},
	{record.HostNotUndoable, "error"},
	{record.HostUndoFailed, "error"},
}

// maxRestored is how many restored items of a host are listed without -v. Observed ones and
// those with a diff are always listed.
const maxRestored = 20

func words[T ~string](name T) string { return strings.ReplaceAll(string(name), "_", " ") }

// show prints the results of undoing the run id. own is the ID of the undo; "" if it is not recorded.
func show(j *cli.Session, opt *undoOptions, id, own string, results []*record.Undone) error {
	if opt.JSON {
		return printJSON(j, id, own, results, opt.Check)
	}
	printReport(j, results, opt.Check)
	return nil
}

// printReport shows the results. Hosts with equal ones are grouped.
func printReport(j *cli.Session, results []*record.Undone, check bool) {
	var counts []string
	for _, s := range states {
		var texts []string
		hosts, n := map[string][]string{}, 0
		for _, r := range results {
			if r.State != s.state {
				continue
			}
			text := details(j.Display, r, check)
			if hosts[text] == nil {
				texts = append(texts, text)
			}
			hosts[text] = append(hosts[text], record.Cell(r.Host))
			n++
		}
		for _, text := range texts {
			j.Display.Print("\n"+words(s.state)+": "+strings.Join(hosts[text], ", "), s.color)
			j.Display.PrintPainted(text)
		}
		if n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", n, words(s.state)))
		}
	}
	summary := "\nHosts: " + strings.Join(counts, ", ") + "."
	if check {
		summary += " This was a preview; nothing was changed."
	}
	j.Display.Print(summary, "")
}

func details(d *events.Display, r *record.Undone, check bool) string {
	var b strings.Builder
	if r.Reason != "" {
		fmt.Fprintf(&b, "  %s\n", d.Masker.Mask(record.Cell(r.Reason)))
	}
	plain, packaged, hidden, last := 0, 0, r.Omitted, ""
	for _, it := range r.Items {
		line := fmt.Sprintf("  %-13s %s\n", record.UndoAction(it.Change, it.Status, check), d.Masker.Mask(record.Cell(itemText(it))))
		if reversal.Succeeded(it) && it.Diff.Dict == nil && d.Verbosity == 0 {
			switch {
			case line == last: // a loop has edited one file
				continue
			case goesWithPackage(it):
				packaged++
				continue
			case !it.Change.Observed:
				if plain++; plain > maxRestored {
					hidden++
					continue
				}
			}
		}
		last = line
		b.WriteString(line)
		if it.Diff.Dict != nil {
			b.WriteString(d.Diff(it.Diff.Dict))
		}
	}
	if hidden > 0 {
		fmt.Fprintf(&b, "  and %d more\n", hidden)
	}
	if packaged > 0 {
		fmt.Fprintf(&b, "  Observed files that are removed with their packages: %d (-v lists them)\n", packaged)
	}
	return b.String()
}

// goesWithPackage reports whether an item is a new file that purging a package removes. The agent
// reports no other irreversible change of an absent file as unchanged.
func goesWithPackage(it wire.UndoItem) bool {
	c := it.Change
	return it.Status == wire.UndoUnchanged && c.Kind == wire.ChangeFile && c.Reversal == wire.ReversalNone && c.Before == ""
}

func itemText(it wire.UndoItem) string {
	text := strings.TrimSpace(string(it.Change.Kind) + " " + it.Change.Name)
	if it.Change.Observed {
		text += " (observed)"
	}
	if reversal.Succeeded(it) {
		return text
	}
	if reason := cmp.Or(it.Reason, it.Change.Note); reason != "" {
		text += ": " + reason
	}
	if it.Task != "" {
		text += " [task: " + it.Task + "]"
	}
	return text
}

// printJSON shows the results for programs.
func printJSON(j *cli.Session, id, own string, results []*record.Undone, check bool) error {
	type item struct {
		wire.UndoItem
		Diff string `json:"diff,omitempty"`
	}
	type host struct {
		*record.Undone
		Items []item `json:"items,omitempty"`
	}
	out := struct {
		Run   string `json:"run"`
		Undo  string `json:"undo_run,omitempty"`
		Check bool   `json:"check"`
		Hosts []host `json:"hosts"`
	}{Run: id, Undo: own, Check: check, Hosts: []host{}}
	for _, r := range results {
		h := host{Undone: r}
		for _, it := range r.Items {
			shown := item{UndoItem: it}
			if it.Diff.Dict != nil {
				shown.Diff = j.Masker.Mask(events.DiffText(it.Diff.Dict))
			}
			h.Items = append(h.Items, shown)
		}
		out.Hosts = append(out.Hosts, h)
	}
	return writeJSON(j, out)
}

func writeJSON(j *cli.Session, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err == nil {
		_, err = fmt.Fprintf(j.Stdout, "%s\n", text)
	}
	return err
}

func (o *undoOptions) verb() string {
	if o.Check {
		return "Previewing the undo of"
	}
	return "Undoing"
}

// say prints a line for people, on standard error if the output is JSON.
func say(j *cli.Session, opt *undoOptions, format string, args ...any) {
	if text := record.Cell(fmt.Sprintf(format, args...)); opt.JSON {
		j.Display.PrintErr(text, "")
	} else {
		j.Display.Print(text, "")
	}
}

func describe(plan *reversal.Plan) string {
	what := plan.Command
	switch {
	case plan.Hosts == nil:
	case plan.Command == reversal.Command:
		what = "undo of " + plan.Pattern
	case plan.Module != "":
		what = plan.Pattern + " -m " + plan.Module
	default:
		what = strings.Join(plan.Playbooks, ", ")
	}
	return fmt.Sprintf("%s, started %s by %s", what, plan.Begun.Local().Format(time.DateTime), plan.User)
}

func nothingToUndo(j *cli.Session, plan *reversal.Plan, opt *undoOptions) error {
	why := "changed nothing"
	switch {
	case !plan.Changed() && plan.Incomplete != "" && (plan.Hosts == nil || !plan.Check):
		return &cli.Exit{Code: codeNotUndone, Err: fmt.Errorf("run %s cannot be undone: its record is incomplete and names no changed host", plan.ID)}
	case plan.Changed():
		why = "changed nothing on the selected hosts"
	case plan.Hosts != nil && plan.Check:
		why = "was a check run and changed nothing"
	}
	say(j, opt, "Run %s (%s) %s, so there is nothing to undo.", plan.ID, describe(plan), why)
	if opt.JSON {
		return printJSON(j, plan.ID, "", nil, opt.Check)
	}
	return nil
}
