package ui

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/server/damage"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
)

// runPage is what came of a run.
type runPage struct {
	ID, Title  string
	State      record.State
	Sentence   string
	Run        *record.Run
	Asked      *record.Hosts // nil: the run ended before it knew its hosts
	Source     *record.Source
	Took       time.Duration
	Counts     record.Counts
	Bar        template.HTML
	Error      string
	Cut        bool   // see record.Report
	Incomplete string // see record.End.Incomplete

	Stats *record.Stats // of set_stats

	NotEvaluated     []*record.Finding
	MoreNotEvaluated int

	Wrong     []*record.Finding
	Changed   []*record.Finding
	MoreWrong int // that are not shown
	MoreDone  int
	Grid      *grid
	Rows      []taskRows
	Tasks     int
	MoreTasks int
	Slow      []*record.TaskReport
	Spent     record.Spent
	Hosts     []*record.HostRecap
	Going     *goingRun // nil: it has ended
	Before    string    // the run before of the same job on the same inventory
	Inventory string
	From      string         // who sent the record
	Request   int64          // that this server ran it for
	For       *model.Request // the same: who agreed, why, and who cancelled it; nil for none
	Stopping  []string       // hosts that were at work when it was interrupted, and still are
	Silent    []string       // those that did not say that they stopped
	Stopped   int            // those that did
	May       bool           // the reader may cancel it, or once it has ended, run it again
	Undone    int            // hosts on which it was not done
}

// taskRows are tasks in order: one, or several together that found nothing to do.
type taskRows struct {
	Quiet bool
	Rows  []taskRow
}

type taskRow struct {
	*record.TaskReport
	Cells template.HTML
	Words string // for those who do not see the cells
}

const (
	shownFindings = 100
	shownSlow     = 5
	shownRecap    = 1000
	shownTasks    = 5000
)

func (p *Pages) run(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("run")
	page := &Page{Section: "runs"}
	part := r.Header.Get(partOnly) != ""
	if going := p.Live.Find(r.Context(), id); going != nil {
		before, expected := p.around(r, id)
		var number int64
		going.View(func(report *record.Report, _ uint64) { number = report.Request })
		request := p.requestOfRun(r, id, number)
		mayCancel := p.mayCancel(r, number)
		var err error
		var body []byte
		going.View(func(report *record.Report, version uint64) { // one reader makes the page, others get the same
			page.Live, page.Version = "/live/"+id, version
			key := mainKey{id, version, part, model.PermissionsFrom(r.Context()).Key(), mayCancel}
			if body = p.mains.get(key); body != nil && !part {
				body = nil // the frame has the reader's name
			}
			if body == nil {
				data := p.runPage(report, before)
				data.For, data.May = request, mayCancel
				if data.Going != nil { // else its last lines have just come
					data.Going.Of = expected
				}
				page.Title, page.Data = data.Title, data
				page.Person = personOf(r)
				if body, err = p.execute("run", page, part); part {
					p.mains.put(key, body)
				}
			}
		})
		if err != nil {
			p.Error(w, r, http.StatusInternalServerError, err)
			return
		}
		write(w, http.StatusOK, body)
		return
	}
	report, err := p.report(r.Context(), id)
	if err != nil {
		p.missing(w, r, err)
		return
	}
	before, _ := p.around(r, id)
	data := p.runPage(report, before)
	if data.For = p.requestOfRun(r, id, data.Request); data.For != nil {
		data.May = p.Executor.MayRun(r.Context(), data.For.Project, data.For.Job)
	}
	page.Title, page.Data = data.Title, data
	p.Render(w, r, http.StatusOK, "run", page)
}

// requestOfRun is the request that this server made a run for, nil for none.
func (p *Pages) requestOfRun(r *http.Request, id string, number int64) *model.Request {
	if number == 0 {
		return nil
	}
	q, err := p.Executor.Request(r.Context(), number)
	if err != nil || q.Run != id { // the record is of another server, or older than what is kept of requests
		return nil
	}
	return q
}

// missing answers for a record that is not there, or cannot be read.
func (p *Pages) missing(w http.ResponseWriter, r *http.Request, err error) {
	if errors.Is(err, fs.ErrNotExist) {
		p.Error(w, r, http.StatusNotFound, errors.New("There is no run of this name on record. Its record may have been too old.")) //nolint:staticcheck // shown as it is
		return
	}
	p.Error(w, r, http.StatusInternalServerError, err)
}

// around is the run before of the same job, and how many tasks to expect.
func (p *Pages) around(r *http.Request, id string) (before string, tasks int) {
	before, err := p.History.Index.PreviousRun(r.Context(), id)
	if err == nil && before != "" {
		if report, err := p.report(r.Context(), before); err == nil {
			tasks = len(report.Tasks)
		}
	}
	return before, tasks
}

func (p *Pages) runPage(r *record.Report, before string) *runPage {
	page := &runPage{
		ID: r.ID, Title: runindex.Title(r.Summary), State: r.State, Run: r.Run, Asked: r.Hosts, Source: r.Source, Took: r.Took(),
		Hosts: slices.Clone(r.Recaps()), Spent: r.Spent, Before: before, Inventory: runindex.InventoryName(r.Summary), From: record.Dir(filepath.Dir(r.Path)).From(r.ID), Tasks: len(r.Tasks), MoreTasks: max(0, len(r.Tasks)-shownTasks), Cut: r.Cut,
		Incomplete: r.End.Incomplete(),
	}
	if user, project := model.SplitSender(page.From); project != "" {
		page.From = user + " for the project " + project
	}
	page.Stopping, page.Silent = slices.Clone(r.Stopping), slices.Clone(r.Silent) // a run that goes on changes its own
	page.Stopped = r.Interrupted - len(r.Stopping) - len(r.Silent)
	page.Counts = record.Count(page.Hosts)
	page.Bar = runBar(page.Counts)
	if r.End != nil {
		page.Error, page.Stats = r.Cause(), r.End.Stats
		page.Source = cmp.Or(r.End.Source, r.Source)
	}
	if r.State == record.StateRunning {
		page.Going = goingOf(r)
	}
	page.Sentence = sentence(r.State, page.Counts)
	page.Wrong, page.MoreWrong = firstFindings(r.Wrong)
	page.Changed, page.MoreDone = firstFindings(r.Changed)
	page.NotEvaluated, page.MoreNotEvaluated = firstFindings(r.NotEvaluated)
	page.Slow = slices.Clone(r.Tasks)
	slices.SortStableFunc(page.Slow, func(a, b *record.TaskReport) int { return cmp.Compare(b.Wall, a.Wall) })
	page.Slow = page.Slow[:min(shownSlow, len(page.Slow))]
	slices.SortStableFunc(page.Hosts, func(a, b *record.HostRecap) int { return cmp.Compare(worst(b), worst(a)) })
	if page.From == "" {
		page.Request = r.Request
	}
	for _, h := range page.Hosts {
		if h.Failed+h.Unreachable > 0 {
			page.Undone++
		}
	}
	page.draw(r)
	page.Hosts = page.Hosts[:min(shownRecap, len(page.Hosts))]
	return page
}

func worst(h *record.HostRecap) int {
	switch h.State() {
	case record.StateFailed:
		return 3
	case record.StateUnreachable:
		return 2
	case record.StateChanged:
		return 1
	}
	return 0
}

func firstFindings(list []*record.Finding) (shown []*record.Finding, more int) {
	n := min(shownFindings, len(list))
	return list[:n:n], len(list) - n
}

// sentence says in few words what came of a run.
func sentence(s record.State, c record.Counts) string {
	all := c.Hosts()
	of := func(n int, what string) string {
		if n == all {
			return count(n, "host") + " " + what
		}
		return fmt.Sprintf("%d of %s %s", n, count(all, "host"), what)
	}
	switch s {
	case record.StateOK:
		return count(all, "host") + " ok"
	case record.StateChanged:
		return of(c.Changed, "changed")
	case record.StateSomeFailed, record.StateSomeUnreachable, record.StateFailed:
		if n := c.Failed + c.Unreachable; n > 0 {
			return of(n, "not done")
		}
	}
	return string(s)
}

// draw makes the lines of tasks.
func (page *runPage) draw(r *record.Report) {
	var hosts []string
	for _, h := range page.Hosts {
		hosts = append(hosts, h.Host)
	}
	groups := map[string][]string{}
	if r.Hosts != nil {
		for name := range r.Groups {
			groups[name] = r.Members(name)
		}
	}
	columns := runindex.Arrange(hosts, groups)
	page.Grid = newGrid(columns)
	type place struct{ column, n int }
	places := map[string]place{}
	for i, c := range columns {
		for n, h := range c.Hosts {
			places[h] = place{i, n}
		}
	}
	var play *record.Play
	var at []place // of the hosts of the play
	for _, t := range r.Tasks[:min(shownTasks, len(r.Tasks))] {
		if t.Play != play {
			play, at = t.Play, make([]place, len(t.Play.Hosts))
			for i, h := range play.Hosts {
				var ok bool
				if at[i], ok = places[h]; !ok {
					at[i].column = -1
				}
			}
		}
		letters := make([][]byte, len(columns))
		for i, c := range columns {
			letters[i] = slices.Repeat([]byte{record.None}, len(c.Hosts))
		}
		var counts [256]int
		for i, outcome := range t.Outcomes {
			counts[outcome]++
			if p := at[i]; outcome != record.None && p.column >= 0 {
				letters[p.column][p.n] = outcome
			}
		}
		states := make([]string, len(columns))
		for i := range letters {
			states[i] = string(letters[i])
		}
		row := taskRow{t, page.Grid.line(states), ""}
		for _, c := range []byte{record.Failed, record.Unreachable, record.Changed, record.Ignored, record.OK, record.Skipped} {
			if counts[c] > 0 {
				row.Words += fmt.Sprintf("%d %s ", counts[c], record.Word(c))
			}
		}
		quiet := counts[record.Failed]+counts[record.Unreachable]+counts[record.Changed]+counts[record.Ignored] == 0 && !unfinished(r, t)
		if n := len(page.Rows); n > 0 && quiet && page.Rows[n-1].Quiet {
			page.Rows[n-1].Rows = append(page.Rows[n-1].Rows, row)
			continue
		}
		page.Rows = append(page.Rows, taskRows{quiet, []taskRow{row}})
	}
}

// unfinished reports whether some hosts may not have finished a task.
func unfinished(r *record.Report, t *record.TaskReport) bool {
	if r.End != nil && r.State != record.StateInterrupted && r.State != record.StateCancelled {
		return false
	}
	lockstep := !strings.HasSuffix(t.Play.Strategy, "free") && !strings.HasSuffix(t.Play.Strategy, "host_pinned")
	if last := r.Tasks[len(r.Tasks)-1]; lockstep || t.Play != last.Play {
		return t == last
	}
	return len(t.Outcomes)-bytes.Count(t.Outcomes, []byte{record.None}) < len(t.Play.Hosts)
}

// taskPage is what a task did on which hosts.
type taskPage struct {
	ID, Title string
	Task      *record.TaskReport
	Details   []*record.Detail
	Hosts     []outcomeHosts // of those without a detail, too
	Counts    string
}

type outcomeHosts struct {
	Outcome byte
	Hosts   []string
}

func (p *Pages) task(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("run")
	number, err := strconv.Atoi(r.PathValue("task"))
	if err != nil {
		p.Error(w, r, http.StatusNotFound, nil)
		return
	}
	dir, err := p.History.Record(r.Context(), id)
	if err != nil {
		p.missing(w, r, err)
		return
	}
	report, details, err := dir.TaskDetails(id, number)
	if err != nil {
		p.missing(w, r, err)
		return
	}
	if number < 1 || number > len(report.Tasks) {
		p.Error(w, r, http.StatusNotFound, nil)
		return
	}
	page := &taskPage{ID: id, Title: runindex.Title(report.Summary), Task: report.Tasks[number-1], Details: details}
	byOutcome := map[byte][]string{}
	for host, c := range page.Task.ByHost {
		byOutcome[c] = append(byOutcome[c], host)
	}
	for _, c := range []byte{record.Failed, record.Unreachable, record.Ignored, record.Changed, record.OK, record.Skipped} {
		if len(byOutcome[c]) > 0 {
			page.Hosts = append(page.Hosts, outcomeHosts{c, byOutcome[c]})
		}
	}
	p.Render(w, r, http.StatusOK, "task", &Page{Title: page.Task.Name, Section: "runs", Data: page})
}

// hostRunPage is what happened on a host in a run.
type hostRunPage struct {
	ID, Title, Host string
	Running         bool
	Recap           *record.HostRecap
	Details         []*record.Detail
	Tasks           []hostTask
}

type hostTask struct {
	*record.TaskReport
	Outcome byte
}

func (p *Pages) hostInRun(w http.ResponseWriter, r *http.Request) {
	id, host := r.PathValue("run"), hostOf(r.PathValue("host"))
	dir, err := p.History.Record(r.Context(), id)
	if err != nil {
		p.missing(w, r, err)
		return
	}
	report, details, err := dir.HostDetails(id, host)
	if err != nil {
		p.missing(w, r, err)
		return
	}
	page := &hostRunPage{ID: id, Title: runindex.Title(report.Summary), Host: host, Details: details, Running: report.State == record.StateRunning}
	for _, h := range report.Recaps() {
		if h.Host == host {
			page.Recap = h
		}
	}
	for _, t := range report.Tasks {
		if i := slices.Index(t.Play.Hosts, host); i >= 0 && i < len(t.Outcomes) && t.Outcomes[i] != record.None {
			page.Tasks = append(page.Tasks, hostTask{t, t.Outcomes[i]})
		}
	}
	if page.Recap == nil && len(page.Tasks) == 0 {
		p.Error(w, r, http.StatusNotFound, fmt.Errorf("The host %q took no part in this run.", host)) //nolint:staticcheck // shown as it is
		return
	}
	p.Render(w, r, http.StatusOK, "hostrun", &Page{Title: host + " in " + page.Title, Section: "runs", Data: page})
}

func (p *Pages) compare(w http.ResponseWriter, r *http.Request) {
	var both [2]*record.Report
	for i, name := range []string{"other", "run"} {
		var err error
		if both[i], err = p.report(r.Context(), r.PathValue(name)); err != nil {
			p.missing(w, r, err)
			return
		}
	}
	p.Render(w, r, http.StatusOK, "compare", &Page{Title: "What came out differently", Section: "runs", Data: map[string]any{
		"Then": both[0], "Now": both[1], "Title": runindex.Title(both[1].Summary), "Differences": record.Compare(both[0], both[1]),
	}})
}

// text shows the run as the terminal did.
func (p *Pages) text(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("run")
	dir, _, err := p.History.Summary(r.Context(), id)
	if err != nil {
		p.missing(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if err := dir.WriteText(r.Context(), w, id); err != nil && r.Context().Err() == nil {
		p.Log.Warn("The text of a run is not complete", "run", id, "error", err)
		_, _ = fmt.Fprintln(w, damage.Unreadable(err))
	}
}
