package record

import (
	"encoding/json"
	"math/bits"
	"slices"
	"strings"
	"time"

	"volant/controller/report/events"
	"volant/internal/lazyregexp"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/internal/shorten"
)

// step is the task that runs at the moment. It collects what its next Outcomes line will
// contain.
type step struct {
	task     *events.Task
	outcomes []byte // by the hosts of the play
	took     []byte
	last     int // the host of outcomes that ended last; -1: none
	wall     time.Duration
	spent    events.Timing

	byCondition []int // see Outcomes

	items  []string // a text for each host that ended
	labels []any    // of the items, on hosts that have the usual ones
	other  map[string][]json.RawMessage

	// running is by host, since the events of slow hosts alternate with every strategy.
	running map[string]unfinished
}

// unfinished is what a host has reported of a task that has not ended there.
type unfinished struct {
	items  []byte
	labels []any
	diff   bool // was shown for its next item or result
}

func newStep(t *events.Task) *step { return &step{task: t, last: -1} }

func (s *step) setRunning(host string, u unfinished) {
	if s.running == nil {
		s.running = map[string]unfinished{}
	}
	s.running[host] = u
}

// setDiff notes whether a diff was shown for the next item or result of a host.
func (s *step) setDiff(host string, shown bool) {
	if u := s.running[host]; u.diff != shown {
		u.diff = shown
		s.setRunning(host, u)
	}
}

// current is the task that runs at the moment.
func (r *Recorder) current() *events.Task {
	if r.step == nil {
		return &events.Task{}
	}
	return r.step.task
}

// stepOf returns the step of a task. With the strategy "free", results of several tasks
// alternate, so this may begin a new step.
func (r *Recorder) stepOf(t *events.Task) *step {
	if r.step == nil || r.step.task.ID != t.ID {
		r.endStep()
		r.step = newStep(t)
	}
	return r.step
}

// split writes a line of the outcomes so far, and continues the same task on a new one.
func (r *Recorder) split() *step {
	s := r.step
	if s == nil || s.last < 0 {
		return s
	}
	next := newStep(s.task)
	next.running = s.running
	r.endStep()
	r.step = next
	return next
}

// begin writes the line of a task.
func (r *Recorder) begin(t *events.Task) {
	r.endStep()
	r.step = newStep(t)
	switch {
	case !r.known[t.ID]:
		r.tasks++
	case r.turns: // another host comes to it
		return
	}
	if r.known != nil {
		r.known[t.ID] = true
	}
	names := r.Secrets.ofName(t.Templated)
	l := &Task{
		ID: t.ID, Name: names.name(t.Name), Bare: names.name(t.Bare), Role: t.Role, Action: t.Action, Path: t.Path, Register: t.Register,
		Delegate: t.DelegateTo, Loop: t.Loop, NoItems: t.NoItems, Include: t.Include, Handler: t.Handler, Implicit: t.Implicit, Check: t.Check, Diff: t.Diff,
		NoLog: t.NoLog, NoLogSet: t.NoLogSet, IgnoreUnreachable: t.IgnoreUnreachable, Unjudged: t.Unjudged, Throttle: t.Throttle, At: r.at(),
	}
	if l.Bare == l.Name {
		l.Bare = ""
	}
	if r.Args && t.Args != nil && !t.NoLog && !t.NoLogSet {
		l.Args = r.Secrets.args(t.Args())
	}
	r.Line(l)
}

// maxArgs bounds the text of a task's arguments.
const maxArgs = 1 << 10

// nextArgument is where another argument of a task begins.
var nextArgument = lazyregexp.New(`, \w+=`)

// args are a task's arguments as they are shown, without secrets.
func (s *Secrets) args(text string) string {
	text = s.kept(text)
	var b strings.Builder
	for {
		at := secretArgument.FindStringSubmatchIndex(text)
		if at == nil {
			break
		}
		b.WriteString(text[:at[3]] + Hidden)
		text = text[at[3]:]
		if next := nextArgument.FindStringIndex(text); next != nil { // values may have blanks
			text = text[next[0]:]
		} else {
			text = ""
		}
	}
	return shorten.Text(b.String()+text, maxArgs, "...")
}

// item records the outcome of one item of a loop.
func (r *Recorder) item(e events.Item) {
	s := r.stepOf(e.Task)
	c := outcomeOf(e.Outcome, false)
	if r.turns {
		o := e.Outcome
		if r.plain(s, e.Host, e.Task, o, c) { // its character and its label
			short := *o
			short.Mark = nil // the label is hidden already
			short.Value = value.DictOf("changed", c == Changed, "_ansible_item_label", label(o), "_ansible_no_log", o.Value != nil && value.Truth(o.Value.Lookup("_ansible_no_log")))
			o = &short
		}
		r.writeResult(kindItem, e.Host, e.Task, o, c)
		r.step.setDiff(e.Host, false)
		return
	}
	if !r.plain(s, e.Host, e.Task, e.Outcome, c) {
		r.writeResult(kindItem, e.Host, e.Task, e.Outcome, c)
	}

	u := s.running[e.Host]
	if u.items == nil { // most hosts have as many items as the others
		u.items, u.labels = make([]byte, 0, len(s.labels)), make([]any, 0, len(s.labels))
	}
	s.setRunning(e.Host, unfinished{items: append(u.items, c), labels: append(u.labels, label(e.Outcome))})
}

// label is what an item is called, nil for one that is hidden.
func label(o *events.Outcome) any {
	if o.Value == nil || value.Truth(o.Value.Lookup("_ansible_no_log")) {
		return nil
	}
	if o.Mark.HidesArguments() {
		return Hidden
	}
	if v, ok := o.Value.Get("_ansible_item_label"); ok {
		return v
	}
	return o.Value.Lookup("item")
}

// shareLabels reports whether the common labels start with those of a host. It extends them if the
// host only has more.
func (s *step) shareLabels(labels []any) bool {
	n := min(len(labels), len(s.labels))
	if !slices.EqualFunc(labels[:n], s.labels[:n], value.Equal) {
		return false
	}
	s.labels = append(s.labels, labels[n:]...)
	return true
}

// result records the outcome of a task on a host.
func (r *Recorder) result(e events.Result) {
	r.gathered(&e)
	s := r.stepOf(e.Task)
	at := r.place(s.last, e.Host)
	if at >= 0 && at <= s.last { // the order of hosts is lost: a new line keeps it
		s = r.split()
	}
	c := outcomeOf(e.Outcome, e.IgnoreErrors)
	if at < 0 || !r.plain(s, e.Host, e.Task, e.Outcome, c) {
		r.writeResult("", e.Host, e.Task, e.Outcome, c)
	}
	loop := s.running[e.Host]
	delete(s.running, e.Host)
	if at < 0 {
		return
	}
	s.outcomes, s.took = padded(s.outcomes, at+1), padded(s.took, at+1)
	s.outcomes[at], s.took[at] = c, tookChar(e.Timing.Total)
	s.last = at
	if c == Skipped && e.Task.Check && e.Task.Unjudged != "" && skippedByCondition(e.Value) {
		s.byCondition = append(s.byCondition, at)
	}
	r.progress.set(e.Task.ID, at, c)
	s.items = append(s.items, string(loop.items))
	if !s.shareLabels(loop.labels) {
		if s.other == nil {
			s.other = map[string][]json.RawMessage{}
		}
		s.other[e.Host] = r.Secrets.of(e.Host).labels(loop.labels)
	}
	t := &e.Timing
	s.spent.Render += t.Render + t.Union
	s.spent.Connect += t.Connect
	s.spent.Wire += t.Wire
	s.spent.Host += t.Host
	s.spent.Barrier += t.Barrier + t.Queue
}

// skippedByCondition reports whether a real run would also have skipped a task, or all of its
// items.
func skippedByCondition(result *value.Dict) bool {
	if result == nil {
		return false
	}
	if condition, has := result.Get("false_condition"); has {
		return !strings.Contains(value.Str(condition), "check_mode")
	}

	items, isLoop := result.Lookup("results").(*value.List)
	if !isLoop {
		return false
	}
	for _, item := range items.Items {
		if itemResult, _ := item.(*value.Dict); !skippedByCondition(itemResult) {
			return false
		}
	}
	return true
}

// padding is what padded appends.
var padding = strings.Repeat(string(None), 256)

// padded extends the characters of hosts with None, to a length of at least n.
func padded(hosts []byte, n int) []byte {
	hosts = slices.Grow(hosts, max(0, n-len(hosts)))
	for len(hosts) < n {
		hosts = append(hosts, padding[:min(len(padding), n-len(hosts))]...)
	}
	return hosts
}

func (s *Secrets) labels(list []any) []json.RawMessage {
	var out []json.RawMessage
	for _, l := range list {
		if result, ok := l.(*value.Dict); ok {
			l = s.withShortDiffs(result)
		}
		out = append(out, s.body(l))
	}
	return out
}

// place is where a host stands in the play, or -1. It usually follows the previous one.
func (r *Recorder) place(previous int, host string) int {
	if r.play == nil {
		return -1
	}
	if next := previous + 1; next < len(r.play.Hosts) && r.play.Hosts[next] == host {
		return next
	}
	if r.index == nil {
		r.index = make(map[string]int, len(r.play.Hosts))
		for i, h := range r.play.Hosts {
			r.index[h] = i
		}
	}
	if i, ok := r.index[host]; ok {
		return i
	}
	return -1
}

// outcomeOf is the character of an outcome.
func outcomeOf(o *events.Outcome, ignored bool) byte {
	switch o.Status {
	case events.Failed:
		if ignored {
			return Ignored
		}
		return Failed
	case events.Unreachable:
		return Unreachable
	case events.Skipped:
		return Skipped
	case events.OK:
		if o.Value != nil && value.Truth(o.Value.Lookup("changed")) {
			return Changed
		}
	}
	return OK
}

// tookChar is the character of a duration: each letter is twice the one before.
func tookChar(d time.Duration) byte {
	return 'a' + byte(min(bits.Len64(uint64(max(0, d.Milliseconds()))), 25))
}

// plain reports whether the character of an outcome says all there is to record.
func (r *Recorder) plain(s *step, host string, t *events.Task, o *events.Outcome, c byte) bool {
	switch {
	case c != OK && c != Skipped, r.KeepAll, o.Err != nil, len(o.Warnings) > 0, len(o.Deprecations) > 0:
		return false
	case t.DelegateTo != "" && t.DelegateTo != host: // the place is shown, which each host may have its own of
		return false
	case t != s.task && (t.DelegateTo != s.task.DelegateTo || t.NoLog != s.task.NoLog):
		return false
	}
	return o.Value == nil || o.Value.Lookup("_ansible_verbose_always") != true
}

// writeResult writes a Result line for an outcome that needs more than its character.
func (r *Recorder) writeResult(kind, host string, t *events.Task, o *events.Outcome, c byte) {
	now := r.turns && kind != ""
	if now {
		r.split()
	}
	hider := r.Secrets.of(host)
	shown := events.Shown(t, o)
	if hider.Active() {
		masking.ResplitLines(shown, shown, hider.Hide)
	}
	if kind == "" && t.Loop && shown.Has("results") {
		shown.Set("results", value.ListOf()) // its items have lines of their own
	}
	if _, facts := gathers(t); facts && !r.KeepAll {
		shown.Delete("ansible_facts") // they are kept once for each content
	}
	s := r.step
	l := &Result{
		Task: t.ID, Host: host, Kind: kind, Now: now, Outcome: string(rune(c)), At: r.at(), Took: o.Timing.Total.Milliseconds(),
		Error: hider.text(o.Err, 0), NotEvaluated: o.NotEvaluated, Offline: o.Offline, Rescued: o.Rescued,
	}
	if s != nil {
		l.ShowDiff = s.running[host].diff
		if kind != "" && !now {
			l.Item = len(s.running[host].items)
		}
	}
	if s != nil && t != s.task {
		if t.DelegateTo != s.task.DelegateTo {
			l.Delegate = t.DelegateTo
		}
		l.NoLog = t.NoLog && !s.task.NoLog
		l.Ignore = t.IgnoreUnreachable && !s.task.IgnoreUnreachable
	}
	l.OnlyRestarts = c == Changed && o.OnlyRestarts
	if c == Changed && t.Check {
		l.Input = o.Input
	} else if c == Changed {
		l.AppliedInput = o.Input
		if name, _, ok := strings.Cut(o.Input, "/"); ok && o.Target != "" {
			l.AppliedInput = name + "/" + o.Target
		}
	}
	if by := o.ChangedBy; by != nil {
		l.ChangedBy = &events.Cause{Who: hider.kept(by.Who), At: by.At, Command: hider.kept(commandLine(by.Command)), Guess: by.Guess}
	}
	for _, w := range o.Warnings {
		l.Warnings = append(l.Warnings, &Text{
			Msg: hider.kept(w.Msg), Help: hider.Hide(w.Help), File: w.Pos.File, Line: w.Pos.Line, Column: w.Pos.Column, Excerpt: hider.kept(w.Excerpt),
			Cause: hider.text(w.Cause, 0),
		})
	}
	for _, d := range o.Deprecations {
		l.Deprecations = append(l.Deprecations, &Deprecation{
			Text:    Text{Msg: hider.kept(d.Msg), Help: hider.Hide(d.Help), File: d.Pos.File, Line: d.Pos.Line, Column: d.Pos.Column, Excerpt: hider.kept(d.Excerpt)},
			Version: d.Version, Date: d.Date, Collection: d.Collection, Plugin: d.Plugin, PluginType: d.PluginType,
		})
	}
	if t.NoLog || (o.Value != nil && value.Truth(o.Value.Lookup("_ansible_no_log"))) {
		l.hideMessages(nil)
	} else if o.Mark != nil {
		l.hideMessages(o.Mark)
		if joinsItems := kind == "" && t.Loop && shown.Has("results"); !joinsItems {
			shown = markedResult(shown, o)
		}
	}
	for _, k := range []string{"exception", "warnings", "deprecations"} {
		shown.Delete(k)
	}
	hideDiff(shown, o)
	hider.hideReplacedInDiffs(shown)
	hider.shortenDiffs(shown, t.Action)
	// A failure keeps more lines, since its cause is usually among the last.
	l.Result = hider.bodyWith(shown, o.Status != events.Failed && !r.KeepAll)
	r.Line(l)
}

// endStep writes the Outcomes line of the current task.
func (r *Recorder) endStep() {
	s := r.step
	r.step = nil
	if s == nil || s.last < 0 && s.wall == 0 {
		return
	}
	l := &Outcomes{Task: s.task.ID, Outcomes: string(s.outcomes), Took: string(s.took), At: r.at(), Wall: s.wall.Milliseconds(), Spent: spentOf(s.spent)}
	l.ByCondition = Ranges(s.byCondition)
	for _, items := range s.items {
		if items != "" {
			// The hosts share these labels, so a secret of any of them is hidden.
			l.Items, l.Labels, l.OtherLabels = s.items, r.Secrets.of(r.play.Hosts...).labels(s.labels), s.other
			break
		}
	}
	r.Line(l)
}

func spentOf(t events.Timing) *Spent {
	s := &Spent{
		Render: t.Render.Milliseconds(), Connect: t.Connect.Milliseconds(), Wire: t.Wire.Milliseconds(),
		Host: t.Host.Milliseconds(), Wait: t.Barrier.Milliseconds(),
	}
	if *s == (Spent{}) {
		return nil
	}
	return s
}
