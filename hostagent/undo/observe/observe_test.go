package observe

import (
	"context"
	"crypto/rand"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/internal/testkit/testwait"
)

// rig is a tracked directory, etc, beside one that is not, out.
type rig struct {
	*Observer
	t   testing.TB
	dir string
}

func newRig(t testing.TB, setup string) *rig {
	r := &rig{t: t, dir: t.TempDir() + "/etc"}
	r.Observer = New(Options{Exclude: []string{r.dir + "/home"}})
	r.limits.wait = testwait.Timeout
	t.Cleanup(r.Close)
	r.must(os.Mkdir(r.dir, 0o755))
	r.sh("mkdir ../out; " + setup)
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) sh(script string) {
	r.t.Helper()
	cmd := exec.CommandContext(r.t.Context(), "sh", "-ec", script)
	cmd.Dir = r.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		r.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func (r *rig) begin() *Window { return r.Begin(r.t.Context(), []string{r.dir}, Task{}) }

func (r *rig) observe(script string) []resource.Observation {
	r.t.Helper()
	w := r.begin()
	r.sh(script)
	return w.End()
}

// expect compares observations with a map from names to a part of why they are unrestorable, or "".
func (r *rig) expect(found []resource.Observation, want map[string]string) {
	r.t.Helper()
	got := map[string]string{}
	for _, o := range found {
		name := strings.TrimPrefix(o.Name, r.dir+"/")
		got[name] = o.Unrestorable
		if want[name] != "" && strings.Contains(o.Unrestorable, want[name]) {
			got[name] = want[name]
		}
	}
	if !maps.Equal(got, want) {
		r.t.Errorf("observations (-expected +got):\n%s", cmp.Diff(want, got))
	}
}

func (r *rig) snapshot() map[string]string {
	all := map[string]string{}
	r.must(filepath.WalkDir(r.dir, func(path string, _ fs.DirEntry, err error) error {
		r.must(err)
		state, err := files.Kind{}.Read(r.t.Context(), path, nil)
		all[path] = state.Summary + string(state.Data)
		return err
	}))
	return all
}

func (r *rig) content(o resource.Observation) string {
	content, err := o.OldContent()
	r.must(err)
	return string(content)
}

func (r *rig) undo(found []resource.Observation) {
	r.t.Helper()
	for _, o := range slices.Backward(found) {
		now, err := files.Kind{}.Read(r.t.Context(), o.Name, nil)
		if err != nil || o.Unrestorable != "" || !now.Equal(o.After) {
			r.t.Fatalf("%s: expected a restorable change that left %q, got %q (%s, %v)", o.Name, now.Summary, o.After.Summary, o.Unrestorable, err)
		}
		r.must(files.Kind{}.Restore(r.t.Context(), resource.Restoration{Name: o.Name, From: now, Left: o.After, To: o.Before, Content: strings.NewReader(r.content(o))}))
	}
}

// useWatch makes the rig use one source of events, or none.
func (r *rig) useWatch(kind string) {
	t := r.treesOf([]string{r.dir})[0]
	switch kind {
	case "scan":
		t.closed = true
	case "inotify":
		t.identify = true // keeps the watch
		if t.watch, _ = newWatch(r.dir, r.presence, false); t.watch == nil {
			r.t.Fatal("expected an inotify instance")
		}
	}
}

func TestChangesCanBeUndoneBackward(t *testing.T) {
	const setup = "echo one > a; echo two > b; mkdir -p d/e f; echo x > d/e/x; echo y > f/y; ln -s a link"
	scripts := []string{
		"sed -i s/one/uno/ a; echo more >> b; chmod 600 f/y; chmod 700 f",
		"touch -r a ../out/t; echo eno > a; touch -r ../out/t a",
		"mv a c; mv b a",
		"mv d g; echo z > g/e/z",
		"mv d t; mv f d; mv t f",
		"rm -r d; mkdir -p d/e n/o/p; echo new > d/e/w; echo q > n/o/p/q",
		"rm -r d a; echo file > d; mkdir a; echo in > a/in",
		"rm -r f; ln -s d f; ln -sf b link; mkfifo fifo",
		"mv d ../out/gone; echo changed > ../out/gone/e/x; mkdir ../out/in; echo i > ../out/in/i; mv ../out/in .",
		"echo deep > d/e/x",
		"cd ..; mv etc out/old; mkdir etc; echo n > etc/n",
		"echo last > f/y",
	}
	for _, kind := range []string{"best", "inotify", "scan"} {
		t.Run(kind, func(t *testing.T) {
			r := newRig(t, setup)
			r.useWatch(kind)
			want := r.snapshot()
			for _, script := range scripts {
				found := r.observe(script)
				if len(found) == 0 {
					t.Fatalf("%s: expected changes", script)
				}
				r.undo(found)
				if diff := cmp.Diff(want, r.snapshot()); diff != "" {
					t.Fatalf("%s, undone (-expected +got):\n%s", script, diff)
				}
				r.expect(r.observe("cat a; touch b; echo t > tmp; rm tmp"), nil)
			}
		})
	}
}

func TestBaselineIsCurrentBeforeEachTask(t *testing.T) {
	for _, between := range []string{"echo hand > a", "echo hand > ../out/old", "for i in $(seq 9000); do : > t$i; done; rm t*; echo hand > a"} {
		r := newRig(t, "echo one > a; case '"+between+"' in *old) ln a ../out/old; esac")
		r.expect(r.observe("true"), nil)
		r.sh(between)
		if found := r.observe("echo task > a"); len(found) != 1 || r.content(found[0]) != "hand\n" {
			t.Errorf("%s: expected one change with the old content \"hand\", got %+v", between, found)
		}
	}
}

func TestWriteThroughNewHardLinkIsSeenWithoutFastPaths(t *testing.T) {
	r := newRig(t, "echo one > a")
	w := r.Begin(t.Context(), []string{r.dir}, Task{NoFastPaths: true})
	r.sh("ln a ../out/a; echo two > ../out/a")
	r.expect(w.End(), map[string]string{"a": ""})
}

func TestVolatileFilesAreLeftOut(t *testing.T) {
	r := newRig(t, "mkdir home d; echo ns > resolv.conf")
	r.expect(r.observe("touch mtab ld.so.cache adjtime .a.swp a.lock home/x d/mtab; seq 99 > flake.lock; mv resolv.conf saved"),
		map[string]string{"d/mtab": "", "flake.lock": "", "saved": "moved from"})
}

func TestWhatIsBeyondTheLimitsIsUnrestorable(t *testing.T) {
	r := newRig(t, "seq 2000 > big; echo s > small; mkdir many; cd many; touch $(seq 30)")
	r.limits.file, r.limits.entries = 4096, 20
	r.expect(r.observe("true"), nil)
	r.expect(r.observe("mv big moved; echo t > small"), map[string]string{"big": "larger than", "moved": "larger than", "small": "", "many": "too many entries"})
	r.expect(r.observe("cd many; rm $(seq 25)"), map[string]string{"many": "too many entries"})

	r = newRig(t, "")
	r.limits.content = 100
	r.must(os.WriteFile(r.dir+"/a", []byte(rand.Text()), 0o600))
	r.must(os.WriteFile(r.dir+"/b", []byte(strings.Repeat(rand.Text(), 10)), 0o600))
	r.expect(r.observe("rm a; mv b c"), map[string]string{"a": "", "b": notKept, "c": "moved from"})
}

func TestOverlappingSubTasksAreUnrestorable(t *testing.T) {
	r := newRig(t, "")
	otherProcess := New(Options{})
	defer otherProcess.Close()
	for _, other := range []*Observer{r.Observer, otherProcess} {
		w := r.begin()
		other.Announce([]string{r.dir})()
		r.sh("echo 1 >> a")
		r.expect(w.End(), map[string]string{"a": overlapped})

		done := other.Announce([]string{r.dir})
		w = r.begin()
		done()
		r.sh("echo 2 >> a")
		r.expect(w.End(), map[string]string{"a": overlapped})

		w = r.begin()
		other.Announce([]string{r.dir + "2"})()
		r.sh("echo 3 >> a")
		r.expect(w.End(), map[string]string{"a": ""})
	}
}

func TestProgressReportsChangesDuringTheTask(t *testing.T) {
	for _, kind := range []string{"best", "scan"} {
		r := newRig(t, "echo old > a")
		r.useWatch(kind)
		var last atomic.Pointer[[]resource.Observation]
		w := r.Begin(t.Context(), []string{r.dir}, Task{Progress: func(found []resource.Observation) { last.Store(&found) }})
		r.sh("echo new > a")
		testwait.Until(t, "a report of the change", func() bool {
			found := last.Load()
			return found != nil && len(*found) == 1 && r.content((*found)[0]) == "old\n" && files.Size((*found)[0].After) == 4
		})
		r.expect(w.End(), map[string]string{"a": ""})
	}
}

func TestUnresponsiveDirectoryDelaysOneTask(t *testing.T) {
	r := newRig(t, "")
	r.limits.wait = 20 * time.Millisecond
	tree, release := r.treesOf([]string{r.dir})[0], make(chan struct{})
	defer close(release)
	if tree.run(context.Background(), func() { <-release }) {
		t.Fatal("expected the blocked call to be given up")
	}
	r.expect(r.observe("touch a"), map[string]string{r.dir: "could not be read in time"})
}

func BenchmarkColdBaseline(b *testing.B) {
	for b.Loop() {
		o := New(Options{})
		o.Begin(b.Context(), []string{"/etc"}, Task{}).End()
		b.ReportMetric(float64(o.used.Load()), "baseline-bytes")
		o.Close()
	}
}

func BenchmarkQuietWindow(b *testing.B) {
	for name, task := range map[string]Task{"watch": {}, "scan": {NoFastPaths: true}} {
		b.Run(name, func(b *testing.B) {
			o := New(Options{})
			defer o.Close()
			o.Begin(b.Context(), []string{"/etc"}, task).End()
			for b.Loop() {
				o.Begin(b.Context(), []string{"/etc"}, task).End()
			}
		})
	}
}
