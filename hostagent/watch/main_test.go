package watch

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/hostagent/modules/sandbox"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

// originalHome is the home directory that the sandbox replaces.
var originalHome = os.Getenv("HOME")

func TestMain(m *testing.M) {
	if onLabHost() {
		os.Exit(m.Run())
	}
	os.Exit(sandbox.Run(m))
}

const key = "job\nhost"

var fast = timing{quiet: 5 * time.Millisecond, longest: 50 * time.Millisecond, gather: time.Millisecond, cost: time.Millisecond, burst: time.Second}

// fixture is a running Watcher and a directory for files.
type fixture struct {
	*Watcher
	t    *testing.T
	root string
	stop func()
}

func start(t *testing.T, script string) *fixture {
	t.Helper()
	f := &fixture{t: t, root: t.TempDir()}
	f.shell(script)
	f.open(t.TempDir(), fast)
	return f
}

func (f *fixture) open(dir string, delays timing) {
	f.t.Helper()
	w, err := Open(dir)
	must(f.t, err)
	w.timing = delays
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { w.Run(ctx) })
	f.Watcher, f.stop = w, func() { cancel(); running.Wait() }
	f.t.Cleanup(f.stop)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (f *fixture) shell(script string) {
	f.t.Helper()
	if script != "" {
		sandbox.Shell(script)(f.t, f.root)
	}
}

func (f *fixture) locked(do func()) {
	f.t.Helper()
	must(f.t, f.lock(f.t.Context()))
	defer f.unlock()
	do()
}

// atOnce runs a script as if it took less than the quiet period.
func (f *fixture) atOnce(script string) {
	f.t.Helper()
	f.locked(func() { f.shell(script) })
}

func managed(kind wire.ChangeKind, name string) wire.Managed {
	return wire.Managed{Resource: wire.Resource{Kind: kind, Name: name}}
}

func (f *fixture) path(name string) wire.Managed { return managed(wire.ChangeFile, f.root+"/"+name) }

func (f *fixture) registerSet(set wire.WatchSet) wire.Hint {
	f.t.Helper()
	set.Key = key
	hint, err := f.Register(f.t.Context(), set)
	must(f.t, err)
	return hint
}

func (f *fixture) watch(resources ...wire.Managed) wire.Hint {
	f.t.Helper()
	return f.registerSet(wire.WatchSet{Resources: resources})
}

// settled returns the status after all events so far have been handled.
func (f *fixture) settled() wire.Hint {
	f.t.Helper()
	testwait.Until(f.t, "no pending comparison", func() bool {
		pending := false
		f.locked(func() {
			f.collect()
			for _, s := range f.sets {
				for _, e := range s.Entries {
					pending = pending || !e.due.IsZero()
				}
			}
		})
		f.interrupt()
		return !pending
	})
	return f.Status(key)
}

func changedNames(hint wire.Hint) string {
	var names []string
	for _, r := range hint.Changed {
		names = append(names, filepath.Base(r.Name))
	}
	return strings.Join(names, " ")
}

// expect waits for the base names of the changed resources, and checks that they stay.
func (f *fixture) expect(want string) wire.Hint {
	f.t.Helper()
	if !testwait.Poll(testwait.Timeout, func() bool { return changedNames(f.Status(key)) == want }) {
		f.t.Fatalf("expected the changes %q, got %+v", want, f.Status(key))
	}
	hint := f.settled()
	if changedNames(hint) != want || (hint.Serial == 0) != (want == "") {
		f.t.Fatalf("expected the changes %q to stay, got %+v", want, hint)
	}
	return hint
}
