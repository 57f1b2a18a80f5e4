package record

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/events"
)

// Report summarizes what happened in a recorded run.
type Report struct {
	*Summary
	Source *Source // nil where the project is in no repository
	// Wrong has the failures and unreachable hosts, and Changed the changes: each once, with its
	// hosts, those with the most hosts first.
	Wrong, Changed []*Finding
	NotEvaluated   []*Finding    // the tasks that strict_check skipped, in order
	Tasks          []*TaskReport // in order
	Spent          Spent
	Facts          []*Facts
	Health         []Health // in order
	// Files and Inputs are those of the Files line.
	Files, Inputs map[string]string
	Kept          []string // of the same line
	Reads         *Reads   // nil unless a server has started the run
	// Updates joins the lines of that type. It is nil unless the run collects updates.
	Updates *Updates
	// Stopping are the hosts that were running tasks when the run was interrupted, and have not
	// stopped; Silent are those that did not answer.
	Stopping, Silent []string
	Interrupted      int // how many were at work then
	// Aborted says that a play ended with no host left, as after an error with any_errors_fatal.
	Aborted bool
	// HasPlan says that the run has made a plan.
	HasPlan bool
	// Cut says that the run was too long for a report, which has the beginning alone.
	Cut bool
	// Weight is about how many bytes of memory the report takes.
	Weight int
	reversals

	warnings []string        // before the first task
	patterns []string        // of plays that matched no host
	offline  map[string]bool // see HostRecap

	withPackageChanges map[string]bool // by host, according to the Changes lines

	progress     *Progress // the last line, until its task ends
	progressTask *TaskReport
}

// PendingHosts returns the sorted hosts that a run of a job with converge did not reach.
func (r *Report) PendingHosts() (hosts []string) {
	if r.Hosts != nil {
		hosts = slices.Clone(r.Offline)
	}
	for _, h := range r.Recaps() {
		if h.Offline {
			hosts = append(hosts, h.Host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// StateNotEvaluated is the state of a Finding that strict_check skipped. No run has it.
const StateNotEvaluated State = "not evaluated"

// Finding is one thing that happened, and where.
type Finding struct {
	Task    string `json:"task"`
	Number  int    `json:"-"`              // of the task, see TaskReport
	Path    string `json:"path,omitempty"` // FILE:LINE
	State   State  `json:"state"`          // failed, unreachable or changed
	Message string `json:"message,omitempty"`
	// Diff is the difference on the first of the hosts; Varied says that others had others.
	Diff   string   `json:"diff,omitempty"`
	Varied bool     `json:"varied,omitempty"`
	Hosts  []string `json:"hosts"`
	// Unjudged is why check mode cannot tell whether the task would really change this.
	Unjudged string `json:"unjudged,omitempty"`
	// By is who had changed it before, by host, where check mode would change it back.
	By map[string]*events.Cause `json:"changed_by,omitempty"`
	// Inputs has the Input of each result or item that would change a host, by host.
	Inputs map[string][]string `json:"-"`
	// Triggered marks a handler, or a task that runs only if another one changed something.
	Triggered bool `json:"-"`
	// OnlyRefreshes marks a change that only refreshes the package lists, on all of its hosts.
	OnlyRefreshes bool `json:"-"`
	// OnlyRestarts marks a change that only restarts or reloads services, on all of its hosts.
	OnlyRestarts bool `json:"-"`
	// Rescued has the hosts on which a rescue section has handled the failure.
	Rescued map[string]bool `json:"-"`

	same [sha256.Size]byte // of what Diff is made of
}

// TaskReport is how a task went in one play, or in one batch of its hosts.
type TaskReport struct {
	ID     uint64 `json:"-"`
	Number int    `json:"-"` // its place in the run, from 1
	Name   string `json:"task"`
	Action string `json:"-"`
	Path   string `json:"path,omitempty"`
	Wall   int64  `json:"milliseconds"`
	At     int64  `json:"-"` // when it began
	// Handler marks a handler.
	Handler   bool `json:"-"`
	Delegated bool `json:"-"`
	// Play is the one that it belongs to.
	Play *Play `json:"-"`
	// Unjudged is why check mode cannot tell what the task would do.
	Unjudged string `json:"unjudged,omitempty"`
	// Outcomes has a character for each host of the play, in its order. Trailing hosts
	// without one may be left out.
	Outcomes []byte `json:"-"`
	// ByCondition has the hosts of Outcomes.ByCondition.
	ByCondition map[string]bool `json:"-"`

	delegate string // unless a result names another
	noLog    bool
}

// ByHost gives each host of the task with its outcome.
func (t *TaskReport) ByHost(yield func(host string, outcome byte) bool) {
	for i, c := range t.Outcomes {
		if c != None && !yield(t.Play.Hosts[i], c) {
			return
		}
	}
}

// Read reads a whole record.
func (d Dir) Read(id string) (*Report, error) { return d.Each(id, nil) }

// Each reads a whole record, and gives each result to do, with its task. A nil do is
// not called.
func (d Dir) Each(id string, do func(*TaskReport, *Result)) (*Report, error) {
	s, err := d.Summary(id)
	if err != nil {
		return nil, err
	}
	r, err := Open(s.Path)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	b := NewBuilder(s)
	for {
		l, err := r.Next()
		if err != nil {
			return nil, err
		}
		if l == nil {
			return b.Report(), nil
		}
		b.Line(l)
		if b.out.Cut && do == nil { // the summary has the end already
			return b.Report(), nil
		}
		if result, ok := l.(*Result); ok && do != nil {
			if t := b.tasks[result.Task]; t != nil {
				do(t, result)
			}
		}
	}
}

// Builder makes a report of a record's lines, also while they still come. It is used by
// one goroutine at a time.
type Builder struct {
	out         *Report
	play        *Play
	tasks       map[uint64]*TaskReport // of the play
	packageSets map[int]bool           // the values of Changes.Set that have a package
	found       map[string]*Finding
	items       map[string][]*Result // of a host, since its last task ended
	names       map[string]string    // of hosts: each is kept once

	inventory inventoryAttempts
	hosts     *Hosts       // the last line
	described []*Inventory // also those before a resume, which does not repeat finished plays
	isMerged  bool         // out.Hosts has all of described
	members   int          // the sum of their sizes
}

// Bounds of a report: a record may come from elsewhere.
const (
	maxWeight = 256 << 20
	maxTasks  = 50_000
)

// weigh counts memory that the report takes. some is for what a value takes beside its
// texts.
func (b *Builder) weigh(some int, texts ...string) {
	for _, t := range texts {
		some += len(t)
	}
	b.out.Weight += some
	b.out.Cut = b.out.Cut || b.out.Weight > maxWeight
}

// NewBuilder begins the report of a run.
func NewBuilder(s *Summary) *Builder {
	return &Builder{out: &Report{Summary: s, offline: map[string]bool{}}, tasks: map[uint64]*TaskReport{}, found: map[string]*Finding{}, items: map[string][]*Result{}, names: map[string]string{}}
}

// Report is what the lines so far say. Later lines change it.
func (b *Builder) Report() *Report {
	if b.hosts != nil && !b.isMerged {
		b.out.Hosts, b.isMerged = b.hosts.with(b.described), true
	}
	for _, list := range [][]*Finding{b.out.Wrong, b.out.Changed} {
		slices.SortStableFunc(list, func(a, b *Finding) int { return cmp.Compare(len(b.Hosts), len(a.Hosts)) })
	}
	return b.out
}

// Line takes the next line.
func (b *Builder) Line(l Line) {
	if b.out.Cut {
		switch l.(type) {
		case *Run, *Inventory, *End:
		default:
			return
		}
	}
	switch l := l.(type) {
	case *Hosts:
		b.out.Hosts, b.hosts, b.isMerged = l, l, false
	case *Inventory:
		b.describe(l)
	case *Source:
		b.out.Source = l
	case *Progress:
		b.out.progress, b.out.progressTask = l, b.tasks[l.Task]
	case *Play:
		b.out.progress = nil
		b.play, b.tasks = l, map[uint64]*TaskReport{}
		b.weigh(100, l.Name)
		b.weigh(16*len(l.Hosts), l.Hosts...)
	case *Task:
		b.out.progress = nil
		if b.tasks[l.ID] != nil || b.play == nil { // meta tasks begin once for each host
			return
		}
		t := &TaskReport{ID: l.ID, Number: len(b.out.Tasks) + 1, Name: l.Name, Action: l.Action, Path: l.Path, At: l.At, Play: b.play, Handler: l.Handler, Unjudged: clip(l.Unjudged)}
		t.Delegated = l.Delegate != ""
		t.delegate, t.noLog = l.Delegate, l.NoLog
		b.tasks[l.ID] = t
		b.out.Tasks = append(b.out.Tasks, t)
		b.weigh(400, t.Name, t.Action, t.Path, t.Unjudged, t.delegate)
		b.out.Cut = b.out.Cut || len(b.out.Tasks) >= maxTasks
	case *Files:
		if b.out.Files == nil {
			b.out.Files, b.out.Inputs = map[string]string{}, map[string]string{}
		}
		b.out.Kept = append(b.out.Kept, l.Kept...)
		b.weigh(16*len(l.Kept), l.Kept...)
		for digest, hosts := range l.Inputs {
			b.out.Inputs[digest] = hosts
			b.weigh(100, digest, hosts)
		}
		for name, digest := range l.Files {
			b.out.Files[name] = digest
			b.weigh(100, name, digest)
		}
	case *Reads:
		if l.check() == nil { // else the run says nothing about its inputs
			b.out.Reads = l
			b.weigh(2 * l.Size())
		}
	case *Changes:
		b.packageChanges(l)
	case *Plan:
		b.out.HasPlan = true
	case *Updates:
		b.updates(l)
	case *Health:
		b.out.Health = append(b.out.Health, *l)
		b.weigh(200, l.Host, l.Message, l.Baseline)
		b.weigh(16*len(l.Stopped), l.Stopped...)
	case *Message:
		b.warning(l)
	case *Undone, *Lockout:
		b.reversal(l)
	case *NoHosts:
		b.out.Aborted = b.out.Aborted || l.Left
		if !l.Left && b.play != nil && b.play.Pattern != "" && len(b.out.patterns) < maxEarlyWarnings {
			b.out.patterns = append(b.out.patterns, clip(b.play.Pattern))
		}
	case *Outcomes:
		b.outcomes(l)
	case *Result:
		b.result(l)
	case *Facts:
		b.out.Facts = append(b.out.Facts, l)
		b.weigh(100, l.Host)
	case *Run: // a resumed run goes on behind its end
		if b.out.Begun.IsZero() {
			l.ID = b.out.ID // a record is found by its name, whatever it says
			b.out.Run = l
		}
		if l.Resumed && b.out.End != nil && b.out.State != StateRunning {
			b.out.End = nil
		}
	case *Stopping:
		b.out.Stopping, b.out.Interrupted = l.Hosts, len(l.Hosts)
		b.weigh(16*len(l.Hosts), l.Hosts...)
	case *Stopped:
		if i := slices.Index(b.out.Stopping, l.Host); i >= 0 {
			b.out.Stopping = slices.Delete(b.out.Stopping, i, i+1)
			if l.Silent {
				b.out.Silent = append(b.out.Silent, l.Host)
			}
		}
	case *End:
		b.out.End, b.out.State = l, l.State
	}
}

func (b *Builder) outcomes(l *Outcomes) {
	t := b.tasks[l.Task]
	if t == nil {
		return
	}
	if l.Wall > 0 { // the task has ended
		b.out.progress = nil
	}
	t.Wall += l.Wall
	for i := range min(len(l.Outcomes), len(b.play.Hosts)) {
		if l.Outcomes[i] == None {
			continue
		}
		for len(t.Outcomes) <= i {
			t.Outcomes = append(t.Outcomes, None)
			b.out.Weight++
		}
		t.Outcomes[i] = l.Outcomes[i]
	}
	for _, i := range Numbers(l.ByCondition, len(b.play.Hosts)) {
		if t.ByCondition == nil {
			t.ByCondition = map[string]bool{}
		}
		t.ByCondition[b.play.Hosts[i]] = true
		b.weigh(30)
	}
	s, sum := l.Spent, &b.out.Spent
	if s != nil {
		sum.Render, sum.Connect, sum.Wire, sum.Host, sum.Wait = sum.Render+s.Render, sum.Connect+s.Connect, sum.Wire+s.Wire, sum.Host+s.Host, sum.Wait+s.Wait
	}
}

func (b *Builder) result(l *Result) {
	if l.NotEvaluated {
		b.add(l, StateNotEvaluated, "")
	}
	if l.Kind == kindItem {
		b.items[l.Host] = append(b.items[l.Host], l)
		b.weigh(itemWeight + len(l.Result))
		return
	}
	if l.Kind != "" || l.Outcome == "" {
		return
	}
	items := b.items[l.Host]
	delete(b.items, l.Host)
	for _, it := range items {
		b.out.Weight -= itemWeight + len(it.Result)
	}
	b.noteChanges(l, items)
	var state State
	switch l.Outcome[0] {
	case Failed:
		state = StateFailed
	case Unreachable:
		state = StateUnreachable
		b.out.offline[l.Host] = l.Offline
	default:
		return
	}
	said := false
	for _, it := range items {
		if it.Outcome != "" && (it.Outcome[0] == Failed || it.Outcome[0] == Unreachable) {
			said = true
			b.noteRescue(b.add(it, state, delegateNote(b.tasks[l.Task], it)+MessageOf(it)), l)
		}
	}
	if !said {
		b.noteRescue(b.add(l, state, delegateNote(b.tasks[l.Task], l)+MessageOf(l)), l)
	}
}

// noteChanges adds what a task has changed, also in the items of a loop that did not succeed.
func (b *Builder) noteChanges(l *Result, items []*Result) {
	isChanged := func(r *Result) bool { return r.Outcome == string(Changed) }
	partlyChanged := l.Outcome != string(OK) && slices.ContainsFunc(items, isChanged)
	if !isChanged(l) && !partlyChanged {
		return
	}
	for _, it := range items {
		if l.ChangedBy == nil {
			l.ChangedBy = it.ChangedBy
		}
	}
	changesMore := func(r *Result) bool { return isChanged(r) && !r.OnlyRestarts }
	l.OnlyRestarts = l.OnlyRestarts || (slices.ContainsFunc(items, isChanged) && !slices.ContainsFunc(items, changesMore))
	f := b.add(l, StateChanged, "")
	f.OnlyRefreshes = f.OnlyRefreshes && l.onlyRefreshes()
	b.change(f, append(items, l))
}

// noteRescue updates Finding.Rescued from the result of a whole task.
func (b *Builder) noteRescue(f *Finding, l *Result) {
	if !l.Rescued {
		delete(f.Rescued, l.Host)
		return
	}
	if f.Rescued == nil {
		f.Rescued = map[string]bool{}
	}
	f.Rescued[l.Host] = true
	b.weigh(50, l.Host)
}

// itemWeight is what the result of an item takes beside its body.
const itemWeight = 300

func (b *Builder) add(l *Result, state State, message string) *Finding {
	t := b.tasks[l.Task]
	if t == nil {
		t = &TaskReport{}
	}
	// Results that differ only by the names of their hosts count as equal.
	if len(l.Host) >= 3 {
		message = strings.ReplaceAll(message, l.Host, "HOST")
	}
	key := fmt.Sprint(t.ID, "\x00", t.Path, "\x00", state, "\x00", message)
	onlyRestarts := state == StateChanged && l.OnlyRestarts
	if onlyRestarts { // the same task may have to start the service on other hosts
		key += "\x00restarts"
	}
	f := b.found[key]
	if f == nil {
		f = &Finding{Task: t.Name, Number: t.Number, Path: t.Path, State: state, Message: message, Unjudged: t.Unjudged, Triggered: t.Handler}
		b.found[key] = f
		b.weigh(300, key, message)
		switch state {
		case StateChanged:
			f.OnlyRefreshes = true // until noteChanges sees another result
			f.OnlyRestarts = onlyRestarts
			b.out.Changed = append(b.out.Changed, f)
		case StateNotEvaluated:
			b.out.NotEvaluated = append(b.out.NotEvaluated, f)
		default:
			b.out.Wrong = append(b.out.Wrong, f)
		}
	}
	if n := len(f.Hosts); n == 0 || f.Hosts[n-1] != l.Host {
		name, ok := b.names[l.Host]
		if !ok {
			name, b.names[l.Host] = l.Host, l.Host
			b.weigh(50, name)
		}
		f.Hosts = append(f.Hosts, name)
		b.weigh(16)
		if by := l.ChangedBy; by != nil {
			if f.By == nil {
				f.By = map[string]*events.Cause{}
			}
			f.By[name] = &events.Cause{Who: Cell(clip(by.Who)), At: by.At, Command: Cell(clip(by.Command)), Guess: by.Guess}
			b.weigh(200, by.Who, by.Command)
		}
	}
	return f
}

// Word is an outcome as a word, "" for none.
func Word(c byte) string {
	switch c {
	case OK:
		return "ok"
	case Changed:
		return "changed"
	case Skipped:
		return "skipped"
	case Failed:
		return "failed"
	case Ignored:
		return "failed, ignored"
	case Unreachable:
		return "unreachable"
	}
	return ""
}

func (r *Report) recaps() []*HostRecap {
	if r.End != nil {
		return r.End.Hosts
	}
	byHost := map[string]*HostRecap{}
	var play *Play
	var places []*HostRecap // of the hosts of the play
	for _, t := range r.Tasks {
		if t.Play != play {
			play, places = t.Play, make([]*HostRecap, len(t.Play.Hosts))
		}
		for i, c := range t.Outcomes {
			if c == None {
				continue
			}
			h := places[i]
			if h == nil {
				name := play.Hosts[i]
				if h = byHost[name]; h == nil {
					h = &HostRecap{Host: name, Offline: r.offline[name]}
					byHost[name] = h
				}
				places[i] = h
			}
			switch c {
			case OK:
				h.OK++
			case Changed:
				h.OK++
				h.Changed++
			case Skipped:
				h.Skipped++
			case Failed:
				h.Failed++
			case Ignored:
				h.OK++
				h.Ignored++
			case Unreachable:
				h.Unreachable++
			}
		}
	}
	return slices.SortedFunc(maps.Values(byHost), func(a, b *HostRecap) int { return strings.Compare(a.Host, b.Host) })
}

// Counts are how many hosts are in each state.
type Counts struct {
	OK          int `json:"ok"`
	Changed     int `json:"changed"`
	Failed      int `json:"failed"`
	Unreachable int `json:"unreachable"`
}

// Count counts hosts by their states.
func Count(hosts []*HostRecap) Counts {
	var c Counts
	for _, h := range hosts {
		switch h.State() {
		case StateFailed:
			c.Failed++
		case StateUnreachable:
			c.Unreachable++
		case StateChanged:
			c.Changed++
		default:
			c.OK++
		}
	}
	return c
}

// Hosts is how many there are.
func (c Counts) Hosts() int { return c.OK + c.Changed + c.Failed + c.Unreachable }
