package record

import (
	"bufio"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/report/events"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// Replay turns the lines of a record back into events. They lack the parts of results that were not
// recorded.
type Replay struct {
	// Bus receives the events.
	Bus *events.Bus
	// Time, unless nil, is called with the time of the next event.
	Time func(time.Time)

	begun time.Time
	tasks map[uint64]*events.Task
	task  *events.Task
	hosts []string         // of the play
	items *value.List      // of the host whose end is told next
	told  map[string][]any // items of hosts that take turns, whose ends are to come

	waiting  map[string][]waitingResult // for their Outcomes line, by host
	received int
	flushed  map[hostItem]*events.Outcome // items that were emitted before their Outcomes line
}

// waitingResult is a result with its position among those of all hosts.
type waitingResult struct {
	*Result
	position int
}

type hostItem struct {
	host string
	item int
}

// Line takes the next line.
func (p *Replay) Line(l Line) {
	switch l := l.(type) {
	case *Result:
		if l.Now {
			p.Flush()
			o := p.result(l)
			if l.Kind == kindItem && p.told != nil { // a play has begun
				p.told[l.Host] = append(p.told[l.Host], itemOf(o))
			}
			return
		}
		p.hold(l)
		return
	case *Notify: // among the results
		p.hold(&Result{Kind: typeNotify, Host: l.Host, Outcome: l.Handler})
		return
	case *Outcomes:
		p.outcomes(l)
		return
	case *Facts, *Source, *Files, *Reads, *Hosts, *Progress, *Stopping, *Stopped, *Logins, *Changes, *Undone, *Lockout, *Plan,
		*Due, *Packages, *Updates, *Health, *End: // may come at any time, and show nothing
		return
	}
	p.Flush()
	switch l := l.(type) {
	case *Run:
		if p.begun.IsZero() {
			p.begun = l.Begun
		}
	case *Playbook:
		p.at(l.At)
		p.Bus.Event(events.PlaybookStart{Path: l.Path})
	case *Play:
		p.at(l.At)
		p.hosts, p.tasks, p.told = l.Hosts, map[uint64]*events.Task{}, map[string][]any{}
		p.Bus.Event(events.PlayStart{Play: &events.Play{Name: l.Name, Pattern: l.Pattern, Strategy: l.Strategy, Check: l.Check, Hosts: l.Hosts, Total: l.Total, Step: string(l.Step)}})
	case *NoHosts:
		if l.Left {
			p.Bus.Event(events.NoHostsRemaining{})
		} else {
			p.Bus.Event(events.NoHostsMatched{})
		}
	case *Task:
		p.at(l.At)
		p.begin(l)
	case *Include:
		p.Bus.Event(events.Include{File: l.File, Hosts: l.Hosts, Label: decode(l.Label)})
	case *Message:
		m := events.Message{Kind: messageKind(l.Kind), Level: l.Level, Text: l.Text, Host: l.Host, Err: l.Error.err()}
		if m.Err == nil && (m.Kind == events.WarningMessage || m.Kind == events.DeprecationMessage || m.Kind == events.ErrorMessage) {
			m.Err = errors.New(l.Text) // these are shown by their error
		}
		p.Bus.Event(m)
	case *Recap:
		p.at(l.At)
		p.Bus.Event(events.StatsReady{Stats: statsOf(l)})
	}
}

func (p *Replay) at(ms int64) {
	if p.Time != nil {
		p.Time(p.begun.Add(time.Duration(ms) * time.Millisecond))
	}
}

func (p *Replay) begin(l *Task) {
	t := &events.Task{
		ID: l.ID, Name: l.Name, Bare: l.Bare, Role: l.Role, Action: l.Action, Path: l.Path, Register: l.Register, DelegateTo: l.Delegate,
		Loop: l.Loop, NoItems: l.NoItems, Include: l.Include, Handler: l.Handler, Implicit: l.Implicit, Check: l.Check, Diff: l.Diff,
		NoLog: l.NoLog, NoLogSet: l.NoLogSet, IgnoreUnreachable: l.IgnoreUnreachable, Unjudged: l.Unjudged, Args: func() string { return l.Args },
	}
	if t.Bare == "" && t.Role == "" {
		t.Bare = t.Name
	}
	if p.tasks == nil {
		p.tasks = map[uint64]*events.Task{}
	}
	p.tasks[l.ID], p.task = t, t
	clear(p.flushed)
	p.Bus.Event(events.TaskStart{Task: t})
}

// hold keeps a result until its Outcomes line.
func (p *Replay) hold(r *Result) {
	if p.waiting == nil {
		p.waiting, p.flushed = map[string][]waitingResult{}, map[hostItem]*events.Outcome{}
	}
	p.received++
	p.waiting[r.Host] = append(p.waiting[r.Host], waitingResult{r, p.received})
}

// Flush emits the results that have no Outcomes line yet: those of hosts outside the play, and of a
// run that was interrupted or is in progress.
func (p *Replay) Flush() {
	if len(p.waiting) == 0 {
		return
	}
	all := slices.Concat(slices.Collect(maps.Values(p.waiting))...)
	slices.SortFunc(all, func(a, b waitingResult) int { return a.position - b.position })
	p.waiting = map[string][]waitingResult{}
	for _, r := range all {
		o := p.result(r.Result)
		if r.Kind == kindItem {
			p.flushed[hostItem{r.Host, r.Item}] = o
		}
	}
}

// taskOf is the task of a result on its host.
func (p *Replay) taskOf(r *Result) *events.Task {
	t := p.tasks[r.Task]
	if t == nil {
		t = &events.Task{ID: r.Task}
	}
	if r.Delegate != "" || r.NoLog || r.Ignore {
		c := *t
		if r.Delegate != "" {
			c.DelegateTo = r.Delegate
		}
		c.NoLog, c.IgnoreUnreachable = t.NoLog || r.NoLog, t.IgnoreUnreachable || r.Ignore
		t = &c
	}
	return t
}

// outcomes emits the events of each host of the line, in order: its items and its result, each from a
// Result line or from its character.
func (p *Replay) outcomes(l *Outcomes) {
	task := p.tasks[l.Task]
	if task == nil {
		task = &events.Task{ID: l.Task}
	}
	ended := 0
	for i := range len(l.Outcomes) {
		if l.Outcomes[i] == None || i >= len(p.hosts) {
			continue
		}
		host := p.hosts[i]
		var items string
		if ended < len(l.Items) {
			items = l.Items[ended]
		}
		ended++
		labels := l.Labels
		if other, ok := l.OtherLabels[host]; ok {
			labels = other
		}
		results := &value.List{Items: p.told[host]}
		delete(p.told, host)
		for n := range len(items) {
			o, done := p.next(host, kindItem, n)
			if !done {
				v := plainValue(items[n], task.NoLog)
				if n < len(labels) && !task.NoLog {
					v.Set("_ansible_item_label", decode(labels[n]))
				}
				o = &events.Outcome{Status: statusOf(items[n]), Value: v}
				p.Bus.Event(events.Item{Host: host, Task: task, Outcome: o})
			}
			results.Items = append(results.Items, itemOf(o))
		}
		p.items = results
		_, done := p.next(host, "", 0)
		p.items = nil
		if done {
			continue
		}
		v := plainValue(l.Outcomes[i], task.NoLog)
		if results.Len() > 0 {
			v.Set("results", results)
		}
		o := &events.Outcome{Status: statusOf(l.Outcomes[i]), Value: v}
		if i < len(l.Took) {
			o.Timing.Total = tookOf(l.Took[i])
		}
		p.Bus.Event(events.Result{Host: host, Task: task, IgnoreErrors: l.Outcomes[i] == Ignored, Outcome: o})
	}
	if l.Wall > 0 {
		p.Flush()
		p.Bus.Event(events.StepDone{Task: task, Hosts: ended, Wall: time.Duration(l.Wall) * time.Millisecond})
	}
}

// itemOf is an item as the result of its loop has it.
func itemOf(o *events.Outcome) *value.Dict {
	item := o.Value.Clone()
	item.Set("failed", o.Status == events.Failed)
	return item
}

// next emits the host's next recorded result, if there is one: an item, counted from 0, or the task's
// result, with the preceding attempts and the handlers that it notified.
func (p *Replay) next(host, kind string, item int) (o *events.Outcome, kept bool) {
	if early := p.flushed[hostItem{host, item}]; early != nil && kind == kindItem {
		delete(p.flushed, hostItem{host, item})
		return early, true
	}

	own := p.waiting[host]
	for len(own) > 0 && !kept {
		r := own[0]
		isOtherResult := r.Kind != kind && (r.Kind == kindItem || r.Kind == "")
		if r.Item != item || isOtherResult {
			break
		}
		o, kept = p.result(r.Result), r.Kind == kind
		own = own[1:]
	}
	for kept && len(own) > 0 && own[0].Kind == typeNotify {
		p.result(own[0].Result)
		own = own[1:]
	}

	if len(own) == 0 {
		delete(p.waiting, host)
	} else {
		p.waiting[host] = own
	}
	return o, kept
}

// result emits a recorded result.
func (p *Replay) result(r *Result) *events.Outcome {
	if r.Kind == typeNotify {
		p.Bus.Event(events.Notify{Host: r.Host, Handler: r.Outcome})
		return nil
	}
	c := byte(OK)
	if r.Outcome != "" {
		c = r.Outcome[0]
	}
	v, _ := decode(r.Result).(*value.Dict)
	if v == nil {
		v = value.NewDict(0)
	}
	if list, ok := v.Lookup("results").(*value.List); ok && list.Len() == 0 && p.items != nil && r.Kind == "" {
		v.Set("results", p.items)
	}
	o := &events.Outcome{Status: statusOf(c), Value: v, Err: r.Error.err(), Rescued: r.Rescued}
	o.Timing.Total = time.Duration(r.Took) * time.Millisecond
	for _, w := range r.Warnings {
		o.Warnings = append(o.Warnings, w.warning())
	}
	for _, d := range r.Deprecations {
		o.Deprecations = append(o.Deprecations, events.Deprecation{
			Msg: d.Msg, Help: d.Help, Pos: value.Pos{File: d.File, Line: d.Line, Column: d.Column}, Excerpt: d.Excerpt,
			Version: d.Version, Date: d.Date, Collection: d.Collection, Plugin: d.Plugin, PluginType: d.PluginType,
		})
	}
	t := p.taskOf(r)
	p.at(r.At)
	if r.ShowDiff {
		p.Bus.Event(events.FileDiff{Host: r.Host, Task: t, Outcome: o})
	}
	switch r.Kind {
	case kindItem:
		p.Bus.Event(events.Item{Host: r.Host, Task: t, Outcome: o})
	case kindRetry:
		p.Bus.Event(events.Retry{Host: r.Host, Task: t, Outcome: o})
	case kindPoll:
		p.Bus.Event(events.AsyncPoll{Host: r.Host, Outcome: o})
	case kindAsyncOK:
		p.Bus.Event(events.AsyncOK{Host: r.Host, Outcome: o})
	case kindAsyncFailed:
		p.Bus.Event(events.AsyncFailed{Host: r.Host, Outcome: o})
	default:
		p.Bus.Event(events.Result{Host: r.Host, Task: t, IgnoreErrors: c == Ignored, Outcome: o})
	}
	return o
}

func statusOf(c byte) events.Status {
	switch c {
	case Failed, Ignored:
		return events.Failed
	case Skipped:
		return events.Skipped
	case Unreachable:
		return events.Unreachable
	}
	return events.OK
}

// plainValue returns the result for an outcome of which only the character was recorded.
func plainValue(c byte, noLog bool) *value.Dict {
	v := value.DictOf("changed", c == Changed)
	if noLog {
		v.Set("_ansible_no_log", true)
	}
	return v
}

func tookOf(c byte) time.Duration {
	if c <= 'a' || c > 'z' {
		return 0
	}
	return time.Millisecond << (c - 'b')
}

// decode decodes a value, or returns nil if it is invalid.
func decode(raw []byte) any {
	if len(raw) == 0 {
		return nil
	}
	v, err := pyjson.Decode(raw)
	if err != nil {
		return nil
	}
	return v
}

// Recap returns how the hosts of the run ended.
func (e *End) Recap() *events.Stats {
	s := statsOf(&Recap{Hosts: e.Hosts})
	s.Aborted, s.Unfinished = e.Aborted, slices.Sorted(slices.Values(e.Unfinished))
	return s
}

// statsOf is a recap as callbacks take it.
func statsOf(l *Recap) *events.Stats {
	s := events.NewStats()
	for _, h := range l.Hosts {
		*s.Host(h.Host) = events.Counts{
			OK: h.OK, Failed: h.Failed, Unreachable: h.Unreachable, Changed: h.Changed, Skipped: h.Skipped, Rescued: h.Rescued, Ignored: h.Ignored,
			PartlyChanged: h.PartlyChanged,
		}
	}
	if custom, ok := decode(l.Custom).(*value.Dict); ok {
		for host, v := range custom.All() {
			name, _ := value.Text(host)
			if d, ok := v.(*value.Dict); ok {
				for k, e := range d.All() {
					key, _ := value.Text(k)
					s.SetCustom(strings.TrimPrefix(name, "_run"), key, e) // "" stands for the run
				}
			}
		}
	}
	return s
}

// WriteText writes a run as the terminal showed it, without colors, until ctx ends. It does not quote
// the source of errors: a record from elsewhere could name any file of a server.
func (d Dir) WriteText(ctx context.Context, w io.Writer, id string) error {
	s, err := d.Summary(id)
	if err != nil {
		return err
	}
	r, err := Open(s.Path)
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // only read
	buffered := bufio.NewWriter(w)
	screen := events.NewDisplay(buffered, buffered, nil)
	screen.Filter = Printable
	options := events.DefaultOptions{Format: events.Format{DiffContext: 3}, ShowSkipped: true, ShowOK: true, ShowCustomStats: true}
	callback := ""
	if s.Hosts != nil {
		callback = s.Shown.Callback
		screen.Verbosity, screen.Columns = s.Shown.Verbosity, max(s.Shown.Columns, screen.Columns)
		options.Check, options.Positional, options.Sections = s.Check, s.Playbooks, callback == "debug"
	}
	bus := events.NewBus(events.NewScreen(screen))
	switch callback {
	case "minimal":
		bus.Add(events.NewMinimal(screen, options.Format))
	case "oneline":
		bus.Add(events.NewOneline(screen, options.Format))
	default:
		bus.Add(events.NewDefault(screen, options))
	}
	p := &Replay{Bus: bus}
	for ctx.Err() == nil {
		l, err := r.Next()
		if err != nil {
			return errors.Join(err, buffered.Flush())
		}
		if l == nil {
			break
		}
		withoutSource(l)
		p.Line(l)
	}
	p.Flush()
	return errors.Join(ctx.Err(), buffered.Flush())
}
