package watch

import (
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/modules/sandbox"
	"volant/internal/fileid"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

func TestFileChangesAreReported(t *testing.T) {
	const setup = "mkdir -p d/e; echo a >d/e/f; chmod 644 d/e/f; chmod 755 d d/e; ln -s d/e/f link; ln -s d/e via; ln -s loop loop; ln -s /proc/uptime proc"
	for _, c := range []struct {
		name, path    string
		tree, shallow bool
		harmless      string
		change, back  string
	}{
		{name: "write", path: "d/e/f", harmless: "touch d/e/f d/e d; echo x >d/e/other", change: "echo b >d/e/f", back: "echo a >d/e/f"},
		{name: "editor", path: "d/e/f", harmless: "sed -i s/x/y/ d/e/f", change: "sed -i s/a/b/ d/e/f", back: "echo a >d/e/f"},
		{name: "mode", path: "d/e/f", harmless: "echo b >d/e/f; echo a >d/e/f", change: "chmod 600 d/e/f", back: "chmod 644 d/e/f"},
		{name: "restored time", path: "d/e/f", change: "cp -p d/e/f old; echo b >d/e/f; touch -r old d/e/f", back: "mv old d/e/f"},
		{name: "removed parent", path: "d/e/f", change: "cp -a d old; rm -r d", back: "cp -a old d"},
		{name: "replaced parent", path: "d/e/f", harmless: "mv d old; cp -a old d", change: "echo b >d/e/f", back: "mv d new; mv old d"},
		{name: "absent", path: "x/y/z", harmless: "mkdir -p x/y", change: "touch x/y/z", back: "rm -r x; touch x"},
		{name: "hard link", path: "d/e/f", harmless: "ln d/e/f hard", change: "echo b >hard", back: "echo a >hard"},
		{name: "link", path: "link", harmless: "ln -sfn d/e/f link", change: "ln -sfn via/f link", back: "ln -sfn d/e/f link"},
		{name: "target", path: "link", change: "echo b >d/e/f", back: "echo a >d/e/f"},
		{name: "linked parent", path: "via/../e/f", change: "ln -sfn d via", back: "ln -sfn d/e via"},
		{name: "loop", path: "loop", change: "rm loop", back: "ln -s loop loop"},
		{name: "link to proc", path: "proc", change: "rm proc", back: "ln -s /proc/uptime proc"},
		{name: "FIFO", path: "fifo", change: "mkfifo fifo", back: "rm fifo"},
		{name: "FIFO for a file", path: "d/e/f", change: "mv d/e/f old; mkfifo d/e/f", back: "mv old d/e/f"},
		{name: "endless device", path: "d/e/f", change: "mv d/e/f old; ln -s /dev/zero d/e/f", back: "mv old d/e/f"},
		{name: "odd name", path: "<b>\n\xff", change: `touch "$(printf '<b>\n\377')"`, back: "rm '<b>'*"},
		{name: "directory", path: "d/e/", harmless: "touch d/e/new; rm d/e/f", change: "chmod 700 d/e", back: "chmod 755 d/e"},
		{name: "tree", path: "d", tree: true, harmless: "touch d/e/f d/e/.f.swp", change: "echo b >d/e/f", back: "echo a >d/e/f"},
		{name: "new in tree", path: "d", tree: true, change: "mkdir d/e/g", back: "rmdir d/e/g"},
		{name: "shallow", path: "d/e/f", shallow: true, harmless: "echo b >d/e/f", change: "chmod 600 d/e/f", back: "chmod 644 d/e/f"},
		{name: "shallow tree", path: "d", tree: true, shallow: true, harmless: "echo b >d/e/f; cp -p d/e/f d/new; mkdir d/e/g", change: "chmod 600 d/e/f", back: "chmod 644 d/e/f"},
	} {
		for _, scarce := range []bool{false, true} {
			if scarce && c.name != "write" && c.name != "editor" {
				continue
			}
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				f := start(t, setup)
				m := f.path(c.path)
				if scarce { // enough for the directories, but not for the file
					f.locked(func() { f.notifier.limit = 2 * (strings.Count(m.Resource.Name, "/") + 2) })
				}
				m.Tree, m.Shallow = c.tree, c.shallow
				if diff := cmp.Diff(wire.Hint{Key: key, Registered: true, Watched: 1}, f.watch(m)); diff != "" {
					t.Fatal(diff)
				}
				f.atOnce(c.harmless)
				f.expect("")
				f.shell(c.change)
				f.expect(changedNames(wire.Hint{Changed: []wire.Resource{m.Resource}}))
				f.shell(c.back)
				f.expect("")
			})
		}
	}
}

func TestUnwatchedResourcesAreListed(t *testing.T) {
	f := start(t, "touch f")
	skipped := f.path("secret")
	skipped.Skip, skipped.Private = "the task was delegated", true
	hint := f.registerSet(wire.WatchSet{Omitted: 2, Resources: []wire.Managed{
		managed(wire.ChangeFile, "/proc/uptime"), skipped, managed(wire.ChangeFile, "relative"), managed(wire.ChangeFile, "/\x00"),
		managed(wire.ChangeSysctl, "vm.swappiness"), managed(wire.ChangeUnit, "user/x"), f.path("f"), f.path("f"),
	}})
	got := map[string]string{}
	for _, u := range hint.Unwatched {
		got[u.Resource.Name] = u.Reason
	}
	want := map[string]string{
		"/proc/uptime": string(errPseudo), "": skipped.Skip, "relative": "the path is not absolute", "/\x00": "the path is invalid",
		"vm.swappiness": "this kind is not supported", "user/x": "it is not the name of a system unit",
	}
	if diff := cmp.Diff(want, got); diff != "" || hint.Watched != 1 || hint.NotWatched != 8 {
		t.Errorf("expected 1 watched and 8 other resources, got %+v\n%s", hint, diff)
	}

	f.locked(func() { f.notifier.limit = 0 })
	if hint := f.watch(managed(wire.ChangeFile, t.TempDir()+"/f")); hint.NotWatched != 1 || hint.Unwatched[0].Reason != string(errLimit) {
		t.Errorf("expected %q, got %+v", errLimit, hint)
	}
	f.locked(func() {
		p := f.newPass(true)
		p.remote, f.notifier.limit = []string{f.root}, 1000
		if r := p.read(t.Context(), &entry{Resource: f.path("f").Resource}); !cmp.Equal(r.err, error(errRemote)) {
			t.Errorf("expected %q, got %v", errRemote, r.err)
		}
	})
}

func TestMountIsAChange(t *testing.T) {
	if sandbox.ErrUnavailable != nil {
		t.Skipf("changes the system: %v", sandbox.ErrUnavailable)
	}
	f := start(t, "mkdir d; touch d/f")
	f.watch(f.path("d/f"))
	must(t, syscall.Mount("tmpfs", f.root+"/d", "tmpfs", 0, ""))
	func() {
		defer func() { must(t, syscall.Unmount(f.root+"/d", syscall.MNT_DETACH)) }()
		f.expect("f")
	}()
	f.expect("")
}

func TestOverflowComparesEverything(t *testing.T) {
	text, err := os.ReadFile("/proc/sys/fs/inotify/max_queued_events")
	must(t, err)
	queue, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(t, err)
	f := start(t, "touch f 0 1")
	f.watch(f.path("f"))
	f.locked(func() {
		for i := range queue + 1 {
			must(t, os.Chmod(f.root+"/"+strconv.Itoa(i%2), 0o600))
		}
		f.shell("echo b >f")
	})
	f.expect("f")
}

func TestUnchangedSetIsNeitherHashedNorWritten(t *testing.T) {
	f := start(t, "echo a >f; mkdir d; echo b >d/g; truncate -s 1T large")
	testwait.Until(t, "settled files", fileid.Stat(f.root+"/large").Settled)
	tree := f.path("d")
	tree.Tree = true
	f.watch(f.path("f"), tree, f.path("large"))
	stored := fileid.Stat(f.file(key))
	f.watch(f.path("large"), tree, f.path("f"))
	f.locked(func() {
		if f.hashed != 4 || fileid.Stat(f.file(key)) != stored {
			t.Errorf("expected 4 hashed bytes and one write, got %d bytes, %v and %v", f.hashed, stored, fileid.Stat(f.file(key)))
		}
	})
	f.shell("echo x 1<>large")
	f.expect("large")
}

func TestHashingIsBounded(t *testing.T) {
	testneed.ReleaseTier(t)
	f := start(t, "mkdir d; truncate -s 64M a b c e f d/1 d/2 d/3 d/4 d/5; echo a >small")
	testwait.Until(t, "settled files", fileid.Stat(f.root+"/small").Settled)
	tree := f.path("d")
	tree.Tree = true
	f.locked(func() {
		must(t, f.register(t.Context(), wire.WatchSet{Key: key, Resources: []wire.Managed{f.path("a"), f.path("b"), f.path("c"), f.path("e"), f.path("f"), tree, f.path("small")}}, time.Now()))
		if f.hashed != maxPassHashed+2 {
			t.Errorf("expected the registration to hash four large files and the small one, got %d bytes", f.hashed)
		}
	})
	f.expect("")
	f.locked(func() {
		if f.hashed != 5*maxHashed+maxTreeHashed+2 {
			t.Errorf("expected each file to be hashed once, except the last of the tree, got %d bytes", f.hashed)
		}
	})
	f.shell("echo x 1<>f; echo x 1<>d/5")
	f.expect("d f")
}

func TestBusyFileBacksOffAlone(t *testing.T) {
	f := start(t, "touch log f")
	f.locked(func() { f.timing.cost, f.timing.burst = time.Minute, time.Minute })
	f.watch(f.path("log"), f.path("f"))
	serials := map[uint64]bool{}
	log, err := os.OpenFile(f.root+"/log", os.O_WRONLY, 0)
	must(t, err)
	defer func() { must(t, log.Close()) }()
	write := func() {
		_, err := log.WriteString("x")
		must(t, err)
		serials[f.Status(key).Serial] = true
	}
	for end := time.Now().Add(5 * fast.longest); time.Now().Before(end) || len(serials) < 2; {
		write()
	}
	if len(serials) > 3 {
		t.Errorf("expected at most two hints for the log, got %v", serials)
	}
	f.shell("echo b >f")
	testwait.Until(t, "a hint for the other file", func() bool { write(); return changedNames(f.Status(key)) == "f log" })
}

func TestContinuousEventsBackOff(t *testing.T) {
	var s schedule
	begin := time.Now()
	var readings []time.Duration
	for at := time.Duration(0); at < 2*time.Hour; at += 100 * time.Millisecond {
		now := begin.Add(at)
		s.postpone(now, defaultTiming)
		if !s.due.After(now) {
			readings = append(readings, at)
			s.charge(now, 0, defaultTiming)
			s.first = time.Time{}
		}
	}
	if n := len(readings); readings[0] != defaultTiming.longest || n > 100 || readings[n-1]-readings[n-2] != maxBackoff {
		t.Errorf("expected continuous events to be read after 2 s, and in the end every 10 minutes, got %v", readings)
	}
	s.first = time.Time{}
	now := begin.Add(3 * time.Hour)
	s.postpone(now, defaultTiming)
	if s.due.Sub(now) != defaultTiming.quiet {
		t.Errorf("expected only the quiet period after a pause, got %v", s.due.Sub(now))
	}
}
