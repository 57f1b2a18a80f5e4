// Package resume writes the journal of a run, and resumes an interrupted run from it. It wraps two
// operations of a task: sending a sub-task and storing the outcome. A run without a journal does not
// use this package.
//
//	Run          the run as its journal has it; the strategy asks it what was done
//	hostTask     the same of one task on one host; package task calls it
//
// A resumed run silently replays its plays from the start, and takes the outcomes of completed tasks
// from the journal. So it reaches exactly the state in which it was interrupted, with every variable,
// handler, block, batch and count. From the first task that is not known to be complete, it runs and
// prints normally.
//
//	start --task known--> taken over, not shown     --+
//	  ^                                               |
//	  +-----------------------------------------------+
//	  | task not known on a host
//	  v
//	shown from here on; its items and sub-tasks that are known are taken over,
//	and its agent is asked for the one that is not
package resume

import (
	"slices"
	"strings"
	"sync"

	"volant/controller/engine/resume/journal"
	"volant/controller/engine/task"
	"volant/controller/project/compat"
	"volant/controller/project/lang/compile"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/wire"
)

// Options have the journal of a run, and its content from before an interruption.
type Options struct {
	Journal *journal.Writer // nil: nothing is kept
	Past    *journal.Past   // nil: the run is a new one
	Unpack  journal.Unpacker
	BootID  string          // of the controller's machine
	Masker  *masking.Masker // may be nil
}

// Run is the journaled state of a run. Apart from the tasks that it returns, only the coordinator uses
// it.
type Run struct {
	opt             Options
	bus             *events.Bus
	behavior        compat.Behavior
	taskCounts      map[string]uint32 // tasks of the run on each host so far
	plays           uint32
	Muted           bool     // what happens was shown before
	everSentTo      sync.Map // hosts that a sub-task was sent to
	journalUpToDate sync.Map // hosts whose agent confirmed that it has no newer result than the journal

	secretsMu   sync.Mutex
	keptSecrets int // how many registered secrets were considered for the journal
}

// New returns a Run that journals a new run or resumes one, according to opt.
func New(opt Options, bus *events.Bus, behavior compat.Behavior) *Run {
	r := &Run{opt: opt, bus: bus, behavior: behavior, taskCounts: map[string]uint32{}}
	r.restoreSecrets()
	return r
}

// NextSeq numbers the tasks of the run on a host.
func (r *Run) NextSeq(host string) uint32 {
	r.taskCounts[host]++
	return r.taskCounts[host]
}

// Start begins the silent replay of a resumed run; end ends it at the latest.
func (r *Run) Start() (end func()) {
	if r.opt.Past != nil {
		r.Muted = true
		r.bus.Mute(true)
	}
	return r.unmute
}

// unmute ends the silent part.
func (r *Run) unmute() {
	if !r.Muted {
		return
	}
	r.Muted = false
	r.bus.Mute(false)
}

// PlaybookEnded ends the silent part if the journal has nothing after the playbook that ended.
func (r *Run) PlaybookEnded() {
	if _, more := r.Next(); !more {
		r.unmute()
	}
}

// Next returns the host of the next journal entry; more is false if there is none.
func (r *Run) Next() (host string, more bool) { return r.opt.Past.Next() }

// ShowFrom ends the silent part when the next task is not known to be done on the
// host.
func (r *Run) ShowFrom(host string) {
	if !r.Muted {
		return
	}
	if rec, _ := r.opt.Past.Outcome(host, r.taskCounts[host]+1); rec == nil {
		r.unmute()
	}
}

// Knows reports whether the journal has further entries for the host, and whether the next is the
// step.
func (r *Run) Knows(host string, s *compile.Step) (known, next bool) {
	past := r.opt.Past
	if past == nil {
		return false, false
	}
	if rec, _ := past.Outcome(host, r.taskCounts[host]+1); rec != nil {
		return true, rec.Where == place(s)
	}
	return past.Meta(host, r.taskCounts[host]+1) != nil, false
}

func place(s *compile.Step) uint32 { return journal.Place(s.Task.Pos, s.Task.ActionName()) }

// AnotherWay is the error of a resumed run that diverges from its journal; pos is zero if no task is
// the cause.
func anotherWay(pos value.Pos, host string) error {
	return usererr.New(usererr.Generic, pos, "The run cannot be resumed: on %s it reaches different tasks than before it was interrupted.", host).
		WithHelp("An input that determines which tasks run has changed, such as an inventory script, a lookup, the time or a random number.")
}

// AnotherWay returns the error of a run in which no host matches the next journal entry.
func (r *Run) AnotherWay(host string) error { return anotherWay(value.Pos{}, host) }

// Done is a task that completed on a host before the run was interrupted.
type Done struct {
	Outcome *task.Outcome
	Seq     uint32
	Again   bool // the operator had the debugger run it again
}

// DoneBefore returns the journaled outcome of the step on a host, or nil. inBatch reports whether a
// host is in the batch.
func (r *Run) DoneBefore(host string, s *compile.Step, shown *events.Task, inBatch func(host string) bool) (*Done, error) {
	past := r.opt.Past
	if past == nil {
		return nil, nil
	}
	seq := r.taskCounts[host] + 1
	rec, items := past.Outcome(host, seq)
	if rec == nil {
		next, more := past.Next()
		if past.Meta(host, seq) != nil || more && !inBatch(next) {
			return nil, anotherWay(s.Task.Pos, host)
		}
		return nil, nil
	}
	if rec.Where != place(s) {
		return nil, anotherWay(s.Task.Pos, host)
	}
	past.Use(host, r.NextSeq(host))
	o, err := r.restore(shown, rec, items)
	return &Done{Outcome: o, Seq: seq, Again: past.Redone(host, seq)}, err
}

// KeepRedo journals that a task runs again.
func (r *Run) KeepRedo(host string, seq uint32) {
	r.opt.Journal.Put(&journal.Redo{Host: host, Seq: seq})
}

// MetaDecided returns the journaled decision of a meta task on a host, and whether there is one.
func (r *Run) MetaDecided(s *compile.Step, host string) (ok, decided bool, err error) {
	past := r.opt.Past
	seq := r.NextSeq(host)
	if past == nil {
		return false, false, nil
	}
	rec := past.Meta(host, seq)
	switch {
	case rec == nil:
		if o, _ := past.Outcome(host, seq); o != nil {
			return false, false, anotherWay(s.Task.Pos, host)
		}
		r.unmute()
		return false, false, nil
	case rec.Where != place(s):
		return false, false, anotherWay(s.Task.Pos, host)
	}
	past.Use(host, seq)
	return rec.OK, true, nil
}

// KeepMeta journals what a meta task decided on a host.
func (r *Run) KeepMeta(s *compile.Step, host string, ok bool) {
	r.opt.Journal.Put(&journal.Meta{Host: host, Seq: r.taskCounts[host], Where: place(s), OK: ok})
}

// PlayBefore returns the journaled start of a play, or nil if it did not begin.
func (r *Run) PlayBefore() *journal.Play {
	r.plays++
	if r.opt.Past == nil {
		return nil
	}
	return r.opt.Past.Plays[r.plays]
}

// Prompted are the answers to the play's vars_prompt that were given before.
func (r *Run) Prompted(before *journal.Play) (*value.Dict, error) {
	d, err := r.opt.Unpack.Dict(before.Prompted.Dict)
	if d == nil {
		d = value.NewDict(0)
	}
	return d, err
}

// BeginPlay journals what a play begins with, and returns its hosts: those it had when it began
// before, in their order.
func (r *Run) BeginPlay(before *journal.Play, hosts []string, prompted *value.Dict) ([]string, error) {
	if before != nil {
		return sameHosts(before.Hosts, hosts)
	}
	r.unmute()
	packed, err := journal.PackDict(prompted)
	if err != nil {
		return nil, err
	}
	rec := &journal.Play{Index: r.plays, Hosts: hosts, Prompted: wire.Dict{Dict: packed}}
	r.putWithSecrets(rec, &rec.Secrets, nil)
	return hosts, nil
}

// sameHosts are the hosts of a play in the order they had before.
func sameHosts(before, now []string) ([]string, error) {
	if slices.Equal(before, now) {
		return before, nil
	}
	missing, added := missingFrom(before, now), missingFrom(now, before)
	if len(missing)+len(added) == 0 {
		return before, nil
	}
	msg := "The run cannot be resumed: the inventory has changed."
	if len(missing) > 0 {
		msg += " Missing hosts: " + strings.Join(missing, ", ") + "."
	}
	if len(added) > 0 {
		msg += " New: " + strings.Join(added, ", ") + "."
	}
	return nil, &usererr.Error{Msg: msg}
}

// missingFrom returns the elements of a that are not in b.
func missingFrom(a, b []string) (out []string) {
	in := make(map[string]bool, len(b))
	for _, s := range b {
		in[s] = true
	}
	for _, s := range a {
		if !in[s] {
			out = append(out, s)
		}
	}
	return out
}
