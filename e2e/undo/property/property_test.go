package property

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/hostagent/home"
	"volant/hostagent/modules/sandbox"
	"volant/wire"
)

var (
	firstSeed = flag.Uint64("property.seed", 1, "first seed of TestProperty")
	seedCount = flag.Uint64("property.runs", uint64(len(variants)), "number of seeds")
	taskCount = flag.Int("property.tasks", 8, "tasks in each play")
)

// variants take turns by seed.
var variants = []struct {
	name string
	run  func(*trial)
}{
	{"plain", (*trial).plain},
	{"edit", (*trial).edit},
	{"kill in run", (*trial).killInRun},
	{"kill in undo", (*trial).killInUndo},
	{"full in run", (*trial).fullInRun},
	{"full in undo", (*trial).fullInUndo},
}

// TestProperty runs random plays and undoes them. Whatever happens in between, exit code 0 must
// mean that the files are as they were.
func TestProperty(t *testing.T) {
	w := newWorld(t)
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		v := variants[seed%uint64(len(variants))]
		t.Run(fmt.Sprint(seed, " ", v.name), func(t *testing.T) { v.run(w.newTrial(t, seed)) })
	}
}

// world is one host. As root, its home directory is a file system whose size can be changed.
type world struct {
	*harness.Lab
	hostHome string
	asRoot   bool
}

func newWorld(t *testing.T) *world {
	w := &world{asRoot: sandbox.ErrUnavailable == nil}
	if w.asRoot {
		sandbox.Tmpfs(t, "/var/lib") // the homes of workers
		sandbox.Mounted(t, "/var/tmp", unix.Mount("tmpfs", "/var/tmp", "tmpfs", 0, "mode=1777"))
	}
	w.Lab = harness.NewLab(t, "process", "1")
	w.hostHome = filepath.Join(w.Dir, "hosts/h1/home")
	if w.asRoot {
		sandbox.Tmpfs(t, w.hostHome)
		for dir := w.hostHome; dir != filepath.Clean(os.TempDir()); dir = filepath.Dir(dir) {
			check(t, os.Chmod(dir, 0o755)) // for the second user
		}
	}
	w.Env = append(w.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	w.File("conf.j2", "host = {{ inventory_hostname }}\n")
	for _, name := range []string{"a", "b", "n1", "n2", "n3", "sub/g", "sub/n4", "more/n5"} {
		w.File("tree/"+name, "copied = "+name+"\n")
	}
	sandbox.Shell("ln -s a tree/l; tar -cf tree.tar -C tree a sub more/n5 l")(t, w.Home)
	return w
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// trial is one seed.
type trial struct {
	*world
	*generator
	t              *testing.T
	marker, text   string
	before, after  snapshot
	id, transcript string
}

func (w *world) newTrial(t *testing.T, seed uint64) *trial {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), asRoot: w.asRoot} //nolint:gosec // repeatable
	// The tree is on the file system of the agent or on another, where files are copied instead of renamed.
	parent := []string{w.hostHome, w.Dir}[g.IntN(2)]
	g.root, g.programs = filepath.Join(parent, fmt.Sprint("tree", seed)), g.IntN(2) == 0
	r := &trial{world: w, generator: g, t: t, marker: filepath.Join(g.root, "marker")}
	for _, area := range []string{tracked, untracked, owned} {
		dir, script := filepath.Join(g.root, area), seedTree
		if w.asRoot && area == owned {
			script += "chown -hR " + secondUser + ": ."
		} else if w.asRoot {
			script += seedRoot
		}
		check(t, os.MkdirAll(dir, 0o755))
		sandbox.Shell(script)(t, dir)
		_ = unix.Setxattr(dir+"/b", "user.note", []byte("kept"), 0) // where the file system has them
	}
	r.text, r.before = g.play(*taskCount, r.marker), takeSnapshot(t, g.root)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("make check NAME=undo-property SEED=%d RUNS=1 TASKS=%d\n%s%s", seed, *taskCount, r.text, r.transcript)
		}
		check(t, removeTree(g.root))
	})
	return r
}

func (r *trial) volant(args ...string) (string, int) {
	l := *r.Lab
	l.T = r.t
	out, code := l.RunEnv(append(slices.Clip(l.Env), "VOLANT_UNDO_TRACKED="+filepath.Join(r.root, tracked)), time.Minute, "volant", args...)
	r.transcript += fmt.Sprintf("\n$ volant %s\n%s\nexit code %d\n", strings.Join(args, " "), out, code)
	return out, code
}

func (r *trial) play() {
	if out, code := r.volant("playbook", "-i", r.Inventory(), r.File("site.yml", r.text)); !strings.Contains(out, "PLAY RECAP") {
		r.t.Fatalf("the playbook ended with exit code %d and no recap", code)
	}
	r.after, r.id = takeSnapshot(r.t, r.root), "last"
}

// report is the output of volant undo.
type report struct {
	Run   string
	Own   string `json:"undo_run"`
	Hosts []record.Undone
	code  int
	files snapshot // afterward
}

// undo undoes a run that changed the files from want.
func (r *trial) undo(id string, want snapshot, args ...string) *report {
	out, code := r.volant(append([]string{"undo", id, "--json"}, args...)...)
	got := &report{code: code, files: takeSnapshot(r.t, r.root)}
	_, text, _ := strings.Cut("\n"+out, "\n{")
	if err := json.NewDecoder(strings.NewReader("{" + text)).Decode(got); err != nil {
		r.t.Fatalf("the output of undo is not JSON: %v", err)
	}
	if r.id == "last" {
		r.id = got.Run
	}
	if code == 0 && !slices.Contains(args, "--check") {
		r.same("after exit code 0", want, got.files)
	}
	return got
}

func (r *trial) same(when string, want, got snapshot) {
	r.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		r.t.Fatalf("files %s (-want +got):\n%s", when, diff)
	}
}

// complete requires that everything was restored. Only a program may keep the exit code from being 0.
func (r *trial) complete(when string, want snapshot, got *report) {
	r.t.Helper()
	r.same(when, want, got.files)
	unknown := false
	for _, h := range got.Hosts {
		for _, it := range h.Items {
			if it.Change.Kind == wire.ChangeProgram {
				unknown = true
			} else if it.Status != wire.UndoRestored && it.Status != wire.UndoUnchanged {
				r.t.Fatalf("%s: %s is %s: %s", when, it.Change.Name, it.Status, it.Reason)
			}
		}
	}
	if (got.code != 0) != unknown {
		r.t.Fatalf("%s: exit code %d, and programs were reported: %v", when, got.code, unknown)
	}
}

func (r *trial) plain() {
	r.play()
	r.complete("after the preview", r.after, r.undo(r.id, r.before, "--check", "--diff"))
	undone := r.undo(r.id, r.before)
	r.complete("after the undo", r.before, undone)
	r.complete("after the undo of the undo", r.after, r.undo(undone.Own, r.after))
}

// edit changes a file that the run changed. The host must be left alone until that file is
// overridden or kept.
func (r *trial) edit() {
	r.play()
	own := func(state string) string { return strings.SplitN(state, " hard link of ", 2)[0] }
	regular := func(state string) bool {
		return strings.HasPrefix(state, "10") && strings.Index(state, " ") == len("100644")
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(r.after)), func(name string) bool {
		return own(r.after[name]) == own(r.before[name]) || !regular(r.after[name]) || inodeFlags(r.root+name, 0)&immutable != 0
	})
	name := names[r.IntN(len(names))] // there is at least the marker
	sandbox.Shell("echo by hand >> "+r.root+name)(r.t, r.root)
	r.transcript += "\n$ echo by hand >> " + name + "\n"
	edited := takeSnapshot(r.t, r.root)
	got := r.undo(r.id, r.before)
	if len(got.Hosts) != 1 || got.Hosts[0].State != record.HostLeftAlone || !slices.Contains(got.Hosts[0].Causes, wire.CauseChangedSince) {
		r.t.Fatalf("expected the host to be left alone, since %s has changed", name)
	}
	r.same("after the refusal", edited, got.files)

	// The edit has also changed the other names of a hard link.
	var stat unix.Stat_t
	check(r.t, unix.Lstat(r.root+name, &stat))
	if stat.Nlink > 1 || r.IntN(2) == 0 {
		undone := r.undo(r.id, r.before, "--override")
		r.complete("after the override", r.before, undone)
		r.complete("after the undo of the override", edited, r.undo(undone.Own, edited))
		return
	}

	got = r.undo(r.id, r.before, "--keep", r.root+name)
	if got.Hosts[0].State != record.HostPartlyUndone || own(got.files[name]) != own(edited[name]) {
		r.t.Fatalf("expected a partly undone host on which %s is %s, got %s", name, edited[name], got.files[name])
	}
	area := strings.Split(name, "/")[1]
	elsewhere := func(s snapshot) snapshot {
		s = maps.Clone(s)
		maps.DeleteFunc(s, func(name, _ string) bool { return strings.HasPrefix(name, "/"+area) })
		return s
	}
	r.same("in other directories", elsewhere(r.before), elsewhere(got.files))
}

// killing calls f, and kills the agent shortly after the marker has appeared or disappeared.
func (r *trial) killing(f func()) {
	was, delay := harness.Exists(r.marker), time.Duration(r.IntN(3000))*time.Microsecond
	stop, done := make(chan struct{}), make(chan struct{})
	go func() { // ends with stop
		defer close(done)
		for harness.Exists(r.marker) == was {
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Microsecond):
			}
		}
		time.Sleep(delay) // moves the kill to another step of the work
		if agent := home.Home(filepath.Join(r.hostHome, ".local/share/volant-agent")).Serving(); agent != nil {
			_ = syscall.Kill(agent.PID, syscall.SIGKILL)
		}
	}()
	defer func() {
		close(stop)
		<-done
	}()
	f()
}

func (r *trial) killInRun() {
	r.killing(r.play)
	r.t.Logf("exit code %d", r.undo(r.id, r.before).code)
}

func (r *trial) killInUndo() {
	r.play()
	r.killing(func() { r.undo(r.id, r.before) })
	r.complete("after the second undo", r.before, r.undo(r.id, r.before))
}

// nearlyFull calls f while the file system of the agent has only a few free pages.
func (r *trial) nearlyFull(f func()) {
	if !r.world.asRoot {
		r.t.Skip(sandbox.ErrUnavailable)
	}
	_, _ = r.volant("adhoc", "all", "-i", r.Inventory(), "-m", "ping") // installs the agent
	var fs unix.Statfs_t
	check(r.t, unix.Statfs(r.hostHome, &fs))
	resize := func(blocks uint64) {
		check(r.t, unix.Mount("", r.hostHome, "", unix.MS_REMOUNT, fmt.Sprint("nr_blocks=", blocks)))
	}
	resize(fs.Blocks - fs.Bfree + r.Uint64N(16))
	defer resize(fs.Blocks)
	f()
}

func (r *trial) fullInRun() {
	r.nearlyFull(r.play)
	r.t.Logf("exit code %d", r.undo(r.id, r.before).code)
}

func (r *trial) fullInUndo() {
	r.play()
	r.undo(r.id, r.before, "--check") // finds the ID
	r.nearlyFull(func() { r.t.Logf("exit code %d", r.undo(r.id, r.before).code) })
	r.complete("after the second undo", r.before, r.undo(r.id, r.before))
}
