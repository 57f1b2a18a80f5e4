package stage

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"volant/internal/platform"
)

// elsewhere is a staging directory outside the area, for one sub-task.
type elsewhere struct {
	parent string
	keep   bool     // directories that had to be created for it stay
	made   []string // those directories, innermost first
	path   string   // "" until it is needed
}

// Prefer has the directory created in parent, if the sub-task needs one. Where that fails, or
// no program can run there, the area serves. keep leaves a parent that had to be created.
func (d *Dir) Prefer(parent string, keep bool) { d.other = &elsewhere{parent: parent, keep: keep} }

// open creates the directory once, and reports whether it exists.
func (e *elsewhere) open() bool {
	if e.path != "" || e.parent == "" {
		return e.path != ""
	}
	parent := e.parent
	e.parent = ""
	for dir := parent; !e.keep && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); err == nil {
			break
		}
		e.made = append(e.made, dir)
	}
	var fs unix.Statfs_t
	if os.MkdirAll(parent, 0o700) != nil || unix.Statfs(parent, &fs) != nil || fs.Flags&platform.MountNoExec != 0 {
		return false
	}
	path := filepath.Join(parent, newDirName())
	if os.Mkdir(path, 0o700) != nil {
		return false
	}
	e.path = path
	return true
}

func (e *elsewhere) remove() {
	if e.path != "" {
		_ = os.RemoveAll(e.path)
	}
	for _, dir := range e.made {
		_ = os.Remove(dir) // unless another sub-task uses it
	}
}
