package runner

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"volant/hostagent/modules/native"
	"volant/internal/mounts"
	"volant/internal/py/value"
	"volant/wire"
)

// maxModes bounds the files that are examined for one result.
const maxModes = 32

// modeWatch finds the modes of the files that a result's diff shows. With them, the controller
// keeps the content of private files out of its record.
type modeWatch struct {
	env   *native.Env
	args  *value.Dict
	path  string // the file that the arguments name, if any
	files []seenFile
	// remote says that a file is on a network file system, where nothing is examined.
	remote bool
}

// seenFile is a file with its st_mode at one time, which is 0 if it was missing.
type seenFile struct {
	path string
	mode uint32
}

// watchModes is called before the module runs. Without diff mode a result has no old content,
// so it makes no system call then.
func watchModes(env *native.Env, args *value.Dict) modeWatch {
	w := modeWatch{env: env, args: args}
	for _, key := range []string{"path", "dest", "destfile"} {
		if w.path, _ = args.Str(key); w.path != "" {
			break
		}
	}
	if w.path != "" && env.Diff {
		w.add(w.path)
	}
	return w
}

// add notes the mode of a file, or that it is missing. It does not touch remote file systems,
// which may block.
func (w *modeWatch) add(path string) {
	path = w.env.AbsPath(w.env.ArgEnv().ExpandPath(path))
	if len(w.files) >= maxModes {
		return
	}
	if mounts.Current().Holds(path) {
		w.remote = true
		return
	}
	var st syscall.Stat_t
	if err := syscall.Stat(path, &st); err == nil || err == syscall.ENOENT {
		w.files = append(w.files, seenFile{path, st.Mode})
	}
}

// report is called with the module's result. It returns nil if the result needs no modes.
func (w *modeWatch) report(res *value.Dict) *wire.FileModes {
	diff := res.Lookup("diff")
	switch changed := res.Bool("changed") || res.Bool("failed"); {
	case changed && (w.env.Diff || value.Truth(diff)):
		w.after(res, diff)
	case w.args.Has("_diff_peek"): // the copy action, before it reads the old content
	case !value.Truth(diff):
		return nil
	}
	if len(w.files) == 0 && !w.remote {
		return nil
	}
	out := &wire.FileModes{Umask: w.env.EffectiveUmask(), Enclosed: w.remote}
	for i, f := range w.files {
		out.Modes = append(out.Modes, f.mode)
		if isNew := i == 0 || f.path != w.files[i-1].path; isNew && !out.Enclosed {
			out.Enclosed = isEnclosed(f.path)
		}
	}
	return out
}

// isEnclosed reports whether other users cannot enter one of the directories above a file. The file
// and some of the directories may be missing.
func isEnclosed(path string) bool {
	resolved, err := filepath.EvalSymlinks(path)
	for errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		resolved, err = filepath.EvalSymlinks(path)
	}
	if err != nil {
		return true
	}
	for ; resolved != filepath.Dir(resolved); resolved = filepath.Dir(resolved) {
		info, err := os.Stat(resolved)
		if err != nil || (info.IsDir() && info.Mode().Perm()&syscall.S_IXOTH == 0) {
			return true
		}
	}
	return false
}

// after examines the files again, and those that only the result names.
func (w *modeWatch) after(res *value.Dict, diff any) {
	diffs := []any{diff}
	if list, ok := diff.(*value.List); ok {
		diffs = list.Items
	}
	var paths []string
	content := false
	for _, d := range diffs {
		d, ok := d.(*value.Dict)
		if !ok {
			continue
		}
		_, text := d.Str("after")
		content = content || text
		for _, key := range []string{"before_header", "after_header"} {
			header, _ := d.Str(key)
			if path, edited := strings.CutSuffix(header, " (content)"); edited || strings.HasPrefix(path, "/") {
				paths = append(paths, path)
			}
		}
	}
	if dest, _ := res.Str("dest"); dest != "" { // the argument may be its directory
		paths = append(paths, dest)
	} else if w.path != "" {
		paths = append(paths, w.path)
	}
	for _, path := range slices.Compact(paths) {
		w.add(path)
	}
	if len(paths) > 0 || !content {
		return
	}
	// The module may have another name for its file.
	for _, v := range w.args.All() {
		if path, _ := value.Text(v); strings.HasPrefix(path, "/") {
			w.add(path)
		}
	}
	w.files = slices.DeleteFunc(w.files, func(f seenFile) bool { return f.mode&syscall.S_IFMT != syscall.S_IFREG })
}
