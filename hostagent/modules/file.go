package modules

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path"
	"strings"
	"syscall"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/hostagent/proc"
	"volant/hostagent/undo/resource"
	"volant/internal/py"
	"volant/internal/py/value"
)

type fileArgs struct {
	State    *string `arg:"state,choices=absent|directory|file|hard|link|touch"`
	Path     string  `arg:"path,required,type=path,alias=dest|name"`
	Basename *string `arg:"_original_basename"`
	Recurse  bool    `arg:"recurse,default=no"`
	Force    bool    `arg:"force,default=no"`
	Follow   bool    `arg:"follow,default=yes"`
	Peek     *bool   `arg:"_diff_peek"`
	Src      *string `arg:"src,type=path"`
	MTime    *string `arg:"modification_time"`
	MTimeFmt string  `arg:"modification_time_format,default=%Y%m%d%H%M.%S"`
	ATime    *string `arg:"access_time"`
	ATimeFmt string  `arg:"access_time_format,default=%Y%m%d%H%M.%S"`
	native.FileCommon
}

// fileRun is one run of the file module.
type fileRun struct {
	*native.Call
	a            *fileArgs
	mtime, atime stamp
}

func fileModule(ctx context.Context, c *native.Call, a *fileArgs) (native.Result, error) {
	if strings.IndexByte(a.Path, 0) >= 0 || a.Path == "" {
		return nil, native.HandBack("unsupported path")
	}
	f := &fileRun{Call: c, a: a}
	state, err := f.handleParameters()
	if err != nil {
		return nil, err
	}
	if c.Check && state != "absent" {
		f.warnOfUnknownOwners()
	}
	if a.Peek != nil {
		if err := c.OnlyPlain(a.Path); err != nil {
			return nil, err
		}
		return value.DictOf("path", a.Path, "changed", false, "appears_binary", looksBinary(c.AbsPath(a.Path))), nil
	}
	if err := f.readTimes(state); err != nil {
		return nil, err
	}
	if err := f.plan(); err != nil {
		return nil, err
	}
	var res *value.Dict
	switch state {
	case "file":
		res, err = f.file(ctx)
	case "directory":
		res, err = f.directory(ctx)
	case "link":
		res, err = f.link(ctx)
	case "hard":
		res, err = f.hard(ctx)
	case "touch":
		res, err = f.touch(ctx)
	case "absent":
		res, err = f.absent()
	}
	if err != nil {
		return nil, err
	}
	if !c.Diff {
		res.Delete("diff")
	}
	return res, nil
}

// plan hands the task to the Python module if it is not covered here. This is before
// anything is written.
func (f *fileRun) plan() error {
	return usableMode(f.a.Mode)
}

// usableMode hands back a mode that is neither text nor a number in the usual range,
// since Python has its own rules for those.
func usableMode(mode any) error {
	n := int64(0)
	switch m := mode.(type) {
	case nil, bool:
	case int64:
		n = m
	case string:
		n, _ = native.Octal(m)
	default:
		return native.HandBack("mode is a %s", value.TypeName(mode))
	}
	if n < 0 || n > 1<<31 {
		return native.HandBack("mode is %s", value.Str(mode))
	}
	return nil
}

// pathState is what a path is: file, directory, link, hard or absent. It is the Python
// module's get_state.
func pathState(p string) string {
	var st syscall.Stat_t
	if syscall.Lstat(p, &st) != nil {
		return "absent"
	}
	switch st.Mode & syscall.S_IFMT {
	case syscall.S_IFLNK:
		return "link"
	case syscall.S_IFDIR:
		return "directory"
	}
	if st.Nlink > 1 {
		return "hard"
	}
	return "file"
}

// reportAccess warns or fails if the path cannot be examined for another reason than that it is missing.
func (f *fileRun) reportAccess() error {
	if !f.Has(compat.FileReportsAccessErrors) {
		return nil
	}
	p := f.AbsPath(f.a.Path)
	var st syscall.Stat_t
	switch err := syscall.Lstat(p, &st); {
	case errors.Is(err, syscall.ENOENT):
	case errors.Is(err, os.ErrPermission):
		f.Warn("Insufficient permissions to access %s. Treating as absent", f.a.Path)
	case err != nil:
		return native.Raise(native.AsOSError(err, f.a.Path, true).Error())
	case st.Mode&syscall.S_IFMT == syscall.S_IFLNK && !f.NoPython:
		if err := syscall.Stat(p, &st); err != nil && !errors.Is(err, syscall.ENOENT) {
			return native.HandBack("the target of the link cannot be examined")
		}
	}
	return nil
}

// handleParameters works out the final path and state, as the Python module's
// additional_parameter_handling does. Both are part of the result's invocation.
func (f *fileRun) handleParameters() (string, error) {
	a := f.a
	state := ""
	if a.State != nil {
		state = *a.State
	}
	if state != "link" && state != "absent" && native.IsDir(f.AbsPath(a.Path)) {
		base := ""
		if a.Basename != nil && *a.Basename != "" {
			base = *a.Basename
		} else if a.Src != nil && *a.Src != "" {
			base = path.Base(*a.Src)
			if strings.HasSuffix(*a.Src, "/") {
				base = ""
			}
		}
		if base != "" {
			a.Path = py.Join(a.Path, base)
			f.Params.Set("path", a.Path)
		}
	}
	if err := f.reportAccess(); err != nil {
		return "", err
	}
	if a.State == nil {
		switch prev := pathState(f.AbsPath(a.Path)); {
		case prev != "absent":
			state = prev
		case a.Recurse:
			state = "directory"
		default:
			state = "file"
		}
		f.Params.Set("state", state)
	}
	if a.Recurse && state != "directory" {
		return "", native.Fail("recurse option requires state to be 'directory'", "path", a.Path)
	}
	if a.Src != nil && *a.Src != "" && state != "link" && state != "hard" {
		return "", native.Fail("src option requires state to be 'link' or 'hard'", "path", a.Path)
	}
	return state, nil
}

func (f *fileRun) warnOfUnknownOwners() {
	if o := f.a.Owner; o != nil && *o != "" {
		if uid, ok := py.Int(*o, 10); ok {
			if _, ok := native.Users.Name(uint32(uid)); !ok {
				f.Warn("failed to look up user with uid %d. Create user up to this point in real play", uid)
			}
		} else if _, ok := native.Users.ID(*o); !ok {
			f.Warn("failed to look up user %s. Create user up to this point in real play", *o)
		}
	}
	if g := f.a.Group; g != nil && *g != "" {
		if gid, ok := py.Int(*g, 10); ok {
			if _, ok := native.Groups.Name(uint32(gid)); !ok {
				f.Warn("failed to look up group with gid %d. Create group up to this point in real play", gid)
			}
		} else if _, ok := native.Groups.ID(*g); !ok {
			f.Warn("failed to look up group %s. Create group up to this point in real play", *g)
		}
	}
}

func looksBinary(p string) bool {
	file, err := os.Open(p)
	if err != nil {
		return false
	}
	defer file.Close()
	b := make([]byte, 8192)
	n, err := io.ReadFull(file, b)
	if err != nil && n == 0 {
		return false
	}
	return bytes.IndexByte(b[:n], 0) >= 0
}

// initialDiff is the diff that shows the state before and after.
func (f *fileRun) initialDiff(p, state, prev string) *value.Dict {
	before, after := value.DictOf("path", p), value.DictOf("path", p)
	if prev != state {
		before.Set("state", prev)
		after.Set("state", state)
		if state == "absent" && prev == "directory" {
			dirs, files := value.ListOf(), value.ListOf()
			f.walk(p, func(dir string, subdirs, others []string) {
				for _, d := range subdirs {
					dirs.Items = append(dirs.Items, py.Join(dir, d))
				}
				for _, o := range others {
					files.Items = append(files.Items, py.Join(dir, o))
				}
			})
			before.Set("path_content", value.DictOf("directories", dirs, "files", files))
		}
	}
	return value.DictOf("before", before, "after", after)
}

// walk is Python's os.walk. Names come in the order of the directory. A link to a
// directory is listed as a directory but not entered.
func (f *fileRun) walk(top string, visit func(dir string, dirs, files []string)) {
	d, err := os.Open(f.AbsPath(top))
	if err != nil {
		return
	}
	names, _ := d.Readdirnames(-1)
	d.Close()
	var dirs, files []string
	for _, n := range names {
		if native.IsDir(f.AbsPath(py.Join(top, n))) {
			dirs = append(dirs, n)
		} else {
			files = append(files, n)
		}
	}
	visit(top, dirs, files)
	for _, n := range dirs {
		if sub := py.Join(top, n); !native.IsLink(f.AbsPath(sub)) {
			f.walk(sub, visit)
		}
	}
}

func (f *fileRun) absent() (*value.Dict, error) {
	p := f.a.Path
	prev := pathState(f.AbsPath(p))
	if prev == "absent" {
		return value.DictOf("path", p, "changed", false, "state", "absent"), nil
	}
	diff := f.initialDiff(p, "absent", prev)
	if !f.Check {
		if err := f.Act(removal(p, prev)); err != nil {
			return nil, err
		}
		if prev == "directory" {
			if err := f.RemoveAll(f.AbsPath(p)); err != nil {
				return nil, native.Fail("rmtree failed: " + pyPathError(err, true))
			}
		} else if err := syscall.Unlink(f.AbsPath(p)); err != nil && err != syscall.ENOENT {
			return nil, native.FailBecause(native.AsOSError(err, p, true), "Unlinking failed.", "path", p)
		}
	}
	return value.DictOf("path", p, "changed", true, "diff", diff, "state", "absent"), nil
}

// removal is the change of removing p, whose pathState is state.
func removal(p, state string) resource.Change {
	if state == "directory" {
		return resource.Tree(p)
	}
	return resource.File(p)
}

// pyPathError is an error of package os with the text that Python has for it.
func pyPathError(err error, bytes bool) string {
	if pe, ok := err.(*os.PathError); ok { //nolint:errorlint // as package os returns it
		return native.AsOSError(err, pe.Path, bytes).Error()
	}
	return native.AsOSError(err, "", bytes).Error()
}

func (f *fileRun) file(ctx context.Context) (*value.Dict, error) {
	p := f.a.Path
	prev := pathState(f.AbsPath(p))
	at := f.CommonArgs(&f.a.FileCommon, p, f.a.Follow)
	if prev == "link" && f.a.Follow {
		p = native.Realpath(f.AbsPath(p))
		prev = pathState(p)
		at.Path = p
	}
	if prev != "file" && prev != "hard" {
		return nil, native.Fail("file ("+p+") is "+prev+", cannot continue", "path", p, "state", prev)
	}
	diff := f.initialDiff(p, "file", prev)
	changed, err := f.SetAttrs(ctx, at, false, diff)
	if err != nil {
		return nil, err
	}
	moved, err := f.setTimes(at.Path, diff)
	if err != nil {
		return nil, err
	}
	return value.DictOf("path", p, "changed", changed || moved, "diff", diff), nil
}

func (f *fileRun) touch(ctx context.Context) (*value.Dict, error) {
	p := f.a.Path
	prev := pathState(f.AbsPath(p))
	if prev == "absent" {
		if f.Check {
			return value.DictOf("dest", p, "changed", true), nil
		}
		if err := createFile(f.Env, f.AbsPath(p)); err != nil {
			return nil, native.FailBecause(native.AsOSError(err, p, true), "Error, could not touch target.", "path", p)
		}
	}
	diff := f.initialDiff(p, "touch", prev)
	at := f.CommonArgs(&f.a.FileCommon, p, f.a.Follow)
	changed, err := f.SetAttrs(ctx, at, prev == "absent", diff)
	if err == nil {
		var moved bool
		moved, err = f.setTimes(at.Path, diff)
		changed = changed || moved
	}
	if err != nil {
		if failed, ok := err.(*native.Failure); ok && prev == "absent" { //nolint:errorlint // as it was made
			f.AddPathInfo(failed.Extra) // while the file is still there
			_ = os.Remove(f.AbsPath(p))
		}
		return nil, err
	}
	return value.DictOf("dest", p, "changed", changed, "diff", diff), nil
}

// createFile makes an empty file. Its mode follows the umask of the sub-task.
func createFile(e *native.Env, p string) error {
	if err := e.Act(resource.File(p)); err != nil {
		return err
	}
	fd, err := syscall.Open(p, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_TRUNC|syscall.O_CLOEXEC, 0o666)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	if int(e.EffectiveUmask()) != proc.Umask() {
		return syscall.Fchmod(fd, 0o666&^e.EffectiveUmask())
	}
	return nil
}

// makeDir makes a directory. Its mode follows the umask of the sub-task.
func makeDir(e *native.Env, p string) error {
	if err := e.Act(resource.File(p)); err != nil {
		return err
	}
	if err := syscall.Mkdir(p, 0o777); err != nil {
		return err
	}
	if int(e.EffectiveUmask()) != proc.Umask() {
		var st syscall.Stat_t
		if err := syscall.Stat(p, &st); err != nil {
			return err
		}
		return syscall.Chmod(p, 0o777&^e.EffectiveUmask()|st.Mode&0o7000)
	}
	return nil
}

func (f *fileRun) directory(ctx context.Context) (*value.Dict, error) {
	p := f.a.Path
	prev := pathState(f.AbsPath(p))
	at := f.CommonArgs(&f.a.FileCommon, p, f.a.Follow)
	if f.a.Follow && prev == "link" {
		p = native.Realpath(f.AbsPath(p))
		at.Path = p
		prev = pathState(p)
	}
	diff := f.initialDiff(p, "directory", prev)
	switch {
	case prev == "absent" && f.Check:
		return value.DictOf("path", p, "changed", true, "diff", diff), nil
	case prev == "absent":
		changed, err := f.makeDirs(ctx, p, at, diff)
		if err != nil {
			return nil, err
		}
		return value.DictOf("path", p, "changed", changed, "diff", diff), nil
	case prev != "directory":
		return nil, native.Fail(p+" already exists as a "+prev, "path", p)
	}
	changed, err := f.SetAttrs(ctx, at, false, diff)
	if err != nil {
		return nil, err
	}
	moved, err := f.setTimes(at.Path, diff)
	if err != nil {
		return nil, err
	}
	changed = changed || moved
	if f.a.Recurse {
		more, err := f.recurse(ctx, p, at, 0)
		if err != nil {
			return nil, err
		}
		changed = changed || more
	}
	return value.DictOf("path", p, "changed", changed, "diff", diff), nil
}

// makeDirs makes a directory and its missing parents, and sets the attributes of each.
func (f *fileRun) makeDirs(ctx context.Context, p string, at native.Attrs, diff *value.Dict) (bool, error) {
	changed := false
	cur := ""
	for _, name := range strings.Split(strings.Trim(p, "/"), "/") {
		cur += "/" + name
		if !strings.HasPrefix(p, "/") {
			cur = strings.TrimLeft(cur, "/")
		}
		if native.Exists(f.AbsPath(cur)) {
			continue
		}
		err := makeDir(f.Env, f.AbsPath(cur))
		if err == nil {
			changed = true
		} else if !errors.Is(err, syscall.EEXIST) || !native.IsDir(f.AbsPath(cur)) {
			return false, native.Fail("There was an issue creating "+cur+" as requested: "+native.AsOSError(err, cur, true).Error(), "path", p)
		}
		one := at
		one.Path = cur
		if changed, err = f.SetAttrs(ctx, one, changed, diff); err != nil {
			return false, asCreating(err, cur, p)
		}
		moved, err := f.setTimes(at.Path, diff)
		if err != nil {
			return false, asCreating(err, cur, p)
		}
		changed = changed || moved
	}
	return changed, nil
}

// asCreating adds to an exception which directory was being created. An error of
// fail_json stays as it is.
func asCreating(err error, cur, p string) error {
	if r, ok := err.(*native.Raised); ok { //nolint:errorlint // as it was made
		return native.Fail("There was an issue creating "+cur+" as requested: "+r.Error(), "path", p)
	}
	return err
}

// recurse sets the attributes of a directory and all below it. It is the Python module's
// recursive_set_attributes.
func (f *fileRun) recurse(ctx context.Context, top string, at native.Attrs, depth int) (bool, error) {
	if depth > 100 {
		return false, native.Fail("Could not recursively set attributes on " + top + ". Original error was: 'maximum recursion depth exceeded'")
	}
	changed := false
	var failed error
	apply := func(p string) {
		if failed != nil {
			return
		}
		one := at
		one.Path = p
		var moved bool
		if changed, failed = f.SetAttrs(ctx, one, changed, nil); failed == nil {
			moved, failed = f.setTimes(p, nil)
			changed = changed || moved
		}
	}
	f.walk(top, func(dir string, dirs, files []string) {
		for _, name := range append(append([]string(nil), dirs...), files...) {
			p := py.Join(dir, name)
			link := native.IsLink(f.AbsPath(p))
			apply(p)
			if !link || !f.a.Follow || failed != nil {
				continue
			}
			to, err := os.Readlink(f.AbsPath(p))
			if err != nil {
				failed = native.Raise(native.AsOSError(err, p, true).Error())
				return
			}
			p = py.Join(dir, to)
			if !native.Exists(f.AbsPath(p)) {
				continue
			}
			if native.IsDir(f.AbsPath(p)) {
				var more bool
				if more, failed = f.recurse(ctx, p, at, depth+1); failed != nil {
					return
				}
				changed = changed || more
			}
			apply(p)
		}
	})
	return changed, failed
}
