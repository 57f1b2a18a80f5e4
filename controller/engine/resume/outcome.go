package resume

import (
	"errors"

	"volant/actions"
	"volant/controller/engine/resume/journal"
	"volant/controller/engine/task"
	"volant/controller/link/fleet"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/trust"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/wire"
	"volant/wire/frame"
)

// hostTask is the journal of a task on a host. Only the host's driver uses it.
type hostTask struct {
	r     *Run
	host  string
	seq   uint32 // of the tasks of the run on the host
	place uint32 // where the task is written
	shown *events.Task
	last  *heldAnswer
}

var _ task.Journal = (*hostTask)(nil)

// Task returns the journal of a task on a host, nil where there is nothing to keep or
// to recall.
func (r *Run) Task(s *compile.Step, host string, seq uint32, shown *events.Task) task.Journal {
	if r.opt.Journal == nil && r.opt.Past == nil {
		return nil
	}
	return &hostTask{r: r, host: host, seq: seq, place: place(s), shown: shown}
}

// Item implements Journal: it takes over an item of a loop that was interrupted.
func (t *hostTask) Item(i int, name string, item any) (*task.Outcome, error) {
	items := t.r.opt.Past.Items(t.host, t.seq)
	if i >= len(items) {
		return nil, nil
	}
	io, err := t.r.restore(t.shown, items[i], nil)
	if err != nil {
		return nil, err
	}
	if was, _ := io.Value.Get(name); !value.Equal(was, item) {
		return nil, actions.Fail("the items of this loop have changed since the run was interrupted; %d of them had completed", len(items))
	}
	return io, nil
}

// heldAnswer is the last answer of a task's action, which its agent keeps until it
// is in the journal: as an answer, when the action goes on, or as part of the
// task's outcome.
type heldAnswer struct {
	id  wire.TaskID
	ans *fleet.Answer
}

// keepAnswer journals the last answer, before another sub-task is sent or because nothing else of the
// task will be journaled.
func (t *hostTask) keepAnswer() {
	p := t.last
	if p == nil {
		return
	}
	t.last = nil
	t.r.opt.Journal.PutThen(&journal.Answer{ID: p.id, Body: p.ans.Body}, p.ans.Acknowledge)
}

// keepLost journals that the result of a sent sub-task is lost.
func (t *hostTask) keepLost(id wire.TaskID) {
	body, err := frame.Marshal(&wire.Outcome{Fault: &wire.Fault{Code: wire.FaultLost, Text: "cancelled", Started: true}})
	if err == nil {
		t.r.opt.Journal.Put(&journal.Answer{ID: id, Body: body})
	}
}

// Keep implements Journal. It journals the outcome of the task, or of an item of its loop counted from
// 1.
func (t *hostTask) Keep(o *task.Outcome, item int) {
	j := t.r.opt.Journal
	// Either the run is ending, and answered sub-tasks must not be repeated, or journaling has
	// stopped, and the agent must not keep the answer either.
	if o.Fatal != nil || !j.On() {
		t.keepAnswer()
		return
	}
	then := func() {}
	if p := t.last; p != nil {
		then, t.last = p.ans.Acknowledge, nil
	}
	rec, err := t.record(o, item)
	if err != nil {
		j.Fail(err)
	}
	t.r.putWithSecrets(rec, &rec.Secrets, then)
}

// record is an outcome as the journal has it.
func (t *hostTask) record(o *task.Outcome, item int) (*journal.Outcome, error) {
	rec := &journal.Outcome{
		Host: t.host, Seq: t.seq, Item: uint32(item), Where: t.place, Loop: o.Loop, Joined: o.Loop && len(o.Items) > 0,
		Status: int64(o.Status), Marked: o.Untrusted, IgnoreErrors: o.IgnoreErrors, IgnoreUnreach: o.IgnoreUnreachable,
		Delegate: o.Delegate, DelegateFacts: o.DelegateFacts, Notify: o.Notify, RunOnce: o.RunOnce,
		Check: o.Shown.Check, Diff: o.Shown.Diff, NoLog: o.Shown.NoLog, ShownUnreachable: o.Shown.IgnoreUnreachable, ShownDelegate: o.Shown.DelegateTo,
	}
	for _, v := range o.Projections {
		kept := &journal.Variable{Marked: v.Untrusted}
		var err error
		if kept.Value.Dict, err = journal.PackDict(value.DictOf(v.Name, v.Value)); err != nil {
			return rec, err
		}
		if v.Untrusted {
			kept.Own = trust.Marks(v.Value)
		}
		rec.Projections = append(rec.Projections, kept)
	}
	rec.Err = keptText(o.Err, 0)
	t.keepMark(rec, o)
	if rec.Joined {
		return rec, nil // its items are there
	}
	var errs [3]error
	rec.Value.Dict, errs[0] = journal.PackDict(o.Value)
	rec.Held.Dict, errs[1] = journal.PackDict(o.FactValues)
	switch name, looped := o.Value.Str("ansible_loop_var"); {
	case !o.Untrusted: // all of it is the operator's
	case !o.UntrustedAnswer:
		rec.Own = trust.Marks(o.Value)
	case looped:
		rec.OwnItem = trust.Marks(o.Value.Lookup(name))
	}
	for arg := range o.UntrustedArgs {
		rec.ArgMarks = append(rec.ArgMarks, arg)
	}
	if inc := o.Include; inc != nil {
		rec.Includes, rec.IncludeFile = true, inc.File
		rec.IncludeArgs.Dict, errs[2] = journal.PackDict(inc.Args)
	}
	for _, w := range o.Warnings {
		rec.Warnings = append(rec.Warnings, &journal.Text{
			Msg: w.Msg, Help: w.Help, File: w.Pos.File, Line: w.Pos.Line, Column: w.Pos.Column, Excerpt: w.Excerpt, Cause: keptText(w.Cause, 0),
		})
	}
	for _, d := range o.Deprecations {
		rec.Deprecations = append(rec.Deprecations, []string{d.Msg, d.Help, d.Version, d.Date, d.Collection, d.Plugin, d.PluginType})
	}
	return rec, errors.Join(errs[:]...)
}

// maxKeptCauses bounds how long a chain of errors is kept.
const maxKeptCauses = 10

// keptText is an error as it is shown.
func keptText(err error, depth int) *journal.Text {
	if err == nil || depth > maxKeptCauses {
		return nil
	}
	e, ok := err.(*usererr.Error) //nolint:errorlint // this link alone
	if !ok {
		return &journal.Text{Msg: err.Error()}
	}
	t := &journal.Text{
		Msg: e.Msg, Help: e.Help, File: e.Pos.File, Line: e.Pos.Line, Column: e.Pos.Column, Excerpt: e.Excerpt,
		During: e.During, AsIs: e.AsIs, Kind: int(e.Kind),
	}
	if !e.NoFollow {
		t.Cause = keptText(e.Cause, depth+1)
	}
	for _, part := range e.Parts {
		if part := keptText(part, depth+1); part != nil {
			t.Parts = append(t.Parts, part)
		}
	}
	return t
}

func shownText(t *journal.Text) error {
	if t == nil {
		return nil
	}
	e := &usererr.Error{
		Msg: t.Msg, Help: t.Help, Pos: value.Pos{File: t.File, Line: t.Line, Column: t.Column}, Excerpt: t.Excerpt,
		During: t.During, AsIs: t.AsIs, Kind: usererr.Kind(t.Kind),
	}
	e.Cause = shownText(t.Cause)
	for _, part := range t.Parts {
		e.Parts = append(e.Parts, shownText(part))
	}
	return e
}

// restore returns the journaled outcome of a task that callbacks know as shown; items are those of a
// loop.
func (r *Run) restore(shown *events.Task, rec *journal.Outcome, items []*journal.Outcome) (*task.Outcome, error) {
	ev := *shown
	ev.Check, ev.Diff, ev.NoLog, ev.IgnoreUnreachable, ev.DelegateTo = rec.Check, rec.Diff, rec.NoLog, rec.ShownUnreachable, rec.ShownDelegate
	o := &task.Outcome{
		Shown: &ev, Untrusted: rec.Marked, IgnoreErrors: rec.IgnoreErrors, IgnoreUnreachable: rec.IgnoreUnreach, Delegate: rec.Delegate,
		DelegateFacts: rec.DelegateFacts, Notify: rec.Notify, RunOnce: rec.RunOnce, Loop: rec.Loop, Resumed: true,
	}
	o.Status, o.Mark = events.Status(rec.Status), r.restoreMark(rec)
	for _, kept := range rec.Projections {
		d, err := r.opt.Unpack.Dict(kept.Value.Dict)
		if err != nil {
			return nil, err
		}
		for name, v := range d.All() {
			o.Projections = append(o.Projections, task.Variable{Name: value.Str(name), Value: trust.Apply(v, kept.Own), Untrusted: kept.Marked})
		}
	}
	if rec.Joined {
		list := &value.List{}
		for _, item := range items {
			io, err := r.restore(shown, item, nil)
			if err != nil {
				return nil, err
			}
			list.Items = append(list.Items, io.Value)
			o.Items = append(o.Items, io)
		}
		o.Value = value.DictOf("results", list)
		o.JoinItems(shown, r.behavior)
		if rec.Err != nil { // of a projection
			o.Fail(shownText(rec.Err))
		}
		return o, nil
	}
	var errs [3]error
	unpack := r.opt.Unpack
	o.Value, errs[0] = unpack.Dict(rec.Value.Dict)
	o.FactValues, errs[1] = unpack.Dict(rec.Held.Dict)
	if rec.Includes {
		o.Include = &task.Include{File: rec.IncludeFile}
		o.Include.Args, errs[2] = unpack.Dict(rec.IncludeArgs.Dict)
	}
	if o.Value == nil {
		o.Value = value.NewDict(0)
	}
	o.Value = trust.Apply(o.Value, rec.Own).(*value.Dict)
	if name, looped := o.Value.Str("ansible_loop_var"); looped && rec.OwnItem != nil {
		o.Value.Set(name, trust.Apply(o.Value.Lookup(name), rec.OwnItem))
	}
	if len(rec.ArgMarks) > 0 {
		o.UntrustedArgs = map[string]bool{}
		for _, a := range rec.ArgMarks {
			o.UntrustedArgs[a] = true
		}
	}
	o.Err = shownText(rec.Err)
	for _, w := range rec.Warnings {
		o.Warnings = append(o.Warnings, events.Warning{
			Msg: w.Msg, Help: w.Help, Pos: value.Pos{File: w.File, Line: w.Line, Column: w.Column}, Excerpt: w.Excerpt, Cause: shownText(w.Cause),
		})
	}
	for _, d := range rec.Deprecations {
		if len(d) == 7 {
			o.Deprecations = append(o.Deprecations, events.Deprecation{
				Msg: d[0], Help: d[1], Version: d[2], Date: d[3], Collection: d[4], Plugin: d[5], PluginType: d[6],
			})
		}
	}
	return o, errors.Join(errs[:]...)
}
