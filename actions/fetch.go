package actions

import (
	"context"
	"crypto/md5"  //nolint:gosec // the result's md5sum is part of the contract
	"crypto/sha1" //nolint:gosec // the checksum playbooks compare
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"volant/controller/project/compat"
	"volant/internal/py/value"
)

// fetch brings a file of the host to the controller, under dest and nowhere else.
func fetch(ctx context.Context, r *Run) (Result, error) {
	if r.Check && !r.Planning {
		return r.skip("check mode not (yet) supported for this module")
	}
	src, dest, err := fetchPaths(r)
	if err != nil {
		return nil, err
	}
	if src, err = expandUser(ctx, r, src); err != nil {
		return nil, err
	}
	failMissing := option(r.Args, "fail_on_missing", true)
	have, err := remoteStat(ctx, r, src, true, true)
	switch {
	case err != nil && isNotReached(err):
		return nil, err
	case err != nil && !r.Become:
		res := value.DictOf("changed", false, "file", src)
		if failMissing {
			res.Set("failed", true)
			res.Set("msg", err.Error())
		} else {
			res.Set("msg", err.Error()+", ignored")
		}
		return res, nil
	case err == nil && have.exists && have.isDir && !r.Become:
		const msg = "remote file is a directory, fetch cannot work on directories"
		if failMissing {
			return value.DictOf("failed", true, "changed", false, "msg", msg), nil
		}
		return value.DictOf("msg", msg+", not transferring, ignored"), nil
	}
	if sum := have.checksum; err != nil || sum == "" || sum == "1" {
		return fetchUnread(ctx, r, src, dest, failMissing)
	}
	target, err := awaitTarget(ctx, r, src, dest)
	if err != nil {
		return nil, err
	}
	return fetchFile(ctx, r, src, target, have.checksum, fetchedMode(r, have.mode))
}

// defaultFetchMode is the mode, before the umask, of a file that Python creates.
const defaultFetchMode fs.FileMode = 0o666

// fetchedMode returns the mode of a new copy of a file, before the umask. sftp keeps the mode and
// adds the owner's write bit. With become or a local connection, ansible-core does not use sftp.
func fetchedMode(r *Run, remote fs.FileMode) fs.FileMode {
	if r.Become || r.Local {
		return defaultFetchMode
	}
	return remote.Perm() | 0o200
}

func fetchPaths(r *Run) (src, dest string, err error) {
	s, d := r.Args.Lookup("src"), r.Args.Lookup("dest")
	src, srcOK := value.Text(s)
	dest, destOK := value.Text(d)
	switch {
	case s == nil || d == nil:
		err = Fail("src and dest are required")
	case !destOK:
		err = Fail("Invalid type supplied for dest option, it must be a string")
	case !srcOK:
		err = Fail("Invalid type supplied for source option, it must be a string")
	default:
		err = r.refuse("dest", dest)
	}
	return src, dest, err
}

// fetchUnread deals with what stat gave no checksum of: slurp says why, in the
// words the result shows, or gives the content after all.
func fetchUnread(ctx context.Context, r *Run, src, dest string, failMissing bool) (Result, error) {
	got, err := r.Host.Module(ctx, "ansible.legacy.slurp", value.DictOf("src", src))
	if err != nil {
		return nil, err
	}
	if got.Bool("failed") {
		res := value.NewDict(6)
		if failMissing {
			res.Update(got)
		} else {
			res.Set("file", src)
			res.Set("changed", false)
		}
		switch msg, _ := got.Str("msg"); {
		case strings.Contains(msg, "not found"):
			res.Set("msg", "the remote file does not exist, not transferring, ignored")
		case strings.HasPrefix(strings.ToLower(msg), "source is a directory"):
			res.Set("msg", "remote file is a directory, fetch cannot work on directories")
		}
		return res, nil
	}
	text, _ := got.Str("content")
	data, err := base64.StdEncoding.DecodeString(strings.Map(dropSpace, text))
	if err != nil {
		return nil, Fail("the content that the host sent is not valid base64: %v", err)
	}
	target, err := awaitTarget(ctx, r, src, dest)
	if err != nil {
		return nil, err
	}
	sum := sha1.Sum(data) //nolint:gosec // see import
	remote := hex.EncodeToString(sum[:])
	local, localMD5, err := target.awaitSums(ctx)
	if err != nil {
		return nil, err
	}
	if local == remote {
		return unfetched(src, target, local, localMD5), nil
	}
	if r.Check {
		return wouldFetch(src, target, remote), nil
	}
	w, err := target.create(defaultFetchMode)
	if err != nil {
		return nil, err
	}
	if _, err = w.Write(data); err != nil {
		return nil, w.Close(err)
	}
	return fetched(ctx, r, src, target, w, remote)
}

// fetchFile streams the file when the controller's copy differs.
func fetchFile(ctx context.Context, r *Run, src string, target *fetchDest, remote string, mode fs.FileMode) (Result, error) {
	local, localMD5, err := target.awaitSums(ctx)
	if err != nil {
		return nil, err
	}
	if local == remote {
		return unfetched(src, target, local, localMD5), nil
	}
	if r.Check {
		return wouldFetch(src, target, remote), nil
	}
	w, err := target.create(mode)
	if err != nil {
		return nil, err
	}
	if err := r.Host.Get(ctx, src, w); err != nil {
		_ = w.discard()
		return nil, err
	}
	return fetched(ctx, r, src, target, w, remote)
}

func unfetched(src string, target *fetchDest, sum, md5sum string) Result {
	return value.DictOf("changed", false, "md5sum", md5sum, "file", src, "dest", target.path, "checksum", sum)
}

func wouldFetch(src string, target *fetchDest, sum string) Result {
	return value.DictOf("changed", true, "file", src, "dest", target.path, "checksum", sum)
}

// fetched checks what was written and puts it in place. A file that does not
// match is thrown away, where ansible-core leaves it.
func fetched(ctx context.Context, r *Run, src string, target *fetchDest, w *fetchWriter, remote string) (Result, error) {
	sum, md5sum := hex.EncodeToString(w.sha1.Sum(nil)), hex.EncodeToString(w.md5.Sum(nil))
	if option(r.Args, "validate_checksum", true) && sum != remote {
		_ = w.discard()
		return value.DictOf("failed", true, "md5sum", md5sum, "msg", "checksum mismatch", "file", src, "dest", target.path,
			"remote_md5sum", nil, "checksum", sum, "remote_checksum", remote), nil
	}
	if err := w.commit(ctx); err != nil {
		return nil, Fail("Failed to fetch the file. %v", err)
	}
	res := value.DictOf("changed", true, "md5sum", md5sum)
	if r.Behavior.Has(compat.FetchReturnsFile) {
		res.Set("file", src)
	}
	res.Update(value.DictOf("dest", target.path, "remote_md5sum", nil, "checksum", sum, "remote_checksum", remote))
	return res, nil
}

// fetchDest is where a fetched file goes: name below root, which the playbook
// named. Nothing below root is reached through a symbolic link.
type fetchDest struct {
	root, name string
	path       string // root/name, as the result shows it
	named      bool   // the playbook named the whole path, which may therefore be a link
}

// PathExpander is a Controller that has an environment.
type PathExpander interface {
	// ExpandPath replaces the environment variables and a leading ~ in a path of the controller.
	ExpandPath(path string) string
}

// absoluteDest resolves dest against the playbook's directory, and expands it.
func absoluteDest(r *Run, dest string, flat bool) string {
	if flat && path.IsAbs(dest) { // ansible-core expands nothing then
		return path.Clean(dest)
	}
	if !path.IsAbs(dest) && !strings.HasPrefix(dest, "~") {
		dest = path.Join(r.Controller.Basedir(), dest)
	}
	if c, ok := r.Controller.(PathExpander); ok {
		dest = c.ExpandPath(dest)
	}
	if !path.IsAbs(dest) { // ~ with a name that is no user's
		dest = path.Join(r.Controller.Basedir(), dest)
	}
	return path.Clean(dest)
}

// fetchTarget builds the destination without touching the file system and
// refuses one outside dest.
func fetchTarget(r *Run, src, dest string) (*fetchDest, error) {
	flat := option(r.Args, "flat", false)
	resolved := absoluteDest(r, dest, flat)
	if !flat {
		if r.HostnameMarked || r.Hostname == "" || r.Hostname == "." || r.Hostname == ".." || strings.Contains(r.Hostname, "/") {
			return nil, Fail("the inventory_hostname '%s' is not a single path component, so fetch cannot use it as a directory name", r.Hostname)
		}
		root := resolved
		name := path.Join(r.Hostname, src)
		full := path.Join(root, name)
		// A name with .. in it must not reach what other hosts' files are kept under either.
		if rel := path.Clean(r.Hostname + "/" + src); !strings.HasPrefix(rel, r.Hostname+"/") || !strings.HasPrefix(full, strings.TrimSuffix(root, "/")+"/") {
			return nil, Fail("the fetched path %s is outside '%s'", full, dest)
		}
		return &fetchDest{root: root, name: name, path: full}, nil
	}
	info, statErr := os.Stat(resolved)
	isDir := statErr == nil && info.IsDir()
	if isDir && !strings.HasSuffix(dest, "/") {
		return nil, Fail("dest is an existing directory, use a trailing slash if you want to fetch src into that directory")
	}
	if strings.HasSuffix(dest, "/") {
		base := path.Base(src)
		if base == "." || base == ".." || base == "/" {
			return nil, Fail("the fetched path %s is outside '%s'", path.Join(dest, base), dest)
		}
		full := path.Join(resolved, base)
		if info, err := os.Stat(full); err == nil && info.IsDir() {
			return nil, Fail("calculated dest '%s' is an existing directory, use another path that does not point to an existing directory", dest+base)
		}
		return &fetchDest{root: resolved, name: base, path: full}, nil
	}
	return &fetchDest{root: path.Dir(resolved), name: path.Base(resolved), path: resolved, named: true}, nil
}

// open opens the destination as os.OpenFile does.
func (d *fetchDest) open(flag int, perm fs.FileMode) (*os.File, error) {
	if d.named {
		return os.OpenFile(d.path, flag, perm)
	}
	root, err := d.openRoot()
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return root.OpenFile(d.name, flag, perm)
}

// openRoot opens the directory that the playbook named. It refuses a symbolic link below it: the
// host may have made that, for example with an archive that was unpacked there.
func (d *fetchDest) openRoot() (*os.Root, error) {
	root, err := os.OpenRoot(d.root)
	if err != nil {
		return nil, fmt.Errorf("opening dest: %w", err)
	}
	if d.named {
		return root, nil
	}
	parts := strings.Split(d.name, "/")
	for i := range parts {
		p := path.Join(parts[:i+1]...)
		if info, err := root.Lstat(p); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			_ = root.Close()
			return nil, Fail("the fetched path %s goes through the symbolic link %s", d.path, filepath.Join(d.root, p))
		}
	}
	return root, nil
}

// sums returns the SHA-1 and MD5 of the file there now, empty when there is none.
func (d *fetchDest) sums() (sum, md5sum string, err error) {
	if info, err := os.Stat(d.path); err != nil || !info.Mode().IsRegular() {
		return "", "", nil //nolint:nilerr // a missing file or a pipe has nothing to compare with
	}
	f, err := d.open(os.O_RDONLY, 0)
	if _, refused := errors.AsType[*Failure](err); refused {
		return "", "", err
	}
	if err != nil {
		return "", "", nil //nolint:nilerr // not readable counts as different
	}
	defer f.Close()               //nolint:errcheck // only read
	h, m := sha1.New(), md5.New() //nolint:gosec // see import
	if _, err := io.Copy(io.MultiWriter(h, m), f); err != nil {
		return "", "", nil //nolint:nilerr // not readable counts as different
	}
	return hex.EncodeToString(h.Sum(nil)), hex.EncodeToString(m.Sum(nil)), nil
}
