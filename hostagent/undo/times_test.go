package undo

import (
	"crypto/sha256"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
)

// listing describes the tree as programs see it, without this package's states. It leaves out
// inode numbers, change times and access times.
func (h *host) listing() map[string]string {
	all, firstName := map[string]string{}, map[uint64]string{}
	paths, _ := files.Walk(h.root, 10000)
	for _, path := range paths {
		var st unix.Stat_t
		h.check(unix.Lstat(path, &st))
		name := strings.TrimPrefix(path, h.root)
		if firstName[st.Ino] == "" {
			firstName[st.Ino] = name
		}

		target, _ := os.Readlink(path)
		line := fmt.Sprintf("%o %d:%d %v %d %q, as %s", st.Mode, st.Uid, st.Gid, st.Mtim, st.Rdev, target, firstName[st.Ino])
		if st.Mode&unix.S_IFMT == unix.S_IFREG {
			f := must(os.OpenFile(path, os.O_RDONLY|unix.O_NOATIME, 0))
			line += fmt.Sprintf(" %x", sha256.Sum256(must(io.ReadAll(f))))
			for at, err := int64(0), error(nil); err == nil; at, err = f.Seek(at, unix.SEEK_DATA) {
				at, _ = f.Seek(at, unix.SEEK_HOLE)
				line += fmt.Sprint(" hole at ", at)
			}
			h.check(f.Close())
		}
		for _, attribute := range []string{"user.note", "system.posix_acl_access", "system.posix_acl_default"} {
			b := make([]byte, 256)
			if n, err := unix.Lgetxattr(path, attribute, b); err == nil {
				line += fmt.Sprintf(" %s=%x", attribute, b[:n])
			}
		}
		all[name] = line
	}
	return all
}

func (h *host) wantListing(when string, want map[string]string) {
	h.Helper()
	if d := cmp.Diff(want, h.listing()); d != "" {
		h.Fatalf("the tree differs %s (-want +got):\n%s", when, d)
	}
}

func (h *host) setTime(path string, seconds int64) {
	at := unix.NsecToTimespec(seconds*int64(time.Second) + seconds%1000)
	h.check(unix.UtimesNanoAt(unix.AT_FDCWD, path, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW))
}

// randomTree makes and changes files of all types.
type randomTree struct {
	*host
	*rand.Rand
	names int
}

// pick returns a path of one of some types, or of any. It is "" if there is none.
func (r *randomTree) pick(types ...uint32) string {
	paths, _ := files.Walk(r.root, 10000)
	paths = slices.DeleteFunc(paths[1:], func(path string) bool {
		return path == r.path("conf") || (types != nil && !slices.Contains(types, files.ModifiedNow(path).Type))
	})
	if len(paths) == 0 {
		return ""
	}
	return paths[r.IntN(len(paths))]
}

func (r *randomTree) newName() string {
	dir := r.pick(unix.S_IFDIR)
	if dir == "" || r.IntN(6) == 0 {
		dir = r.root
	}
	r.names++
	return filepath.Join(dir, fmt.Sprint("n", r.IntN(100), "-", r.names))
}

func (r *randomTree) create(path string) {
	other := r.pick(unix.S_IFREG)
	switch r.IntN(12) {
	case 0, 1, 2:
		r.check(os.Mkdir(path, 0o755))
	case 3:
		r.check(os.Symlink(fmt.Sprint("target", r.IntN(9)), path))
	case 4:
		r.check(unix.Mknod(path, []uint32{unix.S_IFIFO, unix.S_IFSOCK}[r.IntN(2)]|0o640, 0))
	case 5, 6:
		if other != "" {
			r.check(os.Link(other, path))
			return
		}
		fallthrough
	case 7:
		f := must(os.Create(path))
		must(f.WriteAt([]byte(path), r.Int64N(1<<17)))
		must(f.WriteAt(make([]byte, 9000), 1<<18)) // these zeros are no hole
		r.check(f.Truncate(1<<18 + 9000 + r.Int64N(1<<17)))
		r.check(f.Close())
	default:
		r.check(os.WriteFile(path, []byte(path), 0o644))
	}
}

// accessList returns an ACL with an entry for a user.
func accessList(user uint32) []byte {
	b := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range [][3]uint32{{1, 7, 0}, {2, 5, user}, {4, 5, 0}, {0x10, 5, 0}, {0x20, 1, 0}} {
		b = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(b, e[0]|e[1]<<16), e[2])
	}
	return b
}

func (r *randomTree) changeAttributes(path string) {
	isDir := files.ModifiedNow(path).Type == unix.S_IFDIR
	switch r.IntN(4) {
	case 0:
		r.check(unix.Chmod(path, 0o700|r.Uint32()&0o3077))
	case 1:
		r.check(unix.Setxattr(path, "user.note", fmt.Append(nil, r.IntN(99)), 0))
	case 2:
		name := map[bool]string{true: "system.posix_acl_default", false: "system.posix_acl_access"}[isDir]
		r.check(unix.Setxattr(path, name, accessList(r.Uint32N(99)), 0))
	default:
		if os.Geteuid() == 0 {
			r.check(os.Lchown(path, r.IntN(5), r.IntN(5)))
		}
	}
}

func (r *randomTree) grow() {
	for range 40 {
		r.create(r.newName())
		if path := r.pick(unix.S_IFREG, unix.S_IFDIR); path != "" {
			r.changeAttributes(path)
		}
	}
	paths, _ := files.Walk(r.root, 10000)
	for _, path := range paths {
		r.setTime(path, 1e9+r.Int64N(1e8))
	}
}

// runTask is one task of the run.
func (r *randomTree) runTask() {
	path, file := r.pick(), r.pick(unix.S_IFREG)
	switch action := r.IntN(8); {
	case action < 2 || file == "":
		name := r.newName()
		r.task(resource.File(name), func() { r.create(name) })
	case action < 4:
		r.task(resource.Tree(path), func() { r.check(os.RemoveAll(path)) })
	case action == 4:
		r.task(resource.File(file), func() { r.check(os.WriteFile(file, fmt.Append(nil, r.Int()), 0o644)) })
	case action == 5:
		r.task(resource.File(file), func() {
			r.check(os.WriteFile(file+".new", fmt.Append(nil, r.Int()), 0o644))
			r.check(os.Rename(file+".new", file))
		})
	case action == 6:
		path = r.pick(unix.S_IFREG, unix.S_IFDIR)
		r.task(resource.Attributes(path), func() { r.changeAttributes(path) })
	default:
		r.task(resource.Attributes(path), func() { r.setTime(path, 12e8+r.Int64N(1e8)) })
	}
}

var treeSeeds = flag.Int("tree.seeds", 2, "how many random trees to restore")

func TestRestoredTreeEqualsTheOriginal(t *testing.T) {
	for seed := range uint64(*treeSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := newHost(t)
			d := newDaemon(h)
			r := &randomTree{host: h, Rand: rand.New(rand.NewPCG(seed, 0))}
			r.grow()
			before := h.listing()
			for range 12 {
				r.runTask()
			}
			h.write("conf", "two")
			d.restart("two")
			after := h.listing()

			d.set("program", "two")
			if !attempt("run", "first", h).Aborted {
				t.Fatal("expected the run's state to be put back")
			}
			h.wantListing("after the put-back", after)

			d.set("program", "*")
			attempt("run", "second", h)
			h.wantListing("after the undo", before)
			attempt("run", "repeated", h)
			h.wantListing("after the repeated undo", before)
			attempt("second", "reversal", h)
			h.wantListing("after the reversal", after)
		})
	}
}

// releases makes two releases, of which the first is the older one.
func (h *host) releases() {
	h.put("releases/1/lib/app", "one")
	h.put("releases/2/lib/app", "two")
	paths, _ := files.Walk(h.root, 100)
	for i, path := range paths {
		h.setTime(path, 1e9+int64(i))
	}
}

func TestRemovedTreeGetsItsTimesFromOlderUndoData(t *testing.T) {
	h := newHost(t)
	h.releases()
	want := h.listing()
	r := h.recorder()
	r.Describe(t.Context(), resource.Tree(h.path("releases/1")))
	h.check(os.RemoveAll(h.path("releases/1")))
	r.timeNotes = timeNotes{} // 0.5.0 kept none
	r.End(t.Context())

	attempt("run", "undo", h)
	for i, name := range []string{"releases/1", "releases/1/lib", "releases/1/lib/app"} {
		var st unix.Stat_t
		h.check(unix.Lstat(h.path(name), &st))
		if want := 1e9 + 2 + int64(i); st.Atim.Nano()/1e9 != want {
			t.Errorf("%s: expected the access time %d, got %v", name, want, st.Atim)
		}
	}
	want["/releases"] = h.listing()["/releases"]
	h.wantListing("after the undo", want)
}

func TestDirectoryThatOthersHaveChangedGetsNoEarlierTime(t *testing.T) {
	h := newHost(t)
	h.releases()
	h.task(resource.Attributes(h.path("releases")), func() { h.check(os.Chmod(h.path("releases"), 0o700)) })
	h.remove("releases/1")
	h.put("releases/3/app", "three")
	later := time.Now().Add(-time.Minute).Unix()
	h.setTime(h.path("releases"), later)

	attempt("run", "undo", h)
	if got := files.ModifiedNow(h.path("releases")).Time[0]; got < later || !h.exists(h.path("releases/1")) {
		t.Errorf("expected the release back and a time from %d on, got %d", later, got)
	}
}

func TestFilesThatWereCreatedAgainGetTheirTimes(t *testing.T) {
	h := newHost(t)
	h.releases()
	want := h.listing()
	h.remove("releases/1")
	h.task(resource.Tree(h.path("releases/1")), func() { h.put("releases/1/lib/app", "one") })
	h.write("releases/2/lib/app", "between")
	h.write("releases/2/lib/app", "two")
	attempt("run", "undo", h)
	h.wantListing("after the undo", want)
}

func TestObservedDirectoriesGetTheirTimes(t *testing.T) {
	h := newHost(t)
	h.scope.Tracked = []string{h.root}
	h.releases()
	want := h.listing()
	h.task(resource.Program("deploy"), func() {
		h.check(os.RemoveAll(h.path("releases/1")))
		h.put("releases/2/lib/new", "x")
		h.put("releases/3/app", "three")
	})
	attempt("run", "undo", h)
	h.wantListing("after the undo", want)
}
