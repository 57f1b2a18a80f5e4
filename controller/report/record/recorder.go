package record

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/metrics"
)

// Recorder writes the record of a run. It is an events.Callback; its other methods may be called by
// several goroutines. Until Open, lines are buffered in memory.
type Recorder struct {
	// Secrets are taken out of all that is written.
	Secrets *Secrets
	// KeepAll keeps every result, not only where something happened. It is set before
	// the first event.
	KeepAll bool
	// MayHaveNoHosts makes a run without hosts end as StateOK.
	MayHaveNoHosts bool
	// Verbosity is how many -v the run has; Debugging is the setting DEFAULT_DEBUG.
	// Messages that were not shown are not kept.
	Verbosity int
	Debugging bool
	// Elapsed tells how long the run has gone on; nil asks the clock.
	Elapsed func() time.Duration
	// Args keeps the arguments of tasks, which the terminal shows then, too.
	Args bool
	// Controller is that of the first line, for callers that learn it after New. It is set before
	// Open.
	Controller string
	// Metrics counts the results of undo and of lockout timers. It may be nil, and is set before the first event.
	Metrics *metrics.Controller

	run   Run
	id    string
	begun time.Time

	mu      sync.Mutex // guards what follows, up to failed
	w       *writer    // nil before Open, and where nothing can be written
	dir     string     // of the record; "" while there is none
	source  *Source
	early   [][]byte
	changed bool // there is a Changes line after the last Task line
	// hosts, described and entry have what the lines so far contribute to the Entry of the run.
	hosts     *Hosts
	described []*Inventory
	entry     entryBuilder
	failed    error

	describer describer
	sets      changeSets
	logins    logins
	progress  progressTracker

	// What follows belongs to the goroutine of the events.
	step    *step
	play    *events.Play
	turns   bool            // hosts of the play take turns: their items come mixed
	index   map[string]int  // of the play's hosts; made when first needed
	known   map[uint64]bool // tasks of the play that have a line
	tasks   int
	started int    // the place of the host that started a task last
	facts   *facts // nil before there are any
}

// New makes the recorder of a run. run is the record's first line, but for the version.
func New(run Run, secrets *Secrets) *Recorder {
	run.Version = Version
	secrets = cmp.Or(secrets, &Secrets{})
	for i, a := range run.Args {
		run.Args[i] = secrets.Hide(a)
	}
	r := &Recorder{Secrets: secrets, Controller: run.Controller, run: run, id: run.ID, begun: run.Begun}
	r.progress.write = r.Line
	return r
}

// ID is the run's name.
func (r *Recorder) ID() string { return r.id }

// Open creates the record's file in dir. If that fails, the run is not recorded.
func (r *Recorder) Open(dir string) error {
	return r.open(dir, func() (*writer, error) { return create(filepath.Join(dir, r.id+Suffix)) })
}

func (r *Recorder) open(dir string, create func() (*writer, error)) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.w != nil || r.failed != nil {
		return r.failed
	}
	var w *writer
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		w, err = create()
	}
	if err != nil {
		r.failed = err
		r.early = nil
		return err
	}
	r.w, r.dir = w, dir
	r.run.Controller = r.Controller
	w.put(encoded(&r.run))
	for _, line := range r.early {
		w.put(line)
	}
	r.early = nil
	w.soon() // others see at once that the run is there
	return nil
}

// maxEarly bounds the lines that wait for Open.
const maxEarly = 10_000

// Line writes a line. The caller has removed secrets from its texts (Secrets.Hide).
func (r *Recorder) Line(l Line) {
	line := encoded(l)
	if line == nil {
		return
	}
	r.introduce(l)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entry.add(l)
	switch l := l.(type) {
	case *Hosts:
		r.hosts = cmp.Or(r.hosts, l)
	case *Inventory:
		if r.hosts != nil && r.hosts.IsPartial() {
			r.described = append(r.described, l.listing())
		}
	case *Source:
		r.source = l
	case *Changes:
		r.changed = true
	case *Undone:
		r.Metrics.HostUndone(string(l.State))
	case *Lockout:
		if l.State.LockedOut() {
			r.Metrics.Lockout(string(l.State))
		}
	}
	switch {
	case r.w != nil:
		r.w.put(line)
		switch l := l.(type) {
		case *Hosts, *Progress, *Stopping, *Stopped, *Due, *Health: // others see at once what runs where
			r.w.soon()
		case *Task: // a run that is killed in a task has the earlier changes, and names a program that was running
			if r.changed || !l.Check && Opaque(l.Action) {
				r.changed = false
				r.w.soon()
			}
		}
	case r.failed == nil && len(r.early) < maxEarly:
		r.early = append(r.early, line)
	}
}

// longResult is the size from which a result is appended to its line as it is. Package json would
// parse and copy it again, which takes as long as masking it.
const longResult = 4 << 10

func encoded(l Line) []byte {
	if r, ok := l.(*Result); ok && len(r.Result) >= longResult {
		rest := *r
		rest.Result = nil
		head := bytes.TrimSuffix(encoded(&rest), []byte("}"))
		return slices.Concat(head, []byte(`,"result":`), r.Result, []byte("}"))
	}
	var b bytes.Buffer
	b.WriteString(`{"type":"` + l.kind() + `"`)
	start := b.Len()
	if err := json.NewEncoder(&b).Encode(l); err != nil { // of values that JSON has no form of: there are none
		return nil
	}
	line := bytes.TrimSuffix(b.Bytes(), []byte("\n"))
	if line[start+1] == '}' {
		return append(line[:start], '}')
	}
	line[start] = ','
	return line
}

func (r *Recorder) elapsed() time.Duration {
	if r.Elapsed != nil {
		return r.Elapsed()
	}
	return time.Since(r.begun)
}

func (r *Recorder) at() int64 { return r.elapsed().Milliseconds() }

// Event implements events.Callback.
func (r *Recorder) Event(e events.Event) {
	switch e := e.(type) {
	case events.PlaybookStart:
		r.endStep()
		r.Line(&Playbook{Path: r.Secrets.Hide(e.Path), At: r.at()})
	case events.PlayStart:
		r.progress.stop()
		r.endStep()
		r.play, r.index, r.known = e.Play, nil, map[uint64]bool{}
		strategy := e.Play.Strategy[strings.LastIndexByte(e.Play.Strategy, '.')+1:]
		r.turns = strategy == "free" || strategy == "host_pinned"
		r.Line(&Play{Name: r.Secrets.name(e.Play.Name), Pattern: r.Secrets.Hide(e.Play.Pattern), Strategy: e.Play.Strategy, Check: e.Play.Check, Total: e.Play.Total, Hosts: e.Play.Hosts, Step: HealthStep(e.Play.Step), At: r.at()})
	case events.NoHostsMatched:
		r.endStep()
		r.Line(&NoHosts{})
	case events.NoHostsRemaining:
		r.endStep()
		r.Line(&NoHosts{Left: true})
	case events.TaskStart:
		if !r.turns || !r.known[e.Task.ID] {
			r.progress.start(e.Task.ID, e.Task.Hosts, r.turns)
		}
		r.started = -1
		r.begin(e.Task)
	case events.HostStart:
		r.started = r.place(r.started, e.Host)
		r.progress.set(e.Task.ID, r.started, hostRunning)
	case events.Item:
		r.item(e)
	case events.FileDiff:
		r.stepOf(e.Task).setDiff(e.Host, true)
	case events.Result:
		r.result(e)
	case events.Retry:
		r.writeResult(kindRetry, e.Host, e.Task, e.Outcome, Failed)
	case events.AsyncPoll:
		r.writeResult(kindPoll, e.Host, r.current(), e.Outcome, OK)
	case events.AsyncOK:
		r.writeResult(kindAsyncOK, e.Host, r.current(), e.Outcome, OK)
	case events.AsyncFailed:
		r.writeResult(kindAsyncFailed, e.Host, r.current(), e.Outcome, Failed)
	case events.Include:
		r.endStep()
		l := &Include{File: r.Secrets.Hide(e.File), Hosts: e.Hosts}
		if e.Mark != nil && e.Label != nil {
			e.Label = Hidden
		}
		if value.Truth(e.Label) {
			l.Label = r.Secrets.of(e.Hosts...).body(e.Label)
		}
		r.Line(l)
	case events.Message:
		r.message(e)
	case events.Notify:
		r.Line(&Notify{Host: e.Host, Handler: r.Secrets.ofName(e.Templated).name(e.Handler)})
	case events.StepDone:
		r.progress.stop()
		if s := r.step; s != nil && s.task.ID == e.Task.ID {
			s.wall = e.Wall
			r.endStep()
		}
	case events.Stopping:
		r.Line(&Stopping{Hosts: e.Hosts, At: r.at()})
	case events.Stopped:
		r.Line(&Stopped{Host: e.Host, Silent: e.Silent, At: r.at()})
	case events.StatsReady:
		r.endStep()
		l := &Recap{Hosts: recapOf(e.Stats), At: r.at()}
		if e.Stats.Custom().Len() > 0 {
			l.Custom = r.Secrets.stats(e.Stats)
		}
		r.Line(l)
	}
}

// Close ends the record of a run that ended with an exit code. recap is how its hosts
// did, nil where none was reached; err is what ended it other than hosts, or nil. state
// is "" for a run that came to its own end. A run that was never opened is not written.
func (r *Recorder) Close(code int, recap *events.Stats, err error, state State) error {
	r.progress.stop()
	r.endStep()
	r.facts.close()
	// The end time is computed from the start time, since the clock may have been set.
	end := &End{Ended: r.begun.Add(r.elapsed()), Code: code, State: state, Hosts: []*HostRecap{}, Tasks: r.tasks}
	if recap != nil {
		end.Hosts, end.Aborted, end.Unfinished = recapOf(recap), recap.Aborted, recap.Unfinished
		if recap.Custom().Len() > 0 {
			end.Stats = boundedStats(r.Secrets.stats(recap))
		}
	}
	if err != nil {
		end.Error, end.Shown = r.Secrets.kept(err.Error()), r.Secrets.text(err, 0)
	}
	if state == "" {
		end.State = grade(end.Hosts, code, err)
	}
	if end.State == StateNoHosts && r.MayHaveNoHosts {
		end.State = StateOK
	}
	r.mu.Lock()
	w := r.w
	end.Source = r.source
	r.mu.Unlock()
	if w == nil {
		return r.failed
	}
	err = w.close(func(l loss) []byte {
		if l.lines > 0 {
			end.Lost, end.LostCause = l.lines, l.cause
		}
		return encoded(end)
	})
	if err != nil && r.run.Request == 0 { // a server finds the process of a request by this file
		removeEmpty(w.f.Name())
	}
	if err == nil && !w.continues {
		r.storeEntry(w.f.Name(), end)
	}
	return err
}

// storeEntry spares the first search of the history from reading the record at path.
func (r *Recorder) storeEntry(path string, end *End) {
	r.mu.Lock()
	defer r.mu.Unlock()
	dir := Dir(r.dir)
	version, err := os.Stat(path)
	if err != nil || path != dir.Path(r.id) { // a server may have the file, see Begin
		return
	}
	s := &Summary{Run: &r.run, Hosts: r.hosts.with(r.described), End: end, State: end.State}
	dir.storeEntry(r.id, version, r.entry.entry(s))
}

// removeEmpty removes a record of which nothing could be written. Its run has changed nothing, but
// would be listed as interrupted.
func removeEmpty(path string) {
	if st, err := os.Stat(path); err == nil && st.Size() == 0 {
		_ = os.Remove(path) // the caller reports why the record is missing
	}
}

// grade is the state of a run that came to its end.
func grade(hosts []*HostRecap, code int, err error) State {
	failed, unreachable, changed := 0, 0, 0
	for _, h := range hosts {
		switch {
		case h.Failed > 0:
			failed++
		case h.Unreachable > 0:
			unreachable++
		case h.HasChanges():
			changed++
		}
	}
	switch {
	case err != nil, len(hosts) > 0 && failed+unreachable == len(hosts), CountOffline(hosts) > 0 && !slices.ContainsFunc(hosts, succeededRemotely):
		return StateFailed
	case failed > 0:
		return StateSomeFailed
	case unreachable > CountOffline(hosts), unreachable > 0 && code != 0: // offline hosts are pending, and fail nothing
		return StateSomeUnreachable
	case code != 0:
		return StateFailed
	case len(hosts) == 0:
		return StateNoHosts
	case changed > 0:
		return StateChanged
	}
	return StateOK
}

// CountOffline counts the hosts with HostRecap.Offline.
func CountOffline(hosts []*HostRecap) (n int) {
	for _, h := range hosts {
		if h.Offline {
			n++
		}
	}
	return n
}

// IsManaged reports whether a host is another one than the controller, which even an empty inventory has.
func IsManaged(host string) bool { return host != "localhost" && host != "127.0.0.1" }

func succeededRemotely(h *HostRecap) bool {
	return h.Failed+h.Unreachable == 0 && IsManaged(h.Host)
}

// recapOf are the lines of a recap.
func recapOf(s *events.Stats) []*HostRecap {
	out := []*HostRecap{}
	for _, h := range s.Hosts() {
		c := s.Host(h)
		out = append(out, &HostRecap{
			Host: h, OK: c.OK, Changed: c.Changed, Unreachable: c.Unreachable, Failed: c.Failed,
			Skipped: c.Skipped, Rescued: c.Rescued, Ignored: c.Ignored, Offline: c.Offline, PartlyChanged: c.PartlyChanged,
		})
	}
	return out
}
