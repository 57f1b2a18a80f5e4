package runscmd

import (
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"volant/controller/change/summary"
	"volant/controller/cli"
	"volant/controller/engine/resume/journal"
	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/controller/report/record"
	"volant/internal/py/value"
)

// shownRuns is how many runs a table has unless asked otherwise.
const shownRuns = 20

// records are those of this user.
func records(p *cli.Session) record.Dir { return record.Dir(filepath.Join(p.StateDir(), "records")) }

// query is what the options ask for.
func (o *runsOptions) query(now time.Time) (q record.Query, err error) {
	q = record.Query{Host: o.Host, Group: o.Group, Who: o.Who, Playbook: o.Playbook, Failed: o.Failed, Changed: o.Changed, Most: o.Most}
	if q.Since, err = timeGiven("--since", o.Since, now); err == nil {
		q.Until, err = timeGiven("--until", o.Until, now)
	}
	if q.Most < 0 {
		err = usererr.New(usererr.Options, value.Pos{}, "--max-count must not be negative, got %d", q.Most)
	}
	return q, err
}

// timeGiven parses a date, a time, or a duration before now.
func timeGiven(option, text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02T15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t, nil
		}
	}
	var days int
	if n, _ := fmt.Sscanf(text+"\n", "%dd\n", &days); n == 1 && days >= 0 {
		return now.AddDate(0, 0, -days), nil
	}
	if d, err := time.ParseDuration(text); err == nil && d >= 0 {
		return now.Add(-d), nil
	}
	return time.Time{}, usererr.New(usererr.Options, value.Pos{}, "%s must be a date (2026-01-31), a time (\"2026-01-31 14:00\") or an age (36h, 7d), not %q", option, text)
}

// listRecorded lists the recorded runs.
func listRecorded(_ context.Context, p *cli.Session, opt *runsOptions) error {
	q, err := opt.query(time.Now())
	if err != nil {
		return err
	}
	table := !opt.JSON && !opt.CSV
	if table && q.Most == 0 {
		q.Most = shownRuns + 1
	}
	unreadable := func(id string, err error) {
		p.Display.Note("Cannot read the record of run %s: %s", record.Cell(id), err)
	}
	entries, err := records(p).List(q, unreadable)
	if err != nil {
		return err
	}
	var list []*record.Summary
	for _, e := range entries {
		if table { // it shows no hosts
			list = append(list, e.Outline)
		} else if s, err := records(p).Summary(e.Outline.ID); err != nil {
			unreadable(e.Outline.ID, err)
		} else {
			list = append(list, s)
		}
	}
	reports, err := withJournals(p, list, q)
	if err != nil {
		return err
	}
	more := table && opt.Most == 0 && len(reports) > shownRuns
	if more {
		reports = reports[:shownRuns]
	} else if q.Most > 0 && len(reports) > q.Most {
		reports = reports[:q.Most]
	}
	switch {
	case opt.JSON:
		return p.PrintJSON(reports)
	case opt.CSV:
		return spreadsheet(p, reports)
	case len(reports) == 0:
		_, err := fmt.Fprintln(p.Stdout, "No runs found.")
		return err
	}
	t := tabwriter.NewWriter(p.Stdout, 0, 8, 2, ' ', 0)
	_, _ = fmt.Fprintln(t, "RUN\tSTARTED\tSTATE\tTASKS DONE\tPLAYBOOKS\tDURATION\tUSER\tDIRECTORY")
	for _, r := range reports {
		if r.Error != "" && r.Begun == nil {
			_, _ = fmt.Fprintf(t, "%s\t\tcannot be read: %s\t\t\t\t\t\n", record.Cell(r.Run), record.Cell(r.Error))
			continue
		}
		tasks := "" // done, of a run that can be resumed
		if r.Resumable || r.State == "running" {
			tasks = fmt.Sprint(r.Tasks)
		}
		_, _ = fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n",
			record.Cell(r.Run), LocalTime(r.Begun.UnixNano()), record.Cell(r.shownState(onTerminal(p))), tasks, record.Cell(r.what()), r.took(), record.Cell(r.Who), record.Cell(r.where()))
	}
	if err := t.Flush(); err != nil || !more {
		return err
	}
	_, err = fmt.Fprintf(p.Stdout, "To see older runs, use -n 100 or a filter such as --since or --host (see volant runs --help).\n")
	return err
}

// withJournals adds what the journals know: which runs can be resumed, and runs of
// releases that recorded none.
func withJournals(p *cli.Session, list []*record.Summary, q record.Query) ([]*runReport, error) {
	kept, err := runReports(p)
	if err != nil {
		return nil, err
	}
	byName := map[string]*runReport{}
	for _, r := range kept {
		byName[r.Run] = r
	}
	reports := []*runReport{} // an empty list in JSON
	for _, s := range list {
		reports = append(reports, recorded(s, byName[s.ID]))
		delete(byName, s.ID)
	}
	for _, r := range kept {
		if byName[r.Run] == nil {
			continue
		}
		if _, err := records(p).Outline(r.Run); err != nil && r.fits(&q) { // else its record was not asked for
			reports = append(reports, r)
		}
	}
	slices.SortStableFunc(reports, func(a, b *runReport) int { return strings.Compare(b.Run, a.Run) })
	return reports, nil
}

// fits reports whether a run that has only a journal matches the query.
func (r *runReport) fits(q *record.Query) bool {
	s := &record.Summary{Run: &record.Run{ID: r.Run, Dir: r.Directory}, Hosts: &record.Hosts{Playbooks: r.Playbooks}, State: record.StateInterrupted}
	if r.Begun != nil && (!q.Since.IsZero() && r.Begun.Before(q.Since) || !q.Until.IsZero() && r.Begun.After(q.Until)) {
		return false
	}
	if r.Ended != nil && r.Code != nil {
		s.End = &record.End{Ended: *r.Ended, Code: int(*r.Code)}
		for _, h := range r.Hosts {
			s.End.Hosts = append(s.End.Hosts, recapOfJournal(h))
		}
		s.State = record.StateOK
		if *r.Code != 0 {
			s.State = record.StateFailed
		}
	}
	return s.Fits(q)
}

func recapOfJournal(h *journal.HostEnd) *record.HostRecap {
	return &record.HostRecap{
		Host: h.Name, OK: h.OK, Changed: h.Changed, Unreachable: h.Unreachable, Failed: h.Failed, Skipped: h.Skipped, Rescued: h.Rescued, Ignored: h.Ignored,
	}
}

// reportOfSummary returns what a summary alone says about a run.
func reportOfSummary(s *record.Summary) *runReport {
	r := &runReport{
		Run: s.ID, Outcome: s.State, State: string(s.State), Begun: &s.Begun, Directory: s.Dir, Who: s.User, Machine: s.Machine,
	}
	if h := s.Hosts; h != nil {
		r.Playbooks, r.Inventory, r.Limit, r.Check, r.Module, r.Pattern = h.Playbooks, h.Inventory, h.Limit, h.Check, h.Module, h.Pattern
		r.Plan = h.Plan
		if s.Command == undoCommand {
			r.Undoes, r.Module, r.Pattern = h.Pattern, "", ""
		}
		r.Lock = h.Lock
		if h.Core != "" {
			r.Behavior, r.Core = compat.Named(h.Core).String(), h.InstalledCore
		}
		if !slices.Equal(h.Tags, []string{"all"}) {
			r.Tags = h.Tags
		}
	} else {
		r.Playbooks = []string{strings.Join(append([]string{"volant", s.Command}, s.Args...), " ")}
	}
	if e := s.End; e != nil {
		code := int64(e.Code)
		r.Ended, r.Code, r.Error, r.Source = &e.Ended, &code, e.Error, e.Source
		if s.State != record.StateInterrupted {
			r.State = fmt.Sprintf("ended with code %d", code)
		}
		for _, h := range e.Hosts {
			if h.PartlyChanged && h.Changed == 0 {
				r.onlyPartlyChanged++
			}
			r.Hosts = append(r.Hosts, &journal.HostEnd{
				Name: h.Host, OK: h.OK, Changed: h.Changed, Unreachable: h.Unreachable, Failed: h.Failed, Skipped: h.Skipped, Rescued: h.Rescued, Ignored: h.Ignored,
			})
		}
	}
	return r
}

// recorded combines the record of a run with its journal, if it has one.
func recorded(s *record.Summary, kept *runReport) *runReport {
	r := reportOfSummary(s)
	if s.Hosts != nil && s.Command == undoCommand {
		r.UndoResult, r.reversedNothing = undoResult(s)
	}
	if kept != nil {
		r.Resumable, r.Tasks, r.Failures = kept.Resumable, kept.Tasks, kept.Failures
		if r.interrupted() { // it tells a run that was killed from one that was stopped
			r.State = kept.State
		}
	}
	return r
}

// interrupted reports whether the run can be resumed for another reason than an error that ended it.
func (r *runReport) interrupted() bool { return r.Resumable && r.Outcome != record.StateFailed }

// where returns the directory of the run and its commit.
func (r *runReport) where() string {
	if r.Source == nil || r.Source.Commit == "" {
		return r.Directory
	}
	commit := r.Source.Commit[:min(8, len(r.Source.Commit))]
	if r.Source.Dirty {
		commit += "+"
	}
	return r.Directory + "@" + commit
}

func (r *runReport) took() string {
	if r.Ended == nil || r.Begun == nil {
		return ""
	}
	return duration(r.Ended.Sub(*r.Begun))
}

// duration formats a duration for display.
func duration(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return strings.Replace(d.Round(time.Second).String(), "m0s", "m", 1)
}

func onTerminal(p *cli.Session) bool {
	out := cli.FileOf(p.Direct())
	return out != nil && cli.IsTerminal(out)
}

// pageWords are the names that the server's pages have for recorded states.
var pageWords = map[record.State]string{
	record.StateOK: "succeeded", record.StateSomeFailed: "failed", record.StateSomeUnreachable: "unreachable", record.StateCancelled: "canceled",
}

// shownState is how the run ended, for a table. Pipes get the recorded words, which scripts read.
func (r *runReport) shownState(terminal bool) string {
	switch {
	case r.reversedNothing && r.Check:
		return "would not be undone"
	case r.reversedNothing:
		return "not undone"
	case r.UndoResult != "":
		return summary.State(&record.Undone{State: r.UndoResult}, r.Check)
	}
	state := r.plainState()
	switch {
	case !terminal:
		return state
	case r.Check && record.State(state) == record.StateChanged:
		return "would change"
	}
	return cmp.Or(pageWords[record.State(state)], state)
}

// plainState is shownState for programs, to which an incomplete undo has failed.
func (r *runReport) plainState() string {
	if r.Outcome == "" || r.interrupted() {
		return r.State
	}
	return string(r.Outcome)
}

// ignoredUnreachable counts the unreachable hosts that ignore_unreachable hides from the recap.
func ignoredUnreachable(dir record.Dir, r *runReport) (count int) {
	if !slices.ContainsFunc(r.Hosts, func(h *journal.HostEnd) bool { return h.Ignored > 0 }) {
		return 0
	}
	report, err := dir.Read(r.Run)
	if err != nil { // only the recap is known, as for a run that has a journal but no record
		return 0
	}
	for _, h := range report.Recaps() {
		if h.Lost && h.Unreachable == 0 {
			count++
		}
	}
	return count
}

// spreadsheet writes the runs as CSV. Cells that a spreadsheet would take for a formula
// begin with an apostrophe.
func spreadsheet(p *cli.Session, reports []*runReport) error {
	w := csv.NewWriter(p.Stdout)
	_ = w.Write([]string{"run", "begun", "seconds", "state", "who", "machine", "directory", "commit", "runs", "hosts", "changed", "unreachable", "failed"})
	for _, r := range reports {
		var begun, seconds string
		if r.Begun != nil {
			begun = r.Begun.Format(time.RFC3339)
		}
		if r.Ended != nil && r.Begun != nil {
			seconds = fmt.Sprintf("%.3f", r.Ended.Sub(*r.Begun).Seconds())
		}
		commit := ""
		if r.Source != nil {
			commit = r.Source.Commit
		}
		changed, unreachable, failed := r.onlyPartlyChanged, ignoredUnreachable(records(p), r), 0
		for _, h := range r.Hosts {
			if h.Changed > 0 {
				changed++
			}
			if h.Unreachable > 0 {
				unreachable++
			}
			if h.Failed > 0 {
				failed++
			}
		}
		cells := []string{r.Run, begun, seconds, r.plainState(), r.Who, r.Machine, r.Directory, commit, r.what(), fmt.Sprint(len(r.Hosts)), fmt.Sprint(changed), fmt.Sprint(unreachable), fmt.Sprint(failed)}
		for i, c := range cells {
			if c != "" && strings.ContainsRune("=+-@\t\r", rune(c[0])) {
				cells[i] = "'" + c
			}
		}
		_ = w.Write(cells)
	}
	w.Flush()
	return w.Error()
}
