package undo

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/space"
	"volant/hostagent/undo/system"
	"volant/internal/fileio"
	"volant/wire"
)

// maxExpected is the size up to which the new content of a run that is not armed is hashed beforehand.
const maxExpected = 1 << 20

// maxHeld is the size up to which the old content of a tentative change waits in memory.
const maxHeld = 4 << 20

// Recorder records the changes of one sub-task. Until the first one it does nothing.
type Recorder struct {
	store       *Store
	session     string
	scope       *wire.UndoScope
	module      string
	noFastPaths bool
	demand      space.Demand
	handler     bool   // the sub-task is a command that runs as a handler
	command     []byte // see entry.Command
	putBack     bool   // see entry.PutBack
	undoes      string // see author.Undoes

	// mustSave says that the sub-task is refused a change whose old state cannot be saved.
	mustSave bool

	abandoned, ending atomic.Bool
	refusal           atomic.Pointer[error]

	namesMu sync.Mutex // guards names; unlike mu, it is never held during I/O
	names   []subject

	mu        sync.Mutex // guards what follows
	mayRefuse bool       // mustSave, during a description
	ended     bool
	intent    *intent // of the next entry
	entries   []*entry
	latest    map[subject]*entry
	saved     map[subject]*entry // observed entries whose content is in the log
	trees     []string
	reported  []wire.Change // those that no log needs
	accounts  accountStamps
	timeNotes timeNotes
	times     []timeChange // at the end
	kinds     kinds
	watch     watch
	out       output
}

// Record returns the recorder of a sub-task of a session, or nil if it needs none. s may be nil.
func (s *Store) Record(session string, task *wire.Task) *Recorder {
	if s == nil || task.Undo == nil || task.Check || task.Module == wire.UndoModule {
		return nil
	}
	s.noteRequirements(session, task)
	if task.Undo.Programs {
		s.observer.Warm(task.Undo.Tracked)
	}
	if task.Mode != wire.ModeRun {
		return nil
	}
	r := &Recorder{store: s, session: session, scope: task.Undo, module: task.Module, noFastPaths: task.NoFastPaths, demand: space.DemandOf(task)}
	r.watch.task = task
	r.mustSave = reliesOnUndo(task.Undo) && !task.NoChange // such a task has proved to be converged
	if task.Undo.Handler {
		r.keepCommand(task)
	}
	return r
}

// keepCommand keeps what is needed to run a handler again, if it is a command.
func (r *Recorder) keepCommand(task *wire.Task) {
	name := strings.TrimPrefix(strings.TrimPrefix(task.Module, "ansible.builtin."), "ansible.legacy.")
	if r.handler = name == "command" || name == "shell" || name == "raw"; r.handler && len(task.Files) == 0 {
		again := wire.Task{
			Module: task.Module, Args: task.Args, Options: task.Options, Native: true,
			Environment: task.Environment, Timeout: task.Timeout, Secrets: task.Secrets,
		}
		r.command, _ = again.AppendBody(nil) // it was decoded from the same encoding
	}
}

// Describe saves the old state of what is about to change. If it cannot, the change is reported
// as irreversible, or Refusal forbids it.
func (r *Recorder) Describe(ctx context.Context, c resource.Change) {
	if c.Kind == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended || r.abandoned.Load() || r.Refusal() != nil {
		return
	}
	if c.Kind == wire.ChangeProgram && r.scope.Private {
		c.Name = r.module
	}
	if !c.Described {
		r.namesMu.Lock()
		r.names = append(r.names, subject{c.Kind, c.Name})
		r.namesMu.Unlock()
	}
	if r.accounts == nil && (c.Kind == wire.ChangeProgram || ofAccount(c.Kind)) {
		r.accounts = stampAccounts()
	}
	r.noteRunning(c)
	written, known := r.out.files, len(r.entries)
	r.mayRefuse = r.mustSave
	switch {
	case c.Kind == wire.ChangeProgram:
		r.program(ctx, c)
	case c.Kind == wire.ChangePackage:
		r.survey(ctx)
	case c.Kind == wire.ChangeExternal:
		r.report(c, "it is never reversed")
	case c.Kind == wire.ChangeCheckout:
		r.saveCheckout(ctx, c)
	case c.Kind != wire.ChangeFile:
		r.noteEarlierRules(ctx, r.save(ctx, c))
	case c.Tree:
		r.saveTree(ctx, c)
	default:
		c.Name = files.Resolve(c.Name)
		r.save(ctx, c)
	}
	r.flush(true)
	if r.mustSave {
		r.refuseUnsaved(c, known)
	}
	r.mayRefuse = false
	if r.out.files > written && r.demand == space.Unknown { // the sub-task has yet to write
		r.store.GiveWay(r.demand)
	}
}

func (r *Recorder) program(ctx context.Context, c resource.Change) {
	if r.watch.window == nil {
		for _, rule := range system.FirewallCommands(r.watch.commandLine()) {
			r.save(ctx, rule)
		}
	}
	r.observeProgram(ctx, c)
	if c.Described {
		return
	}
	const why = "effects outside tracked directories are unknown"
	if !r.handler {
		r.reportChange(wire.Change{Kind: c.Kind, Name: clip(c.Name), Reversal: wire.ReversalNone, Note: why, Untracked: true})
	} else if r.latest[subject{c.Kind, c.Name}] == nil {
		r.put(r.add(&entry{Kind: c.Kind, Name: c.Name, Reversal: wire.ReversalNone, Note: why, Doubt: doubtUntracked, Command: r.command, settled: true}))
	}
}

// report adds a change that is not written to the log. The controller knows whether it counts.
func (r *Recorder) report(c resource.Change, why string) {
	r.reportChange(wire.Change{Kind: c.Kind, Name: clip(c.Name), Reversal: wire.ReversalNone, Note: why})
}

func (r *Recorder) reportChange(change wire.Change) {
	if len(r.reported) < wire.MaxChanges && !slices.Contains(r.reported, change) {
		r.reported = append(r.reported, change)
	}
}

func (r *Recorder) add(e *entry) *entry {
	if r.latest == nil {
		r.latest = map[subject]*entry{}
	}
	r.entries, r.latest[e.subject()] = append(r.entries, e), e
	return r.number(e)
}

func (r *Recorder) number(e *entry) *entry {
	r.out.entries++
	e.N, e.Task, e.Private, e.NoDiff = r.out.entries, r.scope.Task, r.scope.Private, r.scope.NoDiff
	e.Private = e.Private || slices.ContainsFunc(r.scope.Secrets, func(secret string) bool { return strings.Contains(e.Name, secret) })
	e.Intent = r.intent
	e.PutBack = r.putBack
	return e
}

// save reads the old state of one resource, unless the sub-task has already described it.
func (r *Recorder) save(ctx context.Context, c resource.Change) *entry {
	if e := r.latest[subject{c.Kind, c.Name}]; e != nil {
		e.CopyOf = cmp.Or(c.CopyOf, e.CopyOf)
		if !e.Metadata || c.Metadata {
			return e
		}
		if !isRegular(e.Before) { // it had no content to leave out
			e.Metadata = false
			return e
		}
		r.settle(ctx, e)
	}
	if c.Kind == wire.ChangeFile && system.Owns(c.Name) {
		r.survey(ctx)
	}
	r.announce(c)
	first := r.latest[subject{c.Kind, c.Name}] == nil
	e := r.add(&entry{Kind: c.Kind, Name: c.Name, Metadata: c.Metadata, Keys: c.Keys, CopyOf: c.CopyOf, late: r.watch.window != nil})
	kind := r.kinds.of(e)
	if kind == nil {
		e.Unknown, e.settled = true, true
		e.giveUp("the agent cannot read its state")
		return e
	}
	e.Reversal = kind.Reversal()
	var err error
	r.out.incoming = 0
	if c.Source != "" {
		r.expect(e, c.Source)
	}
	if e.Kind == wire.ChangeFile && first && r.inSavedTree(e.Name) { // it is new, even if it exists by now
		r.put(e)
		return e
	}
	defer r.timeNotes.noteDescribed(e)
	if r.holds(c) {
		var held bytes.Buffer
		if e.Before, err = kind.Read(ctx, e.Name, &held); err == nil {
			e.held = held.Bytes()
			e.noteDangling()
			return e
		}
	}
	content := &contentWriter{r: r, e: e, file: r.out.tree}
	r.out.tree.add(e)
	if e.Before, err = kind.Read(ctx, e.Name, content); err == nil {
		content.close()
	} else {
		e.lose(err)
		e.Metadata = e.Kind == wire.ChangeFile // enough to tell whether it changes
		e.Before, err = r.kinds.of(e).Read(ctx, e.Name, nil)
		e.Unknown = err != nil
	}
	e.noteDangling()
	r.put(e)
	return e
}

// holds reports whether the old state of a change stays in memory until the resource has changed,
// so that a converged task writes nothing.
func (r *Recorder) holds(c resource.Change) bool {
	if !c.Tentative || r.scope.Armed || r.mustSave {
		return false
	}
	if c.Kind != wire.ChangeFile || c.Metadata {
		return true
	}
	st, err := os.Lstat(c.Name)
	return err != nil || !c.Tree && st.Size() <= maxHeld
}

func notSaved(err error) string { return "the old state was not saved: " + err.Error() }

// expect notes the content that a file is about to get. Without it, a crash leaves a conflict.
func (r *Recorder) expect(e *entry, source string) {
	st, err := os.Stat(source)
	if err != nil || !st.Mode().IsRegular() {
		return
	}
	r.out.incoming = st.Size()
	if st.Size() <= maxExpected || r.scope.Armed {
		if sum := sha256.New(); fileio.CopyFile(sum, source, st.Size()+1) == nil {
			e.Expected = sum.Sum(nil)
		}
	}
}

// Ending reports whether the module has returned, and the new states are being read. r may be nil.
func (r *Recorder) Ending() bool { return r != nil && r.ending.Load() }

// Abandon returns what a module that is still blocked may have changed. Its new states are never
// read, because others may have changed them by the time it returns. r may be nil.
func (r *Recorder) Abandon() *wire.Changes {
	if r == nil {
		return nil
	}
	r.abandoned.Store(true)
	r.namesMu.Lock()
	defer r.namesMu.Unlock()
	var list []wire.Change
	seen := map[subject]bool{}
	for _, s := range r.names {
		if !seen[s] {
			seen[s] = true
			list = append(list, wire.Change{Kind: s.kind, Name: clip(s.name), Reversal: wire.ReversalNone, Note: "the module did not end, so the new state is unknown"})
		}
	}
	return changesOf(list, 0)
}

func changesOf(list []wire.Change, storeBytes int64) *wire.Changes {
	if len(list) == 0 && storeBytes == 0 {
		return nil
	}
	c := &wire.Changes{List: list, StoreBytes: storeBytes}
	c.Omitted = trim(&c.List, reversible)
	return c
}
