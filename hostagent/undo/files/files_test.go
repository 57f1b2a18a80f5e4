package files

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"volant/hostagent/modules/sandbox"
	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
)

func TestMain(m *testing.M) { os.Exit(sandbox.Run(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// workDir returns a directory in which script has run. With root it is a file system of 1 MiB.
func workDir(t *testing.T, root bool, script string) string {
	t.Helper()
	dir := Resolve(t.TempDir() + "/.")
	if root {
		if sandbox.ErrUnavailable != nil {
			t.Skip(sandbox.ErrUnavailable)
		}
		sandbox.Mounted(t, dir, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"))
	}
	sandbox.Shell(script)(t, dir)
	return dir
}

type saved struct {
	name    string
	state   resource.State
	content []byte
}

func save(t *testing.T, k Kind, name string) saved {
	t.Helper()
	var b bytes.Buffer
	state, err := k.Read(t.Context(), name, &b)
	must(t, err)
	return saved{name, state, b.Bytes()}
}

func (s saved) restore(t *testing.T, r resource.Restoration) error {
	t.Helper()
	r.Name, r.From, r.To, r.Content = s.name, save(t, Kind{}, s.name).state, s.state, bytes.NewReader(s.content)
	return Kind{}.Restore(t.Context(), r)
}

// listing describes a tree without this package's states.
func listing(t *testing.T, dir string) (lines []string) {
	t.Helper()
	paths, _ := Walk(dir, 1000)
	first := map[uint64]string{}
	for _, path := range paths[1:] {
		var st unix.Stat_t
		must(t, unix.Lstat(path, &st))
		if first[st.Ino] == "" {
			first[st.Ino] = path
		}
		target, _ := os.Readlink(path)
		line := fmt.Sprintf("%s %o %d:%d %d %s inode of %s", path, st.Mode, st.Uid, st.Gid, st.Rdev, target, first[st.Ino])
		if st.Mode&unix.S_IFMT == unix.S_IFREG {
			f, err := os.Open(path)
			must(t, err)
			flags, _ := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
			must(t, f.Close())
			line += fmt.Sprintf(" %q %x %v", content(t, path), flags, st.Mtim)
		}
		for _, name := range []string{"user.a", "user.b", "security.capability", "system.posix_acl_access", "system.posix_acl_default"} {
			b := make([]byte, 256)
			if n, err := unix.Lgetxattr(path, name, b); err == nil {
				line += fmt.Sprintf(" %s=%x", name, b[:n])
			}
		}
		lines = append(lines, line)
	}
	return lines
}

func content(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return string(b)
}

func TestRestoreBringsBackTheOldState(t *testing.T) {
	for name, c := range map[string]struct {
		setup, change, names string // names in the order of restoring
		root                 bool
	}{
		"content":            {"echo old > f; chmod 4751 f", "echo newer > f; chmod 600 f", "f", false},
		"created":            {"true", "mkdir d; echo x > d/f", "d/f d", false},
		"removed":            {"mkdir d; echo x > d/f; : > d/e; ln -s nowhere d/l; mkfifo d/p; chmod 2750 d", "rm -r d", "d d/f d/e d/l d/p", false},
		"name is not UTF-8":  {"ln -s \xff \xfe", "rm \xfe", "\xfe", false},
		"file to directory":  {"echo x > f", "rm f; mkdir f", "f", false},
		"directory to link":  {"mkdir d e", "rmdir d; ln -s e d", "d", false},
		"file to FIFO":       {"echo x > f", "rm f; mkfifo f", "f", false},
		"link target":        {"echo x > f; ln -s f l", "ln -sf g l", "l", false},
		"through a link":     {"mkdir d; ln -s d l; echo x > d/f", "rm d/f", "l/f", false},
		"read-only parent":   {"mkdir d; echo x > d/f", "rm d/f; chmod 555 d", "d/f d", false},
		"hard link edited":   {"echo old > a; ln a b", "echo more >> a", "a", false},
		"hard link removed":  {"mkdir d e; echo x > d/a; ln d/a e/b", "rm e/b", "e/b", false},
		"hard link replaced": {"echo x > a; ln a b", "echo y > c; mv c b", "b", false},
		"hard links removed": {"echo x > a; ln a b", "rm a b; touch c d", "a b c d", false},
		"became a hard link": {"echo a > a; echo b > b", "ln -f a b", "b", false},
		"linked to its twin": {"echo a > a; echo a > b; chmod 600 b", "ln -f a b", "b", false},
		"owner and setuid":   {"echo x > f; chown 5:6 f; chmod 6755 f; setcap cap_net_raw+p f", "chown 7:7 f", "f", true},
		"capability":         {"echo x > f; setcap cap_net_raw+p f; ln -s f l; chown -h 5 l", "rm f l", "f l", true},
		"ACL":                {"echo x > f; setfacl -m u:5:rw f; echo x > g", "rm f; setfacl -m u:6:r g", "f g", true},
		"inherited ACL":      {"mkdir d; echo x > d/f; setfacl -d -m u:5:rw d", "echo y > d/f", "d/f", true},
		"was immutable":      {"echo x > f; chattr +i f", "chattr -i f; echo y > f", "f", true},
		"is immutable":       {"echo x > f", "echo y > f; touch g; chattr +i f g", "f g", true},
		"device":             {"mknod n c 1 3", "rm n", "n", true},
		"bind mount":         {"echo old > a; touch b; mount --bind a b", "echo longer > b", "b", true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := workDir(t, c.root, c.setup)
			want := listing(t, dir)
			var all []saved
			for name := range strings.FieldsSeq(c.names) {
				all = append(all, save(t, Kind{}, dir+"/"+name))
			}
			sandbox.Shell(c.change)(t, dir)
			changed := listing(t, dir)
			for _, s := range all {
				must(t, s.restore(t, resource.Restoration{Check: true}))
			}
			if diff := cmp.Diff(changed, listing(t, dir)); diff != "" {
				t.Errorf("check mode changed files: %s", diff)
			}
			for _, s := range all {
				must(t, s.restore(t, resource.Restoration{}))
				if got := save(t, Kind{}, s.name).state; !got.Equal(s.state) {
					t.Errorf("%s is %q, want %q", s.name, got.Summary, s.state.Summary)
				}
			}
			if diff := cmp.Diff(want, listing(t, dir)); diff != "" {
				t.Errorf("files (-want +got): %s", diff)
			}
		})
	}
}

func TestHardLinksAreJoinedIfTheLastNameIsRestoredLate(t *testing.T) {
	dir := workDir(t, false, "echo x > a; ln a b")
	want := listing(t, dir)
	a := save(t, Kind{}, dir+"/a")
	must(t, os.Remove(a.name))
	b := save(t, Kind{}, dir+"/b")
	must(t, os.Remove(b.name))
	must(t, a.restore(t, resource.Restoration{}))
	must(t, b.restore(t, resource.Restoration{}))
	if diff := cmp.Diff(want, listing(t, dir)); diff != "" {
		t.Errorf("expected two names of one file (-want +got):\n%s", diff)
	}
}

func TestRestoreLeavesAlone(t *testing.T) {
	for name, c := range map[string]struct {
		setup, change, name string
		want                error
		root, damaged       bool
	}{
		"directory has entries": {setup: "true", change: "mkdir d; touch d/new", name: "d", want: resource.ErrConflict},
		"parent became a link":  {setup: "mkdir d e; echo x > d/f", change: "rm -r d; ln -s e d", name: "d/f", want: resource.ErrConflict},
		"link leads elsewhere":  {setup: "mkdir d e; ln -s d l; echo x > d/f; echo y > e/f", change: "ln -sfn e l", name: "l/f", want: resource.ErrConflict},
		"parent is missing":     {setup: "mkdir d; echo x > d/f", change: "rm -r d", name: "d/f", want: resource.ErrConflict},
		"damaged content":       {setup: "echo old > f", change: "echo new > f", name: "f", want: errDamaged, damaged: true},
		"damaged, in place":     {setup: "echo old > f; ln f g", change: "echo new > f", name: "f", want: errDamaged, damaged: true},
		"full disk": {
			setup: "seq 50000 > f", change: "echo > f; chattr +i f; cat /dev/zero > fill || true", name: "f", want: unix.ENOSPC, root: true,
		},
		"full disk, in place": {
			setup: "seq 50000 > f; ln f g", change: "echo > f; cat /dev/zero > fill || true", name: "f", want: unix.ENOSPC, root: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := workDir(t, c.root, c.setup)
			s := save(t, Kind{}, dir+"/"+c.name)
			if c.damaged {
				s.content[0]++
			}
			sandbox.Shell(c.change)(t, dir)
			want := listing(t, dir)
			if err := s.restore(t, resource.Restoration{}); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
			check := resource.Restoration{Check: true, Gone: func(string) bool { return false }}
			if err := s.restore(t, check); errors.Is(c.want, resource.ErrConflict) && !errors.Is(err, c.want) {
				t.Errorf("check mode: got %v, want %v", err, c.want)
			}
			if !slices.Equal(want, listing(t, dir)) {
				t.Errorf("files changed: %.500q", listing(t, dir))
			}
		})
	}
}

func TestChangeAfterReadIsConflict(t *testing.T) {
	dir := workDir(t, false, "echo old > f")
	old := save(t, Kind{}, dir+"/f")
	sandbox.Shell("echo run > f")(t, dir)
	from := save(t, Kind{}, dir+"/f")
	sandbox.Shell("echo edited > f")(t, dir)
	err := Kind{}.Restore(t.Context(), resource.Restoration{Name: old.name, From: from.state, To: old.state, Content: bytes.NewReader(old.content)})
	if got := content(t, old.name); !errors.Is(err, resource.ErrConflict) || got != "edited\n" {
		t.Errorf("got %v and %q, want a conflict and the edit", err, got)
	}
}

func TestMetadataOfLargeFile(t *testing.T) {
	dir := workDir(t, false, "truncate -s 2M f; chmod 644 f; touch -d 2020-01-01 f")
	k := For(resource.Attributes(dir + "/f"))
	before := save(t, k, dir+"/f")
	sandbox.Shell("chmod 600 f")(t, dir)
	after := save(t, k, dir+"/f")
	if len(before.content) > 0 || !before.state.Shallow || after.state.Equal(before.state) || !after.state.Equal(save(t, Kind{}, dir+"/f").state) {
		t.Fatalf("want shallow states that tell the modes apart and match a full one, got %+v and %+v", before.state, after.state)
	}
	must(t, before.restore(t, resource.Restoration{}))
	if !before.state.Equal(save(t, Kind{}, dir+"/f").state) {
		t.Error("the mode was not restored")
	}
	sandbox.Shell("printf x | dd of=f conv=notrunc")(t, dir)
	if before.state.Equal(save(t, Kind{}, dir+"/f").state) {
		t.Error("an edit that keeps the size was not noticed")
	}
}

func TestCompareKeysCountsRemovedAndPresentKeys(t *testing.T) {
	const (
		kept    = "# team\nssh-ed25519 AAAAkept a@b\n"
		revoked = "command=\"run ssh-add AAAAkept\" ssh-rsa AAAArevoked c@d\n"
		added   = "ssh-rsa AAAAadded\n"
	)
	for now, want := range map[string][2]int{
		kept + added: {1, 2}, kept + "#" + revoked: {1, 1}, kept + revoked + added: {0, 3}, "# none\n": {2, 0},
		revoked + "expiry-time=\"20200101\" ssh-ed25519 AAAAkept a@b\n": {1, 2},
	} {
		if removed, present := CompareKeys([]byte(kept+revoked), []byte(now)); [2]int{removed, present} != want {
			t.Errorf("%q: got %d removed and %d present keys, want %v", now, removed, present, want)
		}
	}
}

func TestWalkAndResolve(t *testing.T) {
	dir := workDir(t, true, "mkdir -p a/b m; touch a/b/f; ln -s a/b l; mount -t tmpfs none m; touch m/hidden")
	paths, complete := Walk(dir, 6)
	if got := strings.ReplaceAll(strings.Join(paths, " "), dir, "."); got != ". ./a ./a/b ./a/b/f ./l ./m" || !complete {
		t.Errorf("got %s, complete: %v", got, complete)
	}
	if paths, complete := Walk(dir, 5); complete || len(paths) != 5 {
		t.Errorf("got %d paths, complete: %v; want an incomplete list of 5", len(paths), complete)
	}
	for path, want := range map[string]string{"/l": "/l", "/l/f": "/a/b/f", "/l/../x": "/a/x", "/l/new/x/": "/a/b/new/x"} {
		if got := Resolve(dir + path); got != dir+want {
			t.Errorf("Resolve(%s) = %s, want %s", path, got, want)
		}
	}
}

func TestDiff(t *testing.T) {
	for change, want := range map[string]string{
		"echo new > f":     `'before': 'old\n', 'after': 'new\n'`,
		"chmod 600 f":      `'mode': '0600'`,
		`printf '\0' > f`:  `'src_binary': 1`,
		"seq 100000 > f":   `'src_larger': 104448`,
		"rm f; ln -s to f": `'before': 'old\n', 'after': ''`,
	} {
		dir := workDir(t, false, "echo old > f; chmod 644 f")
		a := save(t, Kind{}, dir+"/f")
		sandbox.Shell(change)(t, dir)
		b := save(t, Kind{}, dir+"/f")
		if got := value.Repr(Diff("f", a.state, b.state, a.content, b.content).Dict); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", change, got, want)
		}
	}
}
