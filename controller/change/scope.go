// Package change implements the controller's side of undo. During a run, a Tracker asks agents to keep
// what sub-tasks replace and records what they report. List reads that from a record, and Keys decrypt
// the data on the hosts.
package change

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"volant/controller/project/config"
	"volant/controller/report/record"
	"volant/internal/shorten"
	"volant/metrics"
	"volant/wire"
)

// Reasons why a change has no undo data.
const (
	ReasonOff       = "undo was off"
	ReasonNoStore   = "the agent has no undo store"
	ReasonTransient = "a transient agent keeps no undo data"
	ReasonAgentless = "the task ran without an agent"
	ReasonLocal     = "the task ran on the controller"
	ReasonPlugin    = "an action plugin made the change without the agent"
	reasonNoKey     = "the controller had no undo identity"
)

// Unsupported returns why an agent keeps no undo data, or "" if it does.
func Unsupported(agent *wire.Hello) string {
	switch {
	case agent.Transient:
		return ReasonTransient
	case agent.Features&wire.FeatureUndo == 0:
		return ReasonNoStore
	}
	return ""
}

// Options describe the run of a Tracker.
type Options struct {
	Config   *config.Config
	StateDir string
	Record   *record.Recorder
	User     string        // who started the run
	Dir      string        // of the project
	Commit   func() string // of the project; it returns "" outside a repository
	Rollout  string        // see wire.UndoScope
	Metrics  *metrics.Controller
	Warn     func(format string, args ...any)
}

// Tracker tracks the changes of one recorded run. It is safe for concurrent use.
type Tracker struct {
	// Off says why the run keeps no undo data; "" if it does. Its changes are still recorded, as not undoable.
	Off string
	// Disabled says that this is because of the setting undo.
	Disabled bool

	opt   Options
	scope wire.UndoScope // the fields that all sub-tasks share
	noKey error          // why the default identity is unusable, if no other one replaces it

	programs atomic.Bool // see wire.UndoScope.Programs
	silenced silencedTasks
}

// NewTracker validates the settings and loads the undo identity. Its errors are configuration
// errors. If the default identity is unusable, Unwritable reports that instead.
func NewTracker(opt Options) (*Tracker, error) {
	t := &Tracker{opt: opt}
	if !opt.Config.Bool("VOLANT_UNDO") {
		t.Off, t.Disabled = ReasonOff, true
		return t, nil
	}
	s, err := ReadSettings(opt.Config)
	if err != nil {
		return nil, err
	}
	var keys *Keys
	if file := opt.Config.String("VOLANT_UNDO_IDENTITY"); file != "" {
		if keys, err = ReadKeys(file); err != nil {
			return nil, invalid("Invalid undo_identity: %s", err)
		}
	} else if keys, err = DefaultKeys(opt.StateDir); err != nil {
		if len(s.Recipients) == 0 {
			t.Off, t.noKey = reasonNoKey, err
			return t, nil
		}
		opt.Warn("Only the identities of undo_recipients can undo this run: %s", err)
		keys = &Keys{}
	}
	recipients := append(keys.Recipients(), s.Recipients...)
	slices.Sort(recipients)
	t.scope = wire.UndoScope{
		Run: opt.Record.ID(), User: opt.User, Recipients: slices.Clip(slices.Compact(recipients)),
		Tracked: s.Tracked, MaxAge: int64(s.MaxAge / time.Second), MaxBytes: s.MaxBytes, Rollout: opt.Rollout,
	}
	return t, nil
}

// Unwritable returns why a change that the run makes now could not be undone for lack of the record
// or the undo identity, or nil. t may be nil.
func (t *Tracker) Unwritable() error {
	if t == nil {
		return nil
	}
	return cmp.Or(t.opt.Record.Unwritable(), t.noKey)
}

// programActions are the actions of ansible.builtin that start a program even on a converged host, or that include unknown tasks.
var programActions = []string{"command", "expect", "include_role", "include_tasks", "raw", "script", "shell"}

// Expect notes the resolved action of a task that the run has ahead. Once one is likely to start a program, agents
// read the tracked directories in the background. Otherwise they do so only when a program starts. t may be nil.
func (t *Tracker) Expect(action string) {
	name, builtin := strings.CutPrefix(action, "ansible.builtin.")
	if t != nil && (!builtin || slices.Contains(programActions, name)) {
		t.programs.Store(true)
	}
}

// Task describes the task that a sub-task belongs to.
type Task struct {
	ID      uint64 // as in the record
	Name    string // as written: a rendered name may contain the data of another host
	Path    string // FILE:LINE
	Handler bool
	Private bool // no_log
	NoDiff  bool // diff: false
	Marked  bool // see secrecy.Mark; the record then has no values of its changes
}

// Scope returns Task.Undo for a sub-task on a host, or nil if the run keeps no undo data. The
// caller may set its fields and append to its slices.
func (t *Tracker) Scope(host string, task Task) *wire.UndoScope {
	if t == nil || t.Off != "" {
		return nil
	}
	const maxName = 500
	s := t.scope
	s.Programs = t.programs.Load()
	s.Host, s.Handler, s.Private, s.NoDiff, s.Commit = host, task.Handler, task.Private, task.NoDiff, t.opt.Commit()
	s.Task = t.opt.Record.Secrets.Hide(task.Name)
	s.Task = strings.ToValidUTF8(shorten.Text(s.Task, maxName, ""), "")
	s.Path = task.Path
	if rest, ok := strings.CutPrefix(task.Path, t.opt.Dir); ok && rest != "" && rest[0] == filepath.Separator {
		s.Path = rest[1:]
	}
	s.Path = strings.ToValidUTF8(s.Path, "?")
	return &s
}

// UndoneOnFailure reports whether the run is a wave of a rollout with on_failure: undo.
func (t *Tracker) UndoneOnFailure() bool { return t.opt.Rollout != "" }

// Recorder returns the record of the run.
func (t *Tracker) Recorder() *record.Recorder { return t.opt.Record }
