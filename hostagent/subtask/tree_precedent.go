package subtask

import (
	"context"
	"path"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
	"volant/wire"
)

// precedents are what the modules did with earlier files of a tree. All its files get the same
// arguments, so a module would do the same with a file in the same state. Such a file needs no
// module, only its line in the host's log.
type precedents struct {
	unchanged map[unchangedFile]Relog
	created   map[newFile]creation
}

// fileAttrs are the attributes that the modules compare.
type fileAttrs struct {
	mode, uid, gid uint32
	label          string // of SELinux
	dev            uint64 // only with SELinux, where the file system may decide the label
}

func attrsOf(st *syscall.Stat_t) fileAttrs { return fileAttrs{mode: st.Mode, uid: st.Uid, gid: st.Gid} }

// unchangedFile is all that decides whether the file module changes a regular file.
type unchangedFile struct {
	attrs      fileAttrs
	sourceMode string
}

// newFile is all that decides which attributes the copy module gives to a new file.
type newFile struct{ dir, sourceMode string }

func (e *treeEntry) asNew() newFile {
	dir, _ := path.Split(e.name)
	return newFile{dir, e.mode}
}

// creation is how the copy module made a new file of a staged one.
type creation struct {
	staged, final fileAttrs
	log           Relog
}

// needsModules reports whether an argument makes the result depend on more than a precedent knows.
func (t *tree) needsModules() bool {
	for _, name := range []string{"attributes", "attr", "validate", "checksum", "remote_src"} {
		if value.Truth(t.copy.Lookup(name)) {
			return true
		}
	}
	for _, name := range []string{"seuser", "serole", "setype", "selevel"} {
		if text, _ := t.copy.Str(name); t.labeled && text == "_default" {
			return true
		}
	}
	return false
}

// runModule runs the module of an entry, and keeps what it did as a precedent.
func (t *tree) runModule(ctx context.Context, runner Runner, env Env, task *wire.Task, e *treeEntry) (*wire.Outcome, error) {
	log := Relog(func(...string) {})
	env.Brief, env.Logged = true, func(l Relog) { log = l }
	var staged, final syscall.Stat_t
	isNew := e.absent && syscall.Lstat(e.staged, &staged) == nil
	out, err := runner.Run(ctx, &env, task)
	if err != nil || out.Fault != nil || out.Result.Bool("failed") || e.other != nil || t.needsModules() {
		return out, err
	}
	p := &t.precedents
	if p.created == nil {
		p.unchanged, p.created = map[unchangedFile]Relog{}, map[newFile]creation{}
	}
	switch {
	case e.found == stateSame:
		if !out.Result.Bool("changed") {
			p.unchanged[unchangedFile{e.attrs, e.mode}] = log
		}
	case !isNew: // the replaced file may be /etc/passwd, which gives the owner another id
		clear(p.unchanged)
		clear(p.created)
	case t.labeled: // the label of a new file depends on its name
	case syscall.Lstat(t.path(e), &final) == nil && final.Dev == staged.Dev && final.Ino == staged.Ino: // renamed, not copied
		p.created[e.asNew()] = creation{attrsOf(&staged), attrsOf(&final), log}
	}
	return out, nil
}

// followPrecedent does an entry without a module if it can, and reports whether it did.
func (t *tree) followPrecedent(env *Env, e *treeEntry) bool {
	if e.other != nil {
		return false
	}
	if e.absent && e.staged != "" {
		c, ok := t.precedents.created[e.asNew()]
		if !ok || c.repeat(env, e.staged, t.path(e)) != nil {
			return false // the module tries it, and reports the error
		}
		c.log("src", e.staged, "_original_basename", e.name, "checksum", e.sha1)
		return true
	}
	t.refresh(e)
	log, ok := t.precedents.unchanged[unchangedFile{e.attrs, e.mode}]
	if !ok || e.found != stateSame {
		return false
	}
	log("_original_basename", e.name)
	return true
}

// repeat makes another new file in the same way. It fails if dest exists.
func (c creation) repeat(env *Env, staged, dest string) error {
	if err := env.act(resource.Replace(dest, staged)); err != nil {
		return err
	}
	if c.final.uid != c.staged.uid || c.final.gid != c.staged.gid {
		if err := syscall.Chown(staged, int(c.final.uid), int(c.final.gid)); err != nil {
			return err
		}
	}
	if err := syscall.Chmod(staged, c.final.mode&0o7777); err != nil {
		return err
	}
	err := unix.Renameat2(unix.AT_FDCWD, staged, unix.AT_FDCWD, dest, unix.RENAME_NOREPLACE)
	if err != nil {
		_ = syscall.Chmod(staged, c.staged.mode&0o7777) // the module has to read it
	}
	return err
}

// act is native.Env.Act for a file that is changed without a module.
func (env *Env) act(c resource.Change) error {
	if env.Describe != nil {
		c.Name = files.Resolve(c.Name)
		env.Describe(c)
	}
	if env.Abandoned != nil && env.Abandoned() {
		return ErrAbandoned
	}
	return nil
}
