package fleet

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"volant/bootstrap"
	"volant/internal/atomicfile"
	"volant/internal/fileio"
)

// Fallback says what may replace a resident agent that cannot run on a host.
type Fallback int

// Each fallback includes those before it.
const (
	NoFallback  Fallback = iota
	ToTransient          // an agent for this run
	ToAgentless          // no agent: Link returns ErrAgentless
)

// ErrAgentless says that no agent can run on the host, so ansible-core is to run its tasks. This
// fleet has sent the host nothing.
var ErrAgentless = errors.New("no agent can run on this host")

// fallbackFor is how long a fallback is remembered.
const fallbackFor = 24 * time.Hour

// Choice is the fallback that was chosen for a host.
type Choice struct {
	To      Fallback  `json:"to"`
	Cause   string    `json:"cause"`
	Release string    `json:"release"` // another one may have an agent for the host
	Time    time.Time `json:"time"`
	// WithoutBecome is set if root might have installed the agent, had the play become root.
	WithoutBecome bool `json:"without_become,omitempty"`
}

// choices are the fallbacks of a run. One that was read holds until the run ends.
type choices struct {
	exist  atomic.Bool // in this run or in the state directory
	byKey  sync.Map    // linkKey -> *Choice, nil for none
	warned sync.Map    // causes
}

func (s pinStore) choiceDir() string { return filepath.Join(s.dir, "fallbacks") }

func (s pinStore) choiceFile(k linkKey) string {
	return filepath.Join(s.choiceDir(), filepath.Base(s.file(k)))
}

// hasChoices reports whether an earlier run may have chosen a fallback for some host.
func (s pinStore) hasChoices() bool {
	_, err := os.Stat(s.choiceDir())
	return s.dir != "" && err == nil
}

// loadChoice returns the fallback of k, or nil if there is none or it has expired.
func (s pinStore) loadChoice(k linkKey, release string) *Choice {
	var b bytes.Buffer
	c := new(Choice)
	if s.dir == "" || fileio.CopyFile(&b, s.choiceFile(k), maxPin) != nil || json.Unmarshal(b.Bytes(), c) != nil {
		return nil
	}
	if age := time.Since(c.Time); c.Release != release || age < 0 || age >= fallbackFor {
		_ = s.removeChoice(k) // it stays expired
		return nil
	}
	return c
}

func (s pinStore) saveChoice(k linkKey, c *Choice) error {
	if s.dir == "" {
		return nil
	}
	b, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(s.choiceDir(), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(s.choiceFile(k), append(b, '\n'), atomicfile.Options{Mode: 0o600})
}

func (s pinStore) removeChoice(k linkKey) error {
	if err := os.Remove(s.choiceFile(k)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("removing a saved fallback: %w", err)
	}
	return nil
}

// ChoiceOf returns the fallback that runs of a release use for t, or nil.
func ChoiceOf(ctx context.Context, stateDir, release string, t Target) *Choice {
	k, _ := keyOf(ctx, new(bootstrap.Shared), &t)
	return pinStore{dir: stateDir}.loadChoice(k, release)
}

// ForgetChoice makes the next run try a resident agent on t again.
func ForgetChoice(ctx context.Context, stateDir string, t Target) error {
	k, _ := keyOf(ctx, new(bootstrap.Shared), &t)
	return pinStore{dir: stateDir}.removeChoice(k)
}

// HasFallbacks reports whether Agentless may be true for any host. It is cheap.
func (f *Fleet) HasFallbacks() bool { return f.choices.exist.Load() }

// Agentless reports, without connecting, whether Link is known to return ErrAgentless for t.
func (f *Fleet) Agentless(ctx context.Context, t Target) bool {
	key, _ := keyOf(ctx, f.shared, &t)
	return f.chosen(key, &t) == ToAgentless
}

// Transient reports, without connecting, whether t is known to get a transient agent because it
// cannot keep a resident one.
func (f *Fleet) Transient(ctx context.Context, t Target) bool {
	key, _ := keyOf(ctx, f.shared, &t)
	return f.chosen(key, &t) == ToTransient
}

// chosen returns the fallback that is remembered for a host, if t allows it.
func (f *Fleet) chosen(key linkKey, t *Target) Fallback {
	if t.Fallback == NoFallback || !f.HasFallbacks() {
		return NoFallback
	}
	v, ok := f.choices.byKey.Load(key)
	if !ok {
		c := f.pins.loadChoice(key, f.cfg.Version)
		if c != nil && c.WithoutBecome && t.Enrol.AsRoot != nil {
			c, _ = nil, f.pins.removeChoice(key) // a new failure is remembered again
		}
		v, _ = f.choices.byKey.LoadOrStore(key, c)
	}
	if c, _ := v.(*Choice); c != nil && c.To <= t.Fallback {
		return c.To
	}
	return NoFallback
}

// connectOrFallBack connects l. It falls back only if l was never up, so no sub-task has run.
func (f *Fleet) connectOrFallBack(ctx context.Context, l *hostLink, d *dialer, t *Target) error {
	first := !l.wasUp()
	if first {
		switch f.chosen(d.key, t) {
		case ToAgentless:
			return ErrAgentless
		case ToTransient:
			d.demoted.Store(true)
		case NoFallback:
		}
	}
	_, err := l.connect(ctx, t)
	if e, ok := errors.AsType[*bootstrap.Error](err); ok && e.Kind == bootstrap.KindBecome {
		return e.Err // the task fails; the host is reachable
	}
	if err == nil || !first || t.Fallback == NoFallback || l.wasUp() {
		return err
	}
	// A configured port or address that cannot be used is a configuration error.
	if errors.Is(err, bootstrap.ErrNotResident) && t.Transient == "" && t.Enrol.Port == 0 && (t.Enrol.Listen == "" || t.Enrol.Listen == "none") {
		cause := err
		d.demoted.Store(true)
		var c *conn
		if c, err = l.connect(ctx, t); err == nil && c.hello.Transient {
			f.choose(d.key, t, ToTransient, bootstrap.KindStart, cause)
		}
	}
	if cause := bootstrap.Lasting(err); cause != nil && t.Fallback == ToAgentless {
		f.choose(d.key, t, ToAgentless, cause.Kind, cause)
		return ErrAgentless
	}
	if t.HasPlugin && t.Fallback == ToAgentless && ctx.Err() == nil {
		return f.leaveToPlugin(d.key, t, err)
	}
	return err
}

// leaveToPlugin returns ErrAgentless if ansible-core's plugin is to try a pipe over which the agent
// has not started. It then either runs the task, or fails in the way that playbooks expect.
func (f *Fleet) leaveToPlugin(key linkKey, t *Target, err error) error {
	cause, ok := errors.AsType[*bootstrap.Error](err)
	switch {
	case errors.Is(err, bootstrap.ErrNoShell) && t.SSH.FailureIsFinal:
		return err
	case errors.Is(err, bootstrap.ErrNoShell): // a later task may create or start the container
		return ErrAgentless
	case ok && (cause.Kind == bootstrap.KindStart || cause.Kind == bootstrap.KindUpload):
		f.choose(key, t, ToAgentless, cause.Kind, cause)
		return ErrAgentless
	}
	return err
}

// wasUp reports whether l has ever been connected.
func (l *hostLink) wasUp() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastHello != nil
}

// choose remembers a fallback. It warns once per run for each kind of cause.
func (f *Fleet) choose(key linkKey, t *Target, to Fallback, kind bootstrap.Kind, cause error) {
	c := &Choice{To: to, Cause: strings.Join(strings.Fields(cause.Error()), " "), Release: f.cfg.Version, Time: time.Now().UTC()}
	lacksDirectory := kind == bootstrap.KindHome || kind == bootstrap.KindDiskFull
	rootNotTried := t.Enrol.AsRoot == nil || f.cfg.NoInstall
	c.WithoutBecome = errors.Is(cause, bootstrap.ErrBecome) || (rootNotTried && lacksDirectory)
	f.choices.byKey.Store(key, c)
	f.choices.exist.Store(true)
	if err := f.pins.saveChoice(key, c); err != nil {
		f.log.Warn("Cannot save the fallback mode", "host", t.Name, "err", err)
	}
	if _, said := f.choices.warned.LoadOrStore(kind, true); said {
		return
	}
	outcome, mode := "runs without an agent: ansible-core runs its tasks", "none"
	if to == ToTransient {
		outcome, mode = "gets a temporary agent for each run", "transient"
	}
	remedy := "Correct this and run `volant agent upgrade`, or set `volant_agent: " + mode + "` to accept it."
	if kind == bootstrap.KindArch {
		remedy = "Set `volant_agent: none` to accept this."
	}
	f.warn(fmt.Sprintf("%s %s, which is slower and rules out undo and watch. %s. %s `volant agent status` lists all such hosts.", t.Name, outcome, strings.TrimSuffix(c.Cause, "."), remedy))
}
