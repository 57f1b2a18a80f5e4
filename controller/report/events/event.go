// Package events defines the events of a run, such as the result of a task on a host, and
// the callbacks that format them. Callbacks get one event at a time, in the
// order in which users see them.
package events

import (
	"strings"
	"sync"
	"time"

	"volant/controller/project/secrecy"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// Event is one of the types of this file.
type Event interface{ event() }

// Callback receives every event of a run.
type Callback interface{ Event(e Event) }

// Flusher is a Callback that collects results before it prints them.
type Flusher interface {
	// Flush prints what has been collected.
	Flush()
}

// Bus hands every event to its callbacks, in order and one at a time. It is safe
// for use by several goroutines.
type Bus struct {
	mu        sync.Mutex // held while callbacks run; guards what follows
	callbacks []Callback
	// early are the messages from before the first playbook: callbacks that are
	// added later are told of them.
	early []Message
	begun bool // a playbook began
	// muted: events are those of a run that is resumed, shown before. What they
	// began is told once it is not.
	muted bool
	book  *PlaybookStart
	play  *PlayStart

	// ItemsShownOnce says that the callbacks take the output of a loop from its Item events, and
	// not again from its Result. It is set before the first event.
	ItemsShownOnce bool
	// Watch measures the callbacks; nil without --profile. It is set before the first event.
	Watch *stopwatch.Watch
}

// NewBus returns a Bus of the given callbacks.
func NewBus(callbacks ...Callback) *Bus { return &Bus{callbacks: callbacks} }

// Add puts a callback behind those already there, and tells it the messages that
// came before the first playbook. Other events must not have come by then.
func (b *Bus) Add(c Callback) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.callbacks = append(b.callbacks, c)
	for _, m := range b.early {
		c.Event(m)
	}
}

// Flush flushes the callbacks, before a question or after the last event.
func (b *Bus) Flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.callbacks {
		if f, ok := c.(Flusher); ok {
			f.Flush()
		}
	}
}

// maxEarly bounds the messages that are kept for callbacks that are added later.
const maxEarly = 1000

// Early notes a message that was shown before there was the bus.
func (b *Bus) Early(m Message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.keepEarly(m)
}

func (b *Bus) keepEarly(m Message) {
	if !b.begun && len(b.early) < maxEarly {
		b.early = append(b.early, m)
	}
}

// Mute keeps events to itself, or ends that: callbacks are then told which
// playbook and play are in progress.
func (b *Bus) Mute(on bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.muted = on
	for _, c := range b.callbacks {
		if s, ok := c.(Screen); ok {
			s.d.Mute(on)
		}
	}
	if on {
		return
	}
	if b.book != nil {
		b.pass(*b.book)
	}
	if b.play != nil {
		b.pass(*b.play)
	}
	b.book, b.play = nil, nil
}

// silent notes an event that is not passed on.
func (b *Bus) silent(e Event) {
	switch e := e.(type) {
	case PlaybookStart:
		b.book, b.play = &e, nil
	case PlayStart:
		b.play = &e
	case StatsReady:
		b.book, b.play = nil, nil
	case Message:
		for _, c := range b.callbacks {
			if s, ok := c.(Screen); ok {
				s.Event(e)
			}
		}
	}
}

// Event passes an event to the callbacks.
func (b *Bus) Event(e Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.muted {
		b.silent(e)
		return
	}
	b.pass(e)
}

func (b *Bus) pass(e Event) {
	if !b.begun {
		switch e := e.(type) {
		case Message:
			b.keepEarly(e)
		case PlaybookStart:
			b.begun, b.early = true, nil
		}
	}
	span := b.Watch.Begin(stopwatch.Output, "")
	for _, c := range b.callbacks {
		c.Event(e)
	}
	span.End()
}

// Task is what callbacks know of a task. The executor makes one per task shown
// and, where fields differ by host or item, a copy with the same ID.
type Task struct {
	ID     uint64 // the same for one task of a play on every host; never 0
	Name   string // as shown in the banner, role included, rendered
	Bare   string // the name without its role; empty when the task has none
	Action string // as written
	Path   string // FILE:LINE of the task
	// Args is what display_args_to_stdout shows: " a=1, b=2" text made on demand.
	Args              func() string
	Templated         bool // the name is the result of a template
	Loop              bool // the task has a loop
	NoItems           bool // the loop is written as an empty list
	Include           bool // include_tasks or include_role: no result lines
	Handler           bool
	Implicit          bool
	Check             bool
	Diff              bool
	NoLog             bool
	NoLogSet          bool // no_log was given in any form, rendered or not
	DelegateTo        string
	Connection        string // the plugin that the task ran with; "" if it is not known
	IgnoreUnreachable bool
	Register          string
	Role              string
	// Throttle is on how many hosts the task runs at once if it has that keyword, or 0.
	Throttle int
	// Hosts is on how many hosts the task runs, or 0 if that is not known at its start.
	Hosts int
	// Unjudged is why check mode cannot tell what the task would do, "" where it can.
	Unjudged string
	// Source is the *playbook.Task; nil in events that are made of a record.
	Source any
}

// Play is what callbacks know of a play.
type Play struct {
	Name     string
	Pattern  string // of its hosts, as written
	Strategy string
	Check    bool
	Hosts    []string // in batch order
	Total    int      // the hosts of all batches, if serial makes several
	Step     string   // the record.HealthStep that the play is a part of, or ""
	Source   any      // the *playbook.Play; nil in events that are made of a record
}

// Free reports whether the play's hosts run their tasks without waiting for each other.
func (p *Play) Free() bool {
	s := strings.TrimPrefix(strings.TrimPrefix(p.Strategy, "ansible.builtin."), "ansible.legacy.")
	return s == "free" || s == "host_pinned"
}

// Status is how an item, or a task on a host, ended.
type Status int

// The statuses.
const (
	OK          Status = 0
	Failed      Status = 1
	Skipped     Status = 2
	Unreachable Status = 3
)

// String names the status as metrics and journals write it.
func (s Status) String() string {
	switch s {
	case Failed:
		return "failed"
	case Skipped:
		return "skipped"
	case Unreachable:
		return "unreachable"
	}
	return "ok"
}

// Warning is a warning as display shows it: text and, when known, its origin.
type Warning struct {
	Msg  string
	Help string
	Pos  value.Pos
	// Excerpt is shown below an unknown origin, see usererr.Error.
	Excerpt string
	Cause   error
}

// Deprecation is a deprecation as a task result carries it.
type Deprecation struct {
	Msg, Help, Version, Date string
	// Collection is who deprecates ("ansible.builtin" for ansible-core
	// itself), empty when not known; Plugin and PluginType narrow it down.
	Collection, Plugin, PluginType string
	Pos                            value.Pos
	// Excerpt is shown below an unknown origin, see usererr.Error.
	Excerpt string
}

// Timing says where the time of a task on a host went.
type Timing struct {
	Queue   time.Duration // from the step's start until the driver began
	Render  time.Duration // conditionals, loop, arguments, post-processing
	Union   time.Duration // finding modules and what they import
	Connect time.Duration // sub-tasks: waiting for the link, built if need be
	Wire    time.Duration // sub-tasks: sent to answered, less Host and Connect
	Host    time.Duration // sub-tasks: work on the managed host
	Barrier time.Duration // from the host's end to the step's end
	Total   time.Duration
}

// Outcome is what a task, or one item of its loop, ended with on a host.
type Outcome struct {
	Status Status
	// Value is the result dict with its internal _ansible_ keys. Callbacks must
	// not change it.
	Value *value.Dict
	// Args are the arguments as the action got them; nil where it did not run, and for
	// a loop as a whole. They may hold secrets.
	Args         *value.Dict
	Err          error // the error block's content; nil when there is none
	Warnings     []Warning
	Deprecations []Deprecation
	Timing       Timing
	// Keywords is nil unless the task has rendered a template in its keywords.
	Keywords Keywords
	// Spent divides the time of a task that ended at Ended. Both are set only for --profile.
	Spent []stopwatch.Item
	Ended time.Time
	// ChangedBy is who made the change that check mode would change back; nil where the
	// host was not asked.
	ChangedBy *Cause
	// Files are the modes of the files that the result's diff shows; nil if nothing is known.
	Files *FileModes
	// Mark is not nil if the outcome may reveal a secret. Only the terminal and callbacks show it
	// then.
	Mark *secrecy.Mark
	// Input is "TASK/DIGEST": keyed digests of the task's name, and of the action with its
	// arguments and the content that it sends. "@" follows if these contain the project's
	// directory. It is InputTriggered, or "" if the run or the action has none.
	Input string
	// Target is a keyed digest of the action and its arguments without the content, if the action
	// determines all content of one file. Otherwise it is "".
	Target string
	// Kept is the path of a file that the task manages and has not had to change, or "". It is set
	// only together with Input, and not for a task whose names are hidden.
	Kept string
	// OnlyRestarts means that the task or item restarts or reloads a service, and changes nothing
	// else.
	OnlyRestarts bool
	// NotEvaluated means that strict_check skipped the task or item.
	NotEvaluated bool
	// Offline is as in Counts.
	Offline bool
	// Rescued means that a rescue section handles the failure.
	Rescued bool
	// UniformItems means that Value is the result of a loop whose items are shown like the
	// result itself: without status keys, and all censored if one has no_log.
	UniformItems bool
}

// TargetPrefix starts each Outcome.Target, which tells it from the parts of an Outcome.Input.
const TargetPrefix = "target:"

// InputTriggered is the Input of a task that runs only if another one changed something.
const InputTriggered = "triggered"

// Cause is what a host knows of who changed something on it.
type Cause struct {
	Who     string    `json:"who,omitempty"`
	At      time.Time `json:"at,omitzero"`
	Command string    `json:"command,omitempty"`
	// Guess says that only the time links Who to the change.
	Guess bool `json:"guess,omitempty"`
}

// The events.
type (
	// PlaybookStart begins a playbook file.
	PlaybookStart struct{ Path string }
	// PlayStart begins a play or one batch of it.
	PlayStart struct{ Play *Play }
	// NoHostsMatched says that the play's pattern matched nothing.
	NoHostsMatched struct{}
	// NoHostsRemaining says that every host of the play is out.
	NoHostsRemaining struct{}
	// TaskStart begins a step.
	TaskStart struct{ Task *Task }
	// ImplicitStart begins a meta task that the playbook does not list. Only Python callbacks can ask for it.
	ImplicitStart struct{ Task *Task }
	// HostStart says that a host begins the task.
	HostStart struct {
		Host string
		Task *Task
	}
	// Item is one item of a loop done.
	Item struct {
		Host string
		Task *Task
		*Outcome
	}
	// FileDiff precedes the Item or Result whose diff is to be shown.
	FileDiff struct {
		Host string
		Task *Task
		*Outcome
	}
	// Result is a task done on a host.
	Result struct {
		Host         string
		Task         *Task
		IgnoreErrors bool
		*Outcome
	}
	// Retry says that an attempt failed and another follows.
	Retry struct {
		Host string
		Task *Task
		*Outcome
	}
	// AsyncPoll, AsyncOK and AsyncFailed follow a polled job.
	AsyncPoll struct {
		Host string
		Task *Task
		*Outcome
	}
	// AsyncOK says that the job ended well.
	AsyncOK struct {
		Host string
		Task *Task
		*Outcome
	}
	// AsyncFailed says that the job failed or never ended.
	AsyncFailed struct {
		Host string
		Task *Task
		*Outcome
	}
	// Include says that a file or role was spliced in for hosts.
	Include struct {
		File  string
		Hosts []string
		Label any // the loop item's label, nil without loop
		Task  *Task
		Vars  *value.Dict   // of the loop; may be nil
		Mark  *secrecy.Mark // see Outcome
		Play  any           // the batch's *playbook.Play, which has the included roles; nil in a replay
	}
	// Notify says that a handler was notified on a host.
	Notify struct {
		Host, Handler string
		Source        any  // the handler's *playbook.Task, as in Task
		Templated     bool // the handler's name is the result of a template
	}
	// SubTask is one exchange with a host, for metrics and the journal.
	SubTask struct {
		Host, Action, Module string
		Path                 string // "native", "python", "raw" or PathAgentless, with the reason of a hand-back
		// Union, Connect, Wire and Work are as in Timing, which calls Work Host.
		Union, Connect time.Duration
		Wire, Work     time.Duration
		RoundTrips     int   // how often one side waited for the other
		Sent, Received int64 // bytes of files, to the host and from it
		ReadAhead      bool  // the host had answered before
		Err            error
	}
	// ReadAhead tells, at the end of a run, how many answers that hosts gave ahead took the
	// place of sub-tasks, and how many were of no use.
	ReadAhead struct{ Used, Dropped int }
	// Phase is work of the controller that belongs to no task.
	Phase struct {
		Name string // "load", "compile"
		Took time.Duration
	}
	// StepDone ends a step of a lockstep strategy.
	StepDone struct {
		Task  *Task
		Hosts int
		Wall  time.Duration
	}
	// VarsPrompt says that a variable is about to be asked for.
	VarsPrompt struct {
		Name, Prompt string
		Private      bool
		Entry        *value.Dict // of vars_prompt; nil where it is not known
	}
	// StatsReady ends a playbook file.
	StatsReady struct{ Stats *Stats }
	// Stopping says that the run was interrupted while these hosts were at work.
	Stopping struct{ Hosts []string }
	// Stopped says that one of them is not any more. One that is Silent did not answer: it may
	// still be at work, and is told again when it is reached the next time.
	Stopped struct {
		Host   string
		Silent bool
	}
)

func (PlaybookStart) event()    {}
func (PlayStart) event()        {}
func (NoHostsMatched) event()   {}
func (NoHostsRemaining) event() {}
func (TaskStart) event()        {}
func (ImplicitStart) event()    {}
func (HostStart) event()        {}
func (Item) event()             {}
func (FileDiff) event()         {}
func (Result) event()           {}
func (Retry) event()            {}
func (AsyncPoll) event()        {}
func (AsyncOK) event()          {}
func (AsyncFailed) event()      {}
func (Include) event()          {}
func (Notify) event()           {}
func (SubTask) event()          {}
func (ReadAhead) event()        {}
func (Phase) event()            {}
func (StepDone) event()         {}
func (VarsPrompt) event()       {}
func (StatsReady) event()       {}
func (Stopping) event()         {}
func (Stopped) event()          {}

// PathAgentless is SubTask.Path of a whole task that ansible-core ran without an agent.
const PathAgentless = "agentless"

// Keywords are those of a task for one host and item.
type Keywords interface {
	// Rendered returns the values of those that are written as templates. They may hold secrets.
	Rendered() *value.Dict
}
