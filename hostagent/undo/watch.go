package undo

import (
	"cmp"
	"context"
	"crypto/sha256"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/hostagent/undo/evidence"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/generated"
	"volant/hostagent/undo/observe"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// watch finds the changes of a sub-task that its module does not describe.
type watch struct {
	task     *wire.Task // nil in an undo
	programs []string   // see noteProgram
	operands []*entry   // see noteOperands
	evidence *evidence.Task

	tools     []*generated.Set // that the task names, see toolState
	toolFiles []*entry

	running   *system.Running // see noteRunning
	runningAt time.Time
	survey    func() []resource.Observation
	window    *observe.Window
	probe     func() bool // reports whether packages differ from the start of the survey
	packaged  bool        // packages have changed
	began     time.Time   // of the window
	announced func()
	tracked   []string                     // with links resolved
	logged    map[string][sha256.Size]byte // see deltaOf; nil before the first progress frame
}

// observeProgram starts the survey and the observation. The caller holds mu.
func (r *Recorder) observeProgram(ctx context.Context, c resource.Change) {
	w := &r.watch
	w.noteProgram(c)
	if w.window != nil {
		return
	}
	if !c.Described {
		toolState{r}.save(ctx)
	}
	if w.announced != nil {
		w.announced()
	}
	r.survey(ctx)
	task := observe.Task{NoFastPaths: r.noFastPaths}
	if !c.Described {
		task.Progress = r.progress
		r.noteOperands(ctx)
	}
	r.noteServices()
	w.began = time.Now()
	w.window = r.store.observer.Begin(ctx, withPAMState(r.scope.Tracked), task)
}

// Started tells the observation which process the sub-task has started.
func (r *Recorder) Started(pid int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ended && r.watch.window != nil {
		r.watch.window.Started(pid)
	}
}

// pamState is where Debian's pam-auth-update keeps what it wrote to /etc/pam.d. If undo restored only
// the latter, it would refuse to take a purged module out of the configuration.
const pamState = "/var/lib/pam"

var hasPAMState = sync.OnceValue(func() bool {
	_, err := os.Stat(pamState)
	return err == nil && os.Geteuid() == 0
})

func withPAMState(tracked []string) []string {
	if !slices.Contains(tracked, "/etc") || !hasPAMState() || slices.ContainsFunc(tracked, func(dir string) bool { return within(pamState, dir) }) {
		return tracked
	}
	return append(slices.Clip(tracked), pamState)
}

func (r *Recorder) survey(ctx context.Context) {
	if r.watch.survey == nil {
		r.watch.survey, r.watch.probe = system.Survey(context.WithoutCancel(ctx))
	}
}

// announce keeps other sub-tasks from taking a described change for their own.
func (r *Recorder) announce(c resource.Change) {
	w := &r.watch
	if w.window != nil || w.announced != nil {
		return
	}
	overlaps := func(dir string) bool { return within(c.Name, dir) || c.Tree && within(dir, c.Name) }
	if c.Kind == wire.ChangeFile && !slices.ContainsFunc(r.scope.Tracked, overlaps) {
		if w.tracked == nil {
			for _, dir := range r.scope.Tracked {
				w.tracked = append(w.tracked, filepath.Dir(files.Resolve(dir+"/x")))
			}
		}
		if !slices.ContainsFunc(w.tracked, overlaps) {
			return
		}
	}
	w.announced = r.store.observer.Announce(r.scope.Tracked)
}

// within reports whether path is dir or below it.
func within(path, dir string) bool {
	rest, ok := strings.CutPrefix(path, strings.TrimSuffix(dir, "/"))
	return ok && (rest == "" || rest[0] == '/')
}

// end returns what was observed. The caller does not hold mu, which progress needs.
func (w *watch) end() (seen []resource.Observation) {
	if w.survey != nil {
		seen = w.survey()
	}
	if w.window != nil {
		found := w.window.End()
		uncertainty := w.window.Uncertainty()
		for i, o := range seen {
			if ofPackage(o) {
				seen[i].Unrestorable = cmp.Or(o.Unrestorable, uncertainty.Packages)
			} else {
				seen[i].Unrestorable = cmp.Or(o.Unrestorable, uncertainty.Accounts)
				// An account that cloud-init adds during a task must not stop the undo of the run.
				seen[i].ByOther = o.Unrestorable == "" && uncertainty.AccountsByOther
				seen[i].Anonymous = !uncertainty.AccountsIdentified
			}
		}
		seen = append(seen, found...)
	}
	return seen
}

// moved reports whether the only name of a file that is older than the program is a new one.
func (w *watch) moved(e *entry) bool {
	const clockTick = 20 * time.Millisecond // by which the times of files may lag
	if e.Kind != wire.ChangeFile || (e.Before.Exists() && files.SameInode(e.Before, e.After)) {
		return false
	}
	if !isRegular(e.After) || files.Size(e.After) == 0 || files.Linked(e.After) {
		return false
	}
	f, err := files.Find(e.Name)
	return err == nil && !f.Born.IsZero() && f.Born.Before(w.began.Add(-clockTick))
}

func ofPackage(o resource.Observation) bool { return o.Kind == wire.ChangePackage }

// belowMount reports whether a file is hidden or shown by a mount that the sub-task described.
func (r *Recorder) belowMount(path string) bool {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if r.latest[subject{wire.ChangeMount, path}] != nil {
			return true
		}
	}
	return false
}

// observed returns the entries for the observations of what was not described, after saving their content.
func (r *Recorder) observed(seen []resource.Observation) (entries []*entry) {
	packaged := r.watch.packaged || slices.ContainsFunc(seen, ofPackage)
	doubtful := r.unprovenChanges(seen, packaged)
	for _, o := range seen {
		s := subject{o.Kind, o.Name}
		if o.Kind == wire.ChangeFile && o.Unrestorable != "" && r.belowMount(o.Name) {
			continue
		}
		if o.Kind == wire.ChangeFile && (r.inCheckout(o.Name) || toolState{r}.followsPolicy(o.Name)) {
			continue
		}
		if described := r.latest[s]; described != nil {
			if o.Foreign {
				described.giveUp(o.Unrestorable)
			}
			if described.Unknown || !described.late || described.Before.Equal(o.Before) {
				continue
			}
			o.After = described.Before // a program changed it first
		}
		e := r.number(&entry{Kind: o.Kind, Name: o.Name, Before: o.Before, After: o.After, Observed: true, settled: true})
		e.Packaged = packaged && o.Kind != wire.ChangePackage
		e.LacksState = o.Kind == wire.ChangeFile && !packaged && toolState{r}.lacksState(o.Name)
		e.Unproven = doubtful[s] && r.scope.Armed && mayLockOut(s)
		switch kind, saved := r.kinds.of(e), r.saved[s]; {
		case o.ByOther:
			e.giveUpFor(doubtByOther, o.Unrestorable)
			e.Unknown = o.Before.Equal(o.After)
		case o.Unrestorable != "":
			e.giveUp(o.Unrestorable)
			e.Unknown = o.Before.Equal(o.After)
		case e.Packaged && e.Kind == wire.ChangeFile && !e.Before.Exists():
			e.giveUp("it came with a package; only a purge can remove it")
		case e.Packaged:
			e.giveUp("packages changed during the task")
		case doubtful[s] && !e.Unproven:
			e.giveUpFor(doubtUnproven, unproven)
		case kind == nil:
			e.giveUp("the agent cannot restore it")
		case saved != nil && saved.Reversal != wire.ReversalNone && saved.Before.Equal(e.Before):
			e.Reversal, e.N, e.Parts, e.ContentFile = saved.Reversal, saved.N, saved.Parts, saved.ContentFile
		default:
			e.Reversal = kind.Reversal()
			e.noteDangling()
			if content, err := o.OldContent(); err != nil {
				e.lose(err)
			} else {
				r.saveContent(e, content)
			}
			if r.saved == nil {
				r.saved = map[subject]*entry{}
			}
			r.saved[s] = e
		}
		e.Moved = e.Reversal != wire.ReversalNone && r.watch.moved(e)
		if r.ended && r.watch.evidence != nil && e.Kind == wire.ChangeFile && isRegular(e.After) {
			e.CopyOf = r.watch.evidence.CopyOf(e.Name)
		}
		entries = append(entries, e)
	}
	return entries
}
