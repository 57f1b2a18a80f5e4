package plan

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/controller/project/lang/playbook"
	"volant/internal/jobenv"
	"volant/internal/py/value"
)

// maxTree bounds the files that are taken from a directory that no task has read.
const maxTree = 5000

// files are the controller's files that a plan depends on.
type files struct {
	paths sync.Map // of files
	done  sync.Map // the arguments of addUnread and addTree
}

// FileRead notes a file that the run has read.
func (c *Collector) FileRead(path string) {
	if _, known := c.files.paths.Load(path); !known {
		c.files.paths.Store(path, true)
	}
}

// addUnread notes the files that a task may read at apply, although it has not in check mode. If
// their names are not known, it takes the directories that they would be in.
func (f *files) addUnread(it *Item, p Project) {
	arg, dirs := "src", []string{"files", "templates", ""}
	switch module := it.short(); {
	case it.Task.Include == playbook.IncludeRole:
		arg, dirs = "name", nil
	case it.Task.Include == playbook.IncludeTasks, module == "script":
		arg, dirs = "_raw_params", append(dirs, "tasks")
	case !slices.Contains([]string{"copy", "template", "unarchive", "assemble"}, module):
		return
	}
	written := it.Args
	if written == nil {
		written = it.Task.Args
	}
	var name string
	for _, key := range []string{"file", "cmd", arg} {
		if text, ok := value.Text(written.Lookup(key)); ok {
			name = text
		}
	}
	if it.short() == "script" {
		name, _, _ = strings.Cut(strings.TrimSpace(name), " ")
	}
	if _, done := f.done.LoadOrStore([2]string{it.ID, name}, true); done || name == "" || value.Truth(written.Lookup("remote_src")) {
		return
	}
	if it.Task.Include == playbook.IncludeRole {
		for _, root := range append([]string{it.Play.Dir + "/roles"}, p.Roots...) {
			f.addParts(filepath.Join(root, name))
		}
		return
	}
	if filepath.IsAbs(name) {
		f.addTree(name)
	}
	for _, base := range append(it.Task.SearchPathFrom(it.Play.Dir), it.Play.Dir) {
		if strings.Contains(name, "{") || it.Task.Include != playbook.NotInclude {
			f.addParts(base)
		}
		for _, dir := range dirs {
			f.addTree(filepath.Join(base, dir, name))
		}
	}
}

// addParts notes the files of a role, or those beside a playbook.
func (f *files) addParts(dir string) {
	for _, part := range []string{"tasks", "handlers", "templates", "files", "vars", "defaults", "meta", "library"} {
		f.addTree(filepath.Join(dir, part))
	}
}

// addTree notes a file, or those below a directory.
func (f *files) addTree(root string) {
	if _, done := f.done.LoadOrStore(root, true); done {
		return
	}
	n := 0
	_ = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case n >= maxTree:
			return fs.SkipAll
		case err != nil: // most candidates do not exist
		case d.Name() == "__pycache__" || d.Name() == ".git":
			return fs.SkipDir
		case !d.IsDir():
			n++
			f.paths.Store(path, true)
		}
		return nil
	})
}

// digests adds the files to out. It leaves out the inventory's sources, whose hosts are inputs
// themselves, and the files that a server makes for one run.
func (f *files) digests(k *Key, s *Sources, out map[string]string) {
	skipped := slices.Concat(s.Inventory.Sources, []string{"/proc", "/dev"})
	for _, v := range jobenv.Variables() {
		if v.File {
			skipped = append(skipped, os.Getenv(v.Name))
		}
	}
	for key := range f.paths.Range {
		path, _ := key.(string)
		_, inProject := below(s.Project.Dir, path)
		if slices.ContainsFunc(skipped, func(source string) bool {
			rest, ok := below(strings.TrimSuffix(source, "/"), path)
			return path == source || ok && !strings.Contains(rest, "_vars/") && (!inProject || source != "/dev")
		}) {
			continue
		}
		if hash, sensitive, err := hashFile(path); err == nil {
			out[s.Project.Name(path)] = k.Digest(hash, sensitive)
		}
	}
}
