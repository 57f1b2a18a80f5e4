package modules

import (
	"context"
	"fmt"
	"os"
	"syscall"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/py"
	"volant/internal/py/value"
)

func (f *fileRun) link(ctx context.Context) (*value.Dict, error) {
	p := f.a.Path
	src := f.a.Src
	prev := pathState(f.AbsPath(p))
	if src == nil && f.a.Follow && native.Exists(f.AbsPath(p)) {
		to, err := os.Readlink(f.AbsPath(p))
		if err != nil {
			return nil, native.Raise(native.AsOSError(err, p, true).Error())
		}
		src = &to
	}
	rel := py.Dirname(p)
	if !native.IsLink(f.AbsPath(p)) && native.IsDir(f.AbsPath(p)) {
		rel = p
	}
	if err := f.mayLink(p, src, rel, prev); err != nil {
		return nil, err
	}
	diff := f.initialDiff(p, "link", prev)
	changed := false
	if prev != "link" {
		if src == nil {
			return nil, native.Fail("src is required for creating new symlinks")
		}
		changed = true
	} else if src != nil {
		old, err := os.Readlink(f.AbsPath(p))
		if err != nil {
			return nil, native.Raise(native.AsOSError(err, p, true).Error())
		}
		if old != *src {
			native.Note(diff, "src", old, *src)
			changed = true
		}
	}
	if changed && !f.Check {
		if err := f.Act(resource.File(p)); err != nil {
			return nil, err
		}
		if err := f.place(p, prev, *src, prev == "directory", func(to string) error { return syscall.Symlink(*src, to) }, syscall.Rmdir); err != nil {
			return nil, err
		}
	}
	if f.Check && !native.Exists(f.AbsPath(p)) {
		return value.DictOf("dest", p, "src", native.Opt(src), "changed", changed, "diff", diff), nil
	}
	at := f.CommonArgs(&f.a.FileCommon, p, f.a.Follow)
	if f.a.Follow && native.IsLink(f.AbsPath(p)) && !native.Exists(f.AbsPath(at.Path)) {
		f.Warn("Cannot set fs attributes on a non-existent symlink target. follow should be set to False to avoid this.")
	} else {
		var err error
		if changed, err = f.SetAttrs(ctx, at, changed, diff); err != nil {
			return nil, err
		}
		moved, err := f.setTimes(at.Path, diff)
		if err != nil {
			return nil, err
		}
		changed = changed || moved
	}
	return value.DictOf("dest", p, "src", native.Opt(src), "changed", changed, "diff", diff), nil
}

// mayLink refuses what a symbolic link must not replace without force.
func (f *fileRun) mayLink(p string, src *string, rel, prev string) error {
	if src != nil && !f.a.Force {
		if abs := py.Join(rel, *src); !native.Exists(f.AbsPath(abs)) {
			return native.Fail("src file does not exist, use 'force=yes' if you really want to create the link: "+abs, "path", p, "src", *src)
		}
	}
	switch {
	case prev == "directory" && !f.a.Force, (prev == "file" || prev == "hard") && !f.a.Force:
		return native.Fail("refusing to convert from "+prev+" to symlink for "+p, "path", p)
	case prev == "directory":
		if entries, err := os.ReadDir(f.AbsPath(p)); err == nil && len(entries) > 0 {
			return native.Fail("the directory "+p+" is not empty, refusing to convert it", "path", p)
		}
	}
	return nil
}

// place puts what create makes at p: through a temporary name and a rename
// when something is there, which clear takes away first if it must.
func (f *fileRun) place(p, prev, src string, first bool, create func(to string) error, clear func(string) error) error {
	if err := f.Act(resource.File(p)); err != nil {
		return err
	}
	if prev == "absent" {
		if err := create(f.AbsPath(p)); err != nil {
			return native.Fail("Error while linking: "+native.LinkError(err, src, p), "path", p)
		}
		return nil
	}
	tmp := py.Dirname(p) + "/" + fmt.Sprintf(".%d.%s.tmp", os.Getpid(), value.Str(float64(f.LocalNow().UnixNano())/1e9))
	if py.Dirname(p) == "" {
		tmp = tmp[1:]
	}
	if err := f.Act(resource.File(tmp)); err != nil {
		return err
	}
	err := error(nil)
	if first {
		if err = clear(f.AbsPath(p)); err != nil {
			err = native.AsOSError(err, p, true)
		}
	}
	if err == nil {
		if err = create(f.AbsPath(tmp)); err == nil {
			err = syscall.Rename(f.AbsPath(tmp), f.AbsPath(p))
		}
	}
	if err == nil {
		return nil
	}
	_ = os.Remove(f.AbsPath(tmp))
	text := native.LinkError(err, tmp, p)
	if oe, ok := err.(*native.OSError); ok { //nolint:errorlint // made right here
		text = oe.Error()
	}
	return native.Fail("Error while replacing: "+text, "path", p)
}

func inode(p string) uint64 {
	var st syscall.Stat_t
	if syscall.Stat(p, &st) != nil {
		return 0
	}
	return st.Ino
}

func (f *fileRun) hard(ctx context.Context) (*value.Dict, error) {
	p, src := f.a.Path, f.a.Src
	prev := pathState(f.AbsPath(p))
	at := f.CommonArgs(&f.a.FileCommon, p, f.a.Follow)
	if prev != "hard" && src == nil {
		return nil, native.Fail("src is required for creating new hardlinks")
	}
	if src != nil && !native.Exists(f.AbsPath(*src)) {
		return nil, native.Fail("src does not exist", "dest", p, "src", *src)
	}
	diff := f.initialDiff(p, "hard", prev)
	changed, res, err := f.hardChange(p, src, prev, diff)
	if res != nil || err != nil {
		return res, err
	}
	if changed && !f.Check {
		from := *src
		if prev == "absent" && f.a.Follow && native.IsLink(f.AbsPath(from)) {
			if from, err = os.Readlink(f.AbsPath(from)); err != nil {
				return nil, native.Raise(native.AsOSError(err, *src, true).Error())
			}
		}
		if err := f.Act(resource.Attributes(from)); err != nil { // it shares those that the link gets
			return nil, err
		}
		create := func(to string) error { return syscall.Link(f.AbsPath(from), to) }
		clear := func(at string) error {
			if err := syscall.Unlink(at); err != nil && err != syscall.ENOENT {
				return err
			}
			return nil
		}
		if err := f.place(p, prev, from, prev == "directory" && native.Exists(f.AbsPath(p)), create, clear); err != nil {
			return nil, err
		}
	}
	if f.Check && !native.Exists(f.AbsPath(p)) {
		return value.DictOf("dest", p, "src", native.Opt(src), "changed", changed, "diff", diff), nil
	}
	if changed, err = f.SetAttrs(ctx, at, changed, diff); err != nil {
		return nil, err
	}
	moved, err := f.setTimes(at.Path, diff)
	if err != nil {
		return nil, err
	}
	return value.DictOf("dest", p, "src", native.Opt(src), "changed", changed || moved, "diff", diff), nil
}

// hardChange decides whether a hard link is to be made.
func (f *fileRun) hardChange(p string, src *string, prev string, diff *value.Dict) (bool, *value.Dict, error) {
	switch prev {
	case "absent":
		return true, nil, nil
	case "link":
		old, err := os.Readlink(f.AbsPath(p))
		if err != nil {
			return false, nil, native.Raise(native.AsOSError(err, p, true).Error())
		}
		if old == *src {
			return false, nil, nil
		}
		native.Note(diff, "src", old, *src)
		return true, nil, nil
	case "hard":
		if src == nil || inode(f.AbsPath(p)) == inode(f.AbsPath(*src)) {
			return false, nil, nil
		}
		if !f.a.Force {
			return false, nil, native.Fail("Cannot link, different hard link exists at destination", "dest", p, "src", *src)
		}
	case "file":
		if !f.a.Force {
			return false, nil, native.Fail("Cannot link, file exists at destination", "dest", p, "src", *src)
		}
	case "directory":
		if inode(f.AbsPath(p)) == inode(f.AbsPath(*src)) {
			return false, value.DictOf("path", p, "changed", false), nil
		}
		if !f.a.Force {
			return false, nil, native.Fail("Cannot link: different hard link exists at destination", "dest", p, "src", *src)
		}
	}
	return true, nil, nil
}
