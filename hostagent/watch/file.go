package watch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/files"
	"volant/internal/fileid"
)

const maxTree = 10000 // files and directories

// Bounds of hashing, in bytes. Beyond the first two, size and modification time stand for the content.
const (
	maxHashed     = 64 << 20  // of a file
	maxTreeHashed = 256 << 20 // of a resource
	maxPassHashed = 256 << 20 // the next pass continues, so that other resources and the registration need not wait
	smallFile     = 64 << 10  // never left to the next pass
)

var errLargeTree = unwatched("the directory has more than " + strconv.Itoa(maxTree) + " files")

// fileReading joins the states of the files that make up a resource.
type fileReading struct {
	*pass
	r       *reading
	states  []byte
	kinds   []string // the attributes of the files in a shallow tree
	count   int
	size    int64 // of the hashed files
	shallow bool
}

// readFile reads a path, what it links to, and for a tree all that is below it.
func (p *pass) readFile(ctx context.Context, r *reading, e *entry) error {
	path, tree := e.Resource.Name, e.Tree
	if !filepath.IsAbs(path) {
		return unwatched("the path is not absolute")
	}
	f := fileReading{pass: p, r: r, shallow: e.Shallow}
	n, err := p.resolve(r, path, func(link node) error {
		r.shared = true
		return f.add(ctx, link)
	})
	if err == nil && n.info != nil {
		err = f.add(ctx, n)
	}
	if err == nil && n.is(fs.ModeDir) {
		if tree {
			r.shared = true
			own := len(r.marks)
			if err = f.addBelow(ctx, n.path); errors.Is(err, errLargeTree) || errors.Is(err, errLimit) {
				r.marks = r.marks[:own]
			}
		} else if _, err = p.markIn(r, n.path, itself, selfEvents); errors.Is(err, fs.ErrPermission) {
			err = nil // its parent reports its changes, unless it is a mount point
		}
	}
	if errors.Is(err, errPseudo) && r.shared && !tree { // a link like /etc/mtab
		err = nil
	}
	if err == nil {
		slices.Sort(f.kinds)
		r.state = sum(append(f.states, strings.Join(slices.Compact(f.kinds), "\n")...))
	}
	return err
}

// add adds the state of one file. It is read only if its identity has changed.
func (f *fileReading) add(ctx context.Context, n node) error {
	if f.shallow && !n.is(fs.ModeSymlink) {
		f.addAttributes(n)
		return nil
	}
	if n.is(0) {
		if err := f.markWrites(f.r, n); err != nil {
			return err
		}
		var err error
		if n.info, err = os.Lstat(n.path); err != nil { // again, now that no write is missed
			return errBusy
		}
	}
	id := fileid.Of(n.info)
	if ctime := time.Unix(0, id.Ctime); !n.is(fs.ModeDir) && ctime.After(f.r.ctime) { // that of a directory follows its entries
		f.r.ctime = ctime
	}
	if n.is(0) {
		if id.Size > min(maxHashed, maxTreeHashed-f.size) {
			f.addAttributes(n)
			f.states = fmt.Appendf(f.states, " %d %d", id.Size, id.Mtime)
			return nil
		}
		f.size += id.Size
	}
	if n.mark.id != id {
		if id.Size > smallFile && f.hashed-f.hashedBefore >= maxPassHashed {
			return errBusy
		}
		key := id.Key()
		state, err := f.stateOf(ctx, n)
		if err != nil {
			if now, _ := os.Lstat(n.path); fileid.Of(now) == id || errors.Is(err, fs.ErrPermission) || ctx.Err() != nil {
				return err
			}
			state = sum(strconv.FormatInt(id.Ctime, 10)) // it is being written, and another event follows
		}
		n.mark.id, n.mark.state = key, state
	}
	f.states = append(f.states, n.mark.state[:]...)
	return nil
}

// addAttributes adds what is known of a file without opening it, so its writes cost nothing.
func (f *fileReading) addAttributes(n node) {
	if st, ok := n.info.Sys().(*syscall.Stat_t); ok {
		f.states = fmt.Appendf(f.states, "%o %d %d", st.Mode, st.Uid, st.Gid)
	}
	var value [1024]byte
	for _, name := range []string{"security.selinux", "system.posix_acl_access", "system.posix_acl_default"} {
		size, _ := unix.Lgetxattr(n.path, name, value[:]) // most files have none
		f.states = fmt.Appendf(f.states, " %q", value[:max(size, 0)])
	}
}

func (f *fileReading) stateOf(ctx context.Context, n node) (digest, error) {
	content := limitedWriter{left: 2 * maxHashed}
	state, err := files.Kind{}.Read(ctx, n.path, &content)
	f.hashed += 2*maxHashed - content.left
	return sum(state.Data), err
}

// limitedWriter discards its input, and ends the reading of a file that keeps growing.
type limitedWriter struct{ left int64 }

func (w *limitedWriter) Write(b []byte) (int, error) {
	if w.left -= int64(len(b)); w.left < 0 {
		return 0, io.ErrShortWrite
	}
	return len(b), nil
}

// addBelow adds the names and states of what is below a directory, without following links.
func (f *fileReading) addBelow(ctx context.Context, dir string) error {
	names, err := f.list(f.r, dir)
	if err != nil {
		return err
	}
	if f.count += len(names); f.count > maxTree {
		return errLargeTree
	}
	for _, name := range names {
		if ignored(name) || filepath.Join(dir, name) == f.dir {
			continue
		}
		n, err := f.child(f.r, dir, name)
		switch {
		case err != nil || n.info == nil:
		case f.shallow: // files come and go in a directory whose owner a task sets
			start := len(f.states)
			f.addAttributes(n)
			f.kinds, f.states = append(f.kinds, string(f.states[start:])), f.states[:start]
		default:
			f.states = append(append(f.states, name...), 0)
			err = f.add(ctx, n)
		}
		if err == nil && n.is(fs.ModeDir) {
			err = f.addBelow(ctx, n.path)
		}
		if err != nil {
			return err
		}
	}
	if !f.shallow {
		f.states = append(f.states, '/')
	}
	return ctx.Err()
}

// ignored reports whether a name in a tree is an editor's swap file, or a directory that every check writes to.
func ignored(name string) bool {
	return strings.HasPrefix(name, ".#") || name[0] == '.' && strings.HasSuffix(name, ".swp") || name == "volant-agent" || name == ".ansible"
}

// list marks all entries of a directory, and returns up to maxTree+1 of their names in order.
func (p *pass) list(r *reading, dir string) ([]string, error) {
	if _, err := p.markIn(r, dir, anyEntry, entryEvents); err != nil {
		return nil, err
	}
	d, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if absent(err) {
		return nil, errBusy
	}
	if err != nil {
		return nil, err
	}
	defer d.Close() //nolint:errcheck // only read
	names, err := d.Readdirnames(maxTree + 1)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	slices.Sort(names)
	return names, err
}
