package run

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"lukechampine.com/blake3"

	"volant/controller/engine/resume/journal"
	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/stage"
	"volant/wire"
)

// Journal records the progress of a run, so that it can be resumed. The exported fields are set for a
// new run.
type Journal struct {
	Args    []string // of the command line
	Command string   // the name that the program was called by
	Begun   time.Time
	Run     wire.RunID // of a new run
	Request int64      // of the server that started it; 0: none did

	header *journal.Header
	w      *journal.Writer // nil: nothing is kept
	past   *journal.Past   // of a run that is resumed
	// notCreated is why a run that should have a journal has none.
	notCreated error

	mu    sync.Mutex // guards files
	files map[string]wire.Hash

	failures []*journal.Failure
}

// maxFailures is how many failed tasks are kept of a run that is over.
const maxFailures = 100

// Event implements events.Callback: it notes what failed.
func (j *Journal) Event(e events.Event) {
	r, ok := e.(events.Result)
	if ok && (r.Status == events.Failed || r.Status == events.Unreachable) && !r.IgnoreErrors && len(j.failures) < maxFailures {
		j.failures = append(j.failures, &journal.Failure{Host: r.Host, Task: r.Task.Name, Path: r.Task.Path})
	}
}

// hostEnds are the lines of the recap.
func hostEnds(s *events.Stats) []*journal.HostEnd {
	var out []*journal.HostEnd
	for _, h := range s.Hosts() {
		c := s.Host(h)
		out = append(out, &journal.HostEnd{
			Name: h, OK: c.OK, Changed: c.Changed, Unreachable: c.Unreachable, Failed: c.Failed,
			Skipped: c.Skipped, Rescued: c.Rescued, Ignored: c.Ignored,
		})
	}
	return out
}

// JournalDir is where the journals of runs are.
func (p *Project) JournalDir() string { return filepath.Join(p.StateDir(), "runs") }

// JournalFile is the journal of the run of a name.
func (p *Project) JournalFile(name string) string {
	return filepath.Join(p.JournalDir(), name+journal.Suffix)
}

// ResumeJournal opens the journal of an interrupted run. The journal is nil if the run has finished,
// and past then describes it.
func (p *Project) ResumeJournal(name string, key ed25519.PrivateKey) (*Journal, *journal.Past, error) {
	past, w, err := journal.Resume(p.JournalFile(name), key, stage.BootID(), time.Now().UnixNano())
	if err != nil || w == nil {
		return nil, past, err
	}
	if err := cmp.Or(ofJob(name), unconfirmed(past), changed(past.Files)); err != nil {
		return nil, past, errors.Join(err, w.Close())
	}
	return &Journal{Args: past.Header.Args, Command: past.Header.Command, header: past.Header, w: w, past: past}, past, nil
}

// Close closes the journal without ending it, so the run stays resumable.
func (j *Journal) Close() error { return j.w.Close() }

// Name is that of the run; "" where nothing is kept.
func (j *Journal) Name() string {
	if j.w == nil {
		return ""
	}
	return strings.TrimSuffix(filepath.Base(j.w.Path()), journal.Suffix)
}

// kept reports whether the run is or will be journaled.
func (j *Journal) kept(p *Project) bool {
	return j.w != nil || p.Config.Int("VOLANT_KEEP_JOURNALS") > 0
}

// seen notes a file that the run read.
func (j *Journal) seen(path string, data []byte) {
	f := &journal.File{Path: path, Hash: blake3.Sum256(data)}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.files == nil {
		j.files = map[string]wire.Hash{}
	}
	if j.files[path] == f.Hash {
		return
	}
	j.files[path] = f.Hash
	j.w.Put(f)
}

// begin creates the journal of a new run. If that fails, the run may only read.
func (j *Journal) begin(p *Project, playbooks []string) error {
	behavior := p.Config.Behavior.String()
	if j.past != nil {
		if j.header.Lock != p.Lock {
			return &usererr.Error{
				Msg:  "The run cannot be resumed: volant.lock was changed, added or removed since the run began.",
				Help: "Restore its earlier state, or start a new run, for example with --start-at-task.",
			}
		}
		if began := compat.Named(j.header.Behavior).String(); began != behavior {
			return fmt.Errorf("the run used the behavior of ansible-core %s and cannot continue with that of %s: set VOLANT_CORE_BEHAVIOR=%[1]s", began, behavior)
		}
	}
	keep := p.Config.Int("VOLANT_KEEP_JOURNALS")
	if j.w != nil || keep <= 0 {
		return nil
	}
	key, err := p.Identity()
	if err != nil {
		return err
	}
	dir := p.JournalDir()
	if j.Begun.IsZero() {
		j.Begun, j.Run = time.Now(), wire.NewRunID()
	}
	h := &journal.Header{
		Run: j.Run, SessionKey: make([]byte, wire.SessionKeyLen), Created: j.Begun.UnixNano(),
		Args: j.Args, Dir: p.Dir, Playbooks: playbooks, BootID: stage.BootID(), Release: p.Release, Command: j.Command, Lock: p.Lock,
	}
	if behavior != (compat.Behavior{}).String() {
		h.Behavior = behavior
	}
	_, _ = rand.Read(h.SessionKey) // never fails, see crypto/rand
	var w *journal.Writer
	if err = os.MkdirAll(dir, 0o700); err == nil {
		if err := journal.Prune(dir, keep-1, time.Now()); err != nil {
			p.tell().Verbose(1, "Old journals were not removed: "+err.Error())
		}
		w, err = journal.Create(filepath.Join(dir, journal.Name(j.Begun, h.Run, j.Request)+journal.Suffix), key, h)
	}
	if err != nil {
		j.notCreated = err
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.header, j.w = h, w
	for path, hash := range j.files {
		w.Put(&journal.File{Path: path, Hash: hash})
	}
	return nil
}

// end journals whether the run finished or was interrupted. A run that an error ended before any host
// did anything has nothing to resume. It reports whether the run can be resumed.
func (j *Journal) end(p *Project, code int, err error, recap *events.Stats) bool {
	if j.w == nil {
		return false
	}
	lost := j.w.Err()
	hosts := hostEnds(recap)
	interrupted := err != nil && (len(hosts) > 0 || j.past != nil || errors.Is(err, context.Canceled))
	e := j.w.End(&journal.End{Time: time.Now().UnixNano(), Code: int64(ExitCode(code, err)), Interrupted: interrupted, Hosts: hosts, Failures: j.failures})
	if lost == nil {
		lost = e
	}
	if lost != nil {
		p.tell().Note("The journal needed to resume this run is incomplete: %s", lost)
		return false
	}
	return interrupted && j.Request == 0
}

// changed refuses to resume a run whose files have changed.
func changed(files []*journal.File) error {
	last := map[string]wire.Hash{}
	var order []string
	for _, f := range files {
		if _, ok := last[f.Path]; !ok {
			order = append(order, f.Path)
		}
		last[f.Path] = f.Hash
	}
	for _, path := range order {
		b, err := os.ReadFile(path)
		switch {
		case err != nil:
			return &usererr.Error{Msg: fmt.Sprintf("The run cannot be resumed: its input file %s is no longer readable.", path), Cause: err}
		case blake3.Sum256(b) != last[path]:
			return &usererr.Error{
				Msg:  fmt.Sprintf("The run cannot be resumed: %s has changed since the run read it.", path),
				Help: "Restore the file, or start a new run, for example with --start-at-task.",
			}
		}
	}
	return nil
}
