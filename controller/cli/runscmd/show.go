package runscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"volant/controller/cli"
	"volant/controller/project/usererr"
	"volant/controller/report/record"
)

// findRecord finds a recorded run by name.
func findRecord(p *cli.Session, name string) (string, error) {
	id, err := records(p).Find(name)
	if err != nil {
		return "", &usererr.Error{Msg: strings.ToUpper(err.Error()[:1]) + err.Error()[1:] + ".", Help: "Use `volant runs` to list the runs."}
	}
	return id, nil
}

// showRun prints what a run did.
func showRun(_ context.Context, j *cli.Session, opt *runsOptions) error {
	id, err := findRecord(j, opt.Names[0])
	if err != nil {
		return showKept(j, opt.Names[0], opt.JSON, err)
	}
	r, err := records(j).Read(id)
	if err != nil {
		return err
	}
	kept, err := runReports(j)
	if err != nil {
		return err
	}
	var own *runReport
	for _, k := range kept {
		if k.Run == id {
			own = k
		}
	}
	report := recorded(r.Summary, own)
	report.UndoneBy = undosOf(records(j), id)
	lockouts := r.Lockouts()
	disarmed := r.DisarmedLater()
	if len(disarmed) > 0 || slices.ContainsFunc(lockouts, func(l *record.Lockout) bool { return l.Run == id }) {
		report.Resumable = false
	}
	if opt.JSON {
		return j.PrintJSON([]any{struct {
			*runReport
			Wrong        []*record.Finding    `json:"wrong"`
			Changed      []*record.Finding    `json:"changed"`
			NotEvaluated []*record.Finding    `json:"not_evaluated,omitempty"`
			Tasks        []*record.TaskReport `json:"tasks"`
			Spent        record.Spent         `json:"spent_milliseconds"`
			Undone       []*record.Undone     `json:"undone,omitempty"`
			Lockouts     []*record.Lockout    `json:"lockouts,omitempty"`
			Untested     map[string][]string  `json:"lockout_warnings,omitempty"`
			Disarmed     []string             `json:"disarmed_later,omitempty"`
			Drained      []string             `json:"still_drained,omitempty"`
		}{report, orEmpty(r.Wrong), orEmpty(r.Changed), r.NotEvaluated, orEmpty(r.Tasks), r.Spent, r.Undone, lockouts, r.Untested, disarmed, record.StillDrained(r.Health)}})
	}
	if opt.Grouped || onTerminal(j) {
		return errors.Join(report.printHead(j.Stdout, r.Source, onTerminal(j)), printGroupedReport(j, r))
	}
	return errors.Join(report.printHead(j.Stdout, r.Source, onTerminal(j)), printReport(j.Stdout, r, report, j.Display.Verbosity > 0))
}

func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// showKept shows a run that only has a journal; missing is the error when it has none.
func showKept(p *cli.Session, name string, asJSON bool, missing error) error {
	kept, err := runReports(p)
	if err != nil {
		return err
	}
	kept = slices.DeleteFunc(kept, func(r *runReport) bool { return !strings.HasPrefix(r.Run, name) })
	if len(kept) != 1 {
		return missing
	}
	if asJSON {
		return p.PrintJSON(kept)
	}
	return kept[0].print(p.Stdout)
}

// printHead writes who ran what, when and how it ended.
func (r *runReport) printHead(w io.Writer, source *record.Source, terminal bool) error {
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	_, _ = fmt.Fprintf(t, "run\t%s\nstate\t%s\nplaybooks\t%s\n", record.Cell(r.Run), record.Cell(r.shownState(terminal)), record.Cell(r.what()))
	if len(r.Inventory) > 0 {
		_, _ = fmt.Fprintf(t, "inventory\t%s\n", record.Cell(strings.Join(r.Inventory, ", ")))
	}
	if r.Plan != "" {
		_, _ = fmt.Fprintf(t, "applies plan\t%s\n", record.Cell(r.Plan))
	}
	if r.Behavior != "" {
		_, _ = fmt.Fprintf(t, "behavior\t%s\n", r.Behavior)
	}
	if r.Core != "" {
		_, _ = fmt.Fprintf(t, "core\t%s\n", record.Cell(r.Core))
	}
	if r.Lock != "" {
		_, _ = fmt.Fprintf(t, "lock\t%s\n", record.Cell(r.Lock))
	}
	where := r.Directory
	if source != nil && source.Commit != "" {
		where += ", commit " + source.Commit[:min(12, len(source.Commit))]
		if source.Dirty {
			where += " with uncommitted changes"
		}
		if source.Author != "" {
			where += fmt.Sprintf(" (%s, by %s)", source.Subject, source.Author)
		}
	}
	_, _ = fmt.Fprintf(t, "directory\t%s\nstarted by\t%s on %s\nstarted\t%s\n", record.Cell(where), record.Cell(r.Who), record.Cell(r.Machine), LocalTime(r.Begun.UnixNano()))
	if r.Ended != nil {
		_, _ = fmt.Fprintf(t, "finished\t%s, after %s\n", LocalTime(r.Ended.UnixNano()), r.took())
	}
	if r.Error != "" {
		_, _ = fmt.Fprintf(t, "error\t%s\n", record.Printable(r.Error))
	}
	for _, u := range r.UndoneBy {
		_, _ = fmt.Fprintf(t, "undone by\t%s\n", u)
	}
	if r.Resumable {
		_, _ = fmt.Fprintf(t, "resume with\tvolant playbook --resume %s\n", r.Run)
	}
	return t.Flush()
}

const (
	shownHosts = 10 // named of one finding
	shownTasks = 5  // slowest ones
)

// printReport prints the report of a run, problems first.
func printReport(w io.Writer, r *record.Report, report *runReport, allFiles bool) error {
	b := &strings.Builder{}
	printGaps(b, r)
	printUndone(b, r.Undone, r.Hosts != nil && r.Check, allFiles)
	if r.UndoResult() == "" {
		failures, handled := r.Failures()
		printFindings(b, "FAILED", failures, someHosts)
		printFindings(b, "RESCUED OR IGNORED", handled, someHosts)
	}
	printLockouts(b, r)
	printDrained(b, r)
	printFindings(b, "CHANGED", r.Changed, someHosts)
	printFindings(b, "NOT EVALUATED", r.NotEvaluated, someHosts)
	if len(report.Hosts) > 0 {
		t := tabwriter.NewWriter(b, 0, 8, 2, ' ', 0)
		_, _ = fmt.Fprintln(t, "\nHOST\tOK\tCHANGED\tUNREACHABLE\tFAILED\tSKIPPED\tRESCUED\tIGNORED")
		for _, h := range report.Hosts {
			_, _ = fmt.Fprintf(t, "%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\n", record.Cell(h.Name), h.OK, h.Changed, h.Unreachable, h.Failed, h.Skipped, h.Rescued, h.Ignored)
		}
		_ = t.Flush() // to a string
	}
	printTimes(b, r)
	_, err := io.WriteString(w, b.String())
	return err
}

func printFindings(b *strings.Builder, title string, list []*record.Finding, names func(hosts []string) string) {
	if len(list) == 0 {
		return
	}
	fmt.Fprintf(b, "\n%s\n", title)
	for _, f := range list {
		fmt.Fprintf(b, "  %s", record.Cell(f.Task))
		if f.State == "unreachable" {
			b.WriteString(", unreachable")
		}
		fmt.Fprintf(b, " on %s", names(f.Hosts))
		if f.Path != "" {
			fmt.Fprintf(b, " (%s)", record.Cell(f.Path))
		}
		b.WriteString("\n")
		for line := range strings.Lines(f.Message) {
			fmt.Fprintf(b, "      %s\n", strings.TrimRight(line, "\n"))
		}
	}
}

// printGaps says what the report lacks.
func printGaps(b *strings.Builder, r *record.Report) {
	if text := r.End.Incomplete(); text != "" {
		fmt.Fprintf(b, "\n%s\n", record.Cell(text))
	}
	if r.Cut {
		b.WriteString("\nThis summary covers only the first part of the run, which is too large. Use volant runs log for the full output.\n")
	}
}

func printDrained(b *strings.Builder, r *record.Report) {
	if hosts := record.StillDrained(r.Health); len(hosts) > 0 {
		fmt.Fprintf(b, "\nSTILL DRAINED\n  %s\n", someHosts(hosts))
	}
}

func printLockouts(b *strings.Builder, r *record.Report) {
	for i, l := range r.Lockouts() {
		if i == 0 {
			b.WriteString("\nREVERTED ON LOCKOUT\n")
		}
		fmt.Fprintf(b, "  %s: %s\n", record.Cell(l.Host), record.Cell(cmp.Or(l.Reason, "The run was not confirmed, so the host reverts it.")))
	}
	if hosts := r.DisarmedLater(); len(hosts) > 0 {
		fmt.Fprintf(b, "\nDISARMED\n  %s: volant agent disarm kept the changes of the run.\n", someHosts(hosts))
	}
	if len(r.Untested) > 0 {
		b.WriteString("\nLOCKOUT WARNINGS\n")
	}
	for _, text := range slices.Sorted(maps.Keys(r.Untested)) {
		hosts := slices.Sorted(slices.Values(r.Untested[text]))
		fmt.Fprintf(b, "  %s: %s\n", someHosts(hosts), record.Cell(text))
	}
}

func printTimes(b *strings.Builder, r *record.Report) {
	slow := slices.Clone(r.Tasks)
	slices.SortStableFunc(slow, func(a, b *record.TaskReport) int { return cmp.Compare(b.Wall, a.Wall) })
	if len(slow) > 0 && slow[0].Wall > 0 {
		b.WriteString("\nSLOWEST TASKS\n")
		for _, t := range slow[:min(shownTasks, len(slow))] {
			fmt.Fprintf(b, "  %8s  %s\n", duration(time.Duration(t.Wall)*time.Millisecond), record.Cell(t.Name))
		}
	}
	if s := r.Spent; s != (record.Spent{}) {
		ms := func(n int64) string { return duration(time.Duration(n) * time.Millisecond) }
		fmt.Fprintf(b, "\nTOTAL TIME ACROSS HOSTS\n  modules %s, templates %s, logins %s, network %s, waiting for other hosts %s\n",
			ms(s.Host), ms(s.Render), ms(s.Connect), ms(s.Wire), ms(s.Wait))
	}
}

// someHosts names a few hosts, and says how many there are.
func someHosts(hosts []string) string {
	if len(hosts) <= shownHosts {
		return record.Cell(strings.Join(hosts, ", "))
	}
	return fmt.Sprintf("%d hosts: %s and others", len(hosts), record.Cell(strings.Join(hosts[:shownHosts], ", ")))
}

// diffRuns prints how the results of the second run differ.
func diffRuns(_ context.Context, j *cli.Session, opt *runsOptions) error {
	var both [2]*record.Report
	for i, name := range opt.Names {
		id, err := findRecord(j, name)
		if err != nil {
			return err
		}
		if both[i], err = records(j).Read(id); err != nil {
			return err
		}
	}
	list := record.Compare(both[0], both[1])
	if opt.JSON {
		return j.PrintJSON(orEmpty(list))
	}
	if len(list) == 0 {
		_, err := fmt.Fprintln(j.Stdout, "All tasks had the same result on every host.")
		return err
	}
	t := tabwriter.NewWriter(j.Stdout, 0, 8, 2, ' ', 0)
	_, _ = fmt.Fprintln(t, "TASK\tFIRST\tSECOND\tHOSTS")
	for _, d := range list {
		_, _ = fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", record.Cell(d.Task), cmp.Or(d.Then, "did not run"), cmp.Or(d.Now, "did not run"), someHosts(d.Hosts))
	}
	return t.Flush()
}

// hostRuns shows the last result of each playbook on a host, and since when it has had that result.
func hostRuns(_ context.Context, j *cli.Session, opt *runsOptions) error {
	q, err := opt.query(time.Now())
	if err != nil {
		return err
	}
	q.Host = opt.Names[0]
	list, err := records(j).List(q, func(id string, err error) {
		j.Display.Note("Cannot read the record of run %s: %s", record.Cell(id), err)
	})
	if err != nil {
		return err
	}
	type last struct {
		What  string       `json:"runs"`
		State record.State `json:"state"`
		Since time.Time    `json:"since"`
		Run   string       `json:"last_run"`
		Begun time.Time    `json:"last_begun"`
		over  bool
	}
	known := map[string]*last{}
	out := []*last{}
	for _, e := range list { // the latest first
		s, state := e.Outline, e.Host(q.Host).State
		if state == "" {
			continue
		}
		what := reportOfSummary(s).what()
		l := known[what]
		switch {
		case l == nil:
			l = &last{What: what, State: state, Since: s.Begun, Run: s.ID, Begun: s.Begun}
			known[what] = l
			out = append(out, l)
		case !l.over && l.State == state:
			l.Since = s.Begun
		default:
			l.over = true
		}
	}
	if opt.JSON {
		return j.PrintJSON(out)
	}
	if len(out) == 0 {
		_, err := fmt.Fprintf(j.Stdout, "No recorded run included %s.\n", q.Host)
		return err
	}
	t := tabwriter.NewWriter(j.Stdout, 0, 8, 2, ' ', 0)
	_, _ = fmt.Fprintln(t, "RUNS\tSTATE\tSINCE\tLAST RUN")
	for _, l := range out {
		_, _ = fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", record.Cell(l.What), l.State, LocalTime(l.Since.UnixNano()), l.Run)
	}
	return t.Flush()
}

// removeRuns removes the stored data of runs.
func removeRuns(_ context.Context, j *cli.Session, opt *runsOptions) error {
	for _, name := range opt.Names {
		id, missing := findRecord(j, name)
		if missing == nil {
			if err := records(j).Remove(id); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return &usererr.Error{Msg: fmt.Sprintf("Cannot delete run %s: %s.", id, err)}
			}
			name = id
		}
		if run, err := FindRun(j, name); err == nil {
			if err := removeJournal(j, run); err != nil {
				return err
			}
		} else if missing != nil {
			return missing
		}
	}
	return nil
}
