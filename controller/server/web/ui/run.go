package ui

import (
	"cmp"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/web/runlog"
	"volant/internal/thousands"
	"volant/wire"
)

// runHead is what all tabs of a run show.
type runHead struct {
	ID, Title, Tab string
	State          record.State
	Label          statusLabel
	Check          bool
	Sentence       string
	Run            *record.Run
	Asked          *record.Hosts // nil: the run ended before it knew its hosts
	Commit         model.Commit
	Dirty          bool
	Took           time.Duration
	Counts         record.Counts
	StoppedHosts   runindex.StoppedHosts
	HostCount      int // also those that still run their first task
	Paths          runlog.Paths
	Inventory      string
	From           string         // who sent the record
	For            *model.Request // that this server ran it for; nil for none
	Before         string         // the previous run of the same job on the same inventory
	May            bool           // the reader may cancel it, or once it has ended, rerun it
	Going          *activeRun     // nil: it has ended
	Incomplete     string         // see record.End.Incomplete
	Cut            bool           // see record.Report
	ReleaseNote    string
	PendingHosts   []string

	Health  []model.GateResult // see model.StageHealth
	Drained []string           // the hosts that it has left drained, once it has ended

	UndoOf    string           // the run that it undoes
	Reversals []model.Reversal // that it reports
	Later     []model.Reversal // that later runs report about it
	Undoing   []*model.Request // open requests to undo it

	UndoResult record.UndoState // see record.UndoResult

	lockedOut map[string]bool // see lockedOutHosts
}

// Failed returns the number of hosts that failed or were unreachable.
func (h *runHead) Failed() int { return h.Counts.Failed + h.Counts.Unreachable }

// Unfinished is Failed plus the hosts that the run stopped or never started.
func (h *runHead) Unfinished() int { return h.Failed() + h.StoppedHosts.Len() }

// LogURL returns the address of a task in the log.
func (h *runHead) LogURL(task int) string {
	return fmt.Sprintf("/runs/%s/log?at=t%d#t%[2]d", h.ID, task)
}

func inCheckMode(s *record.Summary) bool { return s.Hosts != nil && s.Check }

// viewRun gives the head and the report of a run to do, which must not keep the report: that of a
// run in progress changes. Unless diffs are wanted and affordable, a finished run's has none.
func (p *runPages) viewRun(r *http.Request, tab string, diffs bool, do func(*Page, *runHead, *record.Report)) error {
	ctx, id := r.Context(), r.PathValue("run")
	page, head := &Page{Section: "runs"}, &runHead{ID: id, Tab: tab}
	var view func(func(*record.Report, uint64))
	if going := p.Live.Find(ctx, id); going != nil {
		page.Live, view = "/live/"+id, going.View
	} else {
		report, err := p.finishedReport(r, id, diffs)
		if err != nil {
			return err
		}
		if report.State == record.StateRunning { // it has only just started
			page.Live = "/live/" + id
		}
		view = func(do func(*record.Report, uint64)) { do(report, 0) }
	}
	// Queries stay outside view, which holds up the reading of the record.
	var source *record.Source
	view(func(report *record.Report, _ uint64) {
		head.Run, source = report.Run, report.Source
		if report.End != nil {
			source = cmp.Or(report.End.Source, source)
		}
	})
	head.Commit, head.Dirty = p.commitOfRun(ctx, head.Run, source), source != nil && source.Dirty
	head.Before, _ = p.History.Index.PreviousRun(ctx, id) // without it, there is no link
	if head.For = p.requestOfRun(r, id, head.Run.Request); head.For != nil && page.Live != "" {
		head.May = p.Services.Requests.MayCancel(ctx, head.For)
	} else if head.For != nil {
		head.May = p.Services.Requests.MayRun(ctx, head.For.Project, head.For.Job)
	}
	if head.For != nil && head.For.Options.Undo != nil {
		head.UndoOf = head.For.Options.Undo.Run
	}
	if tab == "run" {
		head.Later, head.Undoing = p.laterReversals(ctx, id, head.For)
	}
	if tab == "run" && head.For != nil {
		head.ReleaseNote, head.PendingHosts = p.releaseNote(ctx, head.For), p.pendingInPlan(ctx, head.For)
	}
	expected := 0
	if page.Live != "" && head.Before != "" {
		if _, s, err := p.History.Summary(ctx, head.Before); err == nil && s.End != nil {
			expected = s.End.Tasks
		}
	}
	view(func(report *record.Report, version uint64) {
		report, _ = report.WithProgress()
		head.fill(report, expected)
		if head.For != nil && head.For.LeavesHostsPending() {
			head.PendingHosts = slices.Concat(head.PendingHosts, report.PendingHosts())
		}
		page.Title, page.Version = head.Title, version
		do(page, head, report)
	})
	return nil
}

func (p *runPages) finishedReport(r *http.Request, id string, diffs bool) (*record.Report, error) {
	log, err := p.outline(r, id)
	switch {
	case err != nil:
		return nil, err
	case log.Damage != nil && diffs:
		return nil, log.Damage
	case log.Report == nil || diffs && !log.Large():
		return p.History.SharedReport(r.Context(), id)
	}
	return log.Report, nil
}

func (p *runPages) outline(r *http.Request, id string) (*runlog.Log, error) {
	_, s, err := p.History.Summary(r.Context(), id)
	if err != nil {
		return nil, err
	}
	return p.logs.Open(s)
}

func (h *runHead) fill(r *record.Report, expectedTasks int) {
	h.Title, h.State, h.Check, h.Asked, h.Took = runindex.Title(r.Summary), runindex.StateOf(r), inCheckMode(r.Summary), r.Hosts, r.Took()
	if r.End != nil && r.End.Error == model.NoTargetError {
		h.State = record.StateNoHosts
	}
	if h.State == record.StateInterrupted && h.For != nil && h.For.Cause == model.CauseCanceled {
		h.State = record.StateCancelled
	}
	h.Label = runLabel(h.State, h.Check)
	if h.State.HasNoHosts() && r.CauseKind() == record.NoTaskRan {
		h.Label = noTaskLabel
	}
	h.StoppedHosts, h.lockedOut = runindex.StoppedHostsOf(r), lockedOutHosts(r)
	recaps := r.Recaps()
	h.Counts, h.Paths, h.Cut, h.Incomplete = record.Count(recaps), runlog.PathsOf(r), r.Cut, r.End.Incomplete()
	h.Inventory, h.From = h.Paths.Text(runindex.InventoryName(r.Summary)), record.Dir(filepath.Dir(r.Path)).From(r.ID)
	if user, project := model.SplitSender(h.From); project != "" {
		h.From = user + " for the project " + project
	}
	recaps = h.StoppedHosts.AddTo(recaps)
	counts := h.Counts
	if !h.State.Succeeded() { // the total includes the hosts that the run did not reach
		counts = record.Count(recaps)
	}
	if h.Sentence = sentence(h.State, counts); h.Sentence == string(h.State) { // the status label says it
		h.Sentence = ""
	} else if h.Check && r.State == record.StateChanged && h.State == record.StateOK {
		h.Sentence = "No host differs, but a run would restart services or refresh package lists"
	} else if h.Check && r.State == record.StateChanged {
		h.Sentence = hostsOf(h.Counts.Changed, h.Counts, "would change")
	}
	h.Health = runindex.HealthOf(r).Health
	if r.State != record.StateRunning {
		h.Drained = record.StillDrained(r.Health)
	}
	h.Reversals = runindex.ReversalsOf(r)
	if len(r.Undone) > 0 {
		h.UndoOf, h.Sentence = strings.TrimSuffix(r.Undone[0].Run, wire.RevertSuffix), undoSentence(h.Reversals)
		h.UndoResult = r.UndoResult()
	}
	if r.State == record.StateRunning {
		if h.Going = activeRunOf(r); h.Going.Number <= expectedTasks {
			h.Going.Of = expectedTasks
		}
		recaps, _ = h.Going.withWaiting(recaps)
	}
	h.HostCount = len(recaps)
}

// runTab serves a tab of a run from its report. data returns what the template needs, or
// says which parameter is invalid.
func (p *runPages) runTab(w http.ResponseWriter, r *http.Request, tab string, data func(*runHead, *record.Report) (any, error)) error {
	var page *Page
	var invalid error
	var body []byte
	var key mainKey
	part := r.Header.Get(partOnly) != ""
	err := p.viewRun(r, tab, tab == "run", func(p2 *Page, head *runHead, report *record.Report) {
		page, key = p2, mainKey{mainSlot{r.URL.RequestURI(), model.PermissionsFrom(r.Context()).Key()}, p2.Version, part, head.May}
		if page.Live != "" && part { // many readers want the same after each change
			if kept, ok := p.mains.Get(key.mainSlot); ok && kept.mainKey == key {
				body = kept.body
			}
		}
		if body == nil {
			page.Data, invalid = data(head, report)
		}
	})
	if err = cmp.Or(err, invalid); err != nil {
		return err
	}
	if page.Live == "" || !part {
		return p.show(w, r, http.StatusOK, tab, page)
	}
	if body == nil {
		page.Person = auth.From(r.Context())
		if body, err = p.execute(tab, page, part); err != nil {
			return err
		}
		p.mains.Add(key.mainSlot, keptMain{key, body})
	}
	write(w, http.StatusOK, body)
	return nil
}

// requestOfRun returns the request for which this server started a run, or nil.
func (p *views) requestOfRun(r *http.Request, id string, number int64) *model.Request {
	if number == 0 {
		return nil
	}
	q, err := p.Services.Requests.Request(r.Context(), number)
	if err != nil || q.Run != id { // the record is of another server, or older than what is kept of requests
		return nil
	}
	return q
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

// sentence summarizes the result of a run.
func sentence(s record.State, c record.Counts) string {
	switch {
	case s == record.StateOK && c.Unreachable > 0:
		return fmt.Sprintf("%s, %d offline", hostsOf(c.OK, c, "ok"), c.Unreachable)
	case s == record.StateChanged && c.Unreachable > 0:
		return fmt.Sprintf("%s, %d offline", hostsOf(c.Changed, c, "changed"), c.Unreachable)
	case s == record.StateOK:
		return formatCount(c.Hosts(), "host") + " ok"
	case s == record.StateChanged:
		return hostsOf(c.Changed, c, "changed")
	case s != record.StateSomeFailed && s != record.StateSomeUnreachable && s != record.StateFailed:
	case c.Failed > 0 && c.Unreachable > 0:
		return fmt.Sprintf("%s, %d unreachable", hostsOf(c.Failed, c, "failed"), c.Unreachable)
	case c.Failed > 0:
		return hostsOf(c.Failed, c, "failed")
	case c.Unreachable > 0:
		return hostsOf(c.Unreachable, c, "unreachable")
	}
	return string(s)
}

func hostsOf(n int, c record.Counts, what string) string {
	if n == c.Hosts() {
		return formatCount(n, "host") + " " + what
	}
	return fmt.Sprintf("%s of %s %s", thousands.Format(n), formatCount(c.Hosts(), "host"), what)
}
