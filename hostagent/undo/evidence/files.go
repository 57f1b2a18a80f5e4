package evidence

import (
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// UnnamedFiles returns the files among the anonymous changes that nothing ties to the task, which
// began at the given time.
func (t *Task) UnnamedFiles(seen []resource.Observation, began time.Time) map[string]bool {
	changed := map[string]*resource.Observation{}
	unnamed := map[string]bool{}
	for i, o := range seen {
		if o.Kind == wire.ChangeFile && o.Unrestorable == "" {
			changed[o.Name] = &seen[i]
			if o.Anonymous {
				unnamed[o.Name] = true
			}
		}
	}

	t.search(func() bool {
		for file := range unnamed {
			if t.names(file, changed) || t.namesLink(changed[file]) || t.copied(file) || t.unpacked(changed[file], began) {
				delete(unnamed, file)
			}
		}
		removeOtherNames(unnamed, changed)
		removeRelated(unnamed, changed)
		return len(unnamed) == 0
	})
	return unnamed
}

// removeOtherNames takes out of unnamed the hard links of the files that the task changed in place.
func removeOtherNames(unnamed map[string]bool, changed map[string]*resource.Observation) {
	type identity struct {
		oldState           string
		oldInode, newInode uint64
	}
	identify := func(o *resource.Observation) identity {
		return identity{string(o.Before.Data), files.Inode(o.Before), files.Inode(o.After)}
	}

	named := map[identity]bool{}
	for _, o := range changed {
		if !unnamed[o.Name] && files.Linked(o.Before) && files.SameInode(o.Before, o.After) {
			named[identify(o)] = true
		}
	}
	for file := range unnamed {
		if len(named) > 0 && named[identify(changed[file])] {
			delete(unnamed, file)
		}
	}
}

// removeRelated takes out of unnamed the directories that came or went with the task's files, and
// the other names of those that it renamed.
func removeRelated(unnamed map[string]bool, changed map[string]*resource.Observation) {
	removed := map[string][]*resource.Observation{} // by content
	for _, o := range changed {
		if files.Size(o.Before) > 0 && !o.After.Exists() {
			removed[files.Digest(o.Before)] = append(removed[files.Digest(o.Before)], o)
		}
	}
	for _, o := range changed {
		for _, old := range removed[files.Digest(o.After)] {
			if unnamed[old.Name] != unnamed[o.Name] && files.SameInode(old.Before, o.After) {
				delete(unnamed, old.Name)
				delete(unnamed, o.Name)
			}
		}
	}

	for file := range changed {
		for dir := path.Dir(file); !unnamed[file] && unnamed[dir] && cameOrWent(changed[dir]); dir = path.Dir(dir) {
			delete(unnamed, dir)
		}
	}
}

func cameOrWent(o *resource.Observation) bool { return o.Before.Exists() != o.After.Exists() }

// names reports whether the task names a file, the file of which it is a backup, or its directory.
func (t *Task) names(file string, changed map[string]*resource.Observation) bool {
	root := t.rootOf(file)
	if root == "" || file == root {
		return t.words[file]
	}
	if t.matches(file, root, true) {
		return true
	}
	for end := len(file) - 1; end > len(path.Dir(file))+1; end-- { // FILE.bak, FILE~, KEY.pub
		if (file[end] == '.' || file[end] == '~') && t.matches(file[:end], root, changed[file[:end]] != nil) {
			return true
		}
	}

	for dir := path.Dir(file); dir != root; dir = path.Dir(dir) {
		ofProgram := path.Dir(dir) == root && t.programs[path.Base(dir)]
		if ofProgram || t.matches(dir, root, changed[dir] != nil || t.words[root]) {
			return true
		}
	}
	return t.words[root] && t.mentions(walkers...) && changed[file].Before.Exists()
}

// matches reports whether a word is a path or a pattern for it. With relative, its end suffices.
func (t *Task) matches(file, root string, relative bool) bool {
	for name := file; name != ""; _, name, _ = strings.Cut(name, "/") {
		matched := func(pattern string) bool {
			ok, _ := path.Match(pattern, name) // a malformed one matches nothing
			return ok && t.isSpecific(pattern, file, root)
		}
		if t.words[name] || slices.ContainsFunc(t.patterns, matched) {
			return true
		}
		if !relative {
			break
		}
	}
	return false
}

// isSpecific reports whether a pattern that matches a file says more than /etc/$name.conf does, or
// the task also has the rest.
func (t *Task) isSpecific(pattern, file, root string) bool {
	literal := strings.Trim(stem(strings.TrimPrefix(pattern, root)), "*?/.-_")
	anchored := path.IsAbs(pattern) || t.words[path.Dir(file)]
	if !anchored {
		return len(literal) >= len("name")
	}
	return literal != "" || t.words[stem(path.Base(file))]
}

func stem(name string) string { return strings.TrimSuffix(name, path.Ext(name)) }

// namesLink reports whether the task names a link or its target without the extension, as the
// commands that enable a service or a site do.
func (t *Task) namesLink(o *resource.Observation) bool {
	for _, state := range []resource.State{o.Before, o.After} {
		if files.Mode(state)&unix.S_IFMT != unix.S_IFLNK {
			continue
		}
		target := path.Base(files.Target(state))
		if t.words[stem(path.Base(o.Name))] || t.words[target] || t.words[stem(target)] {
			return true
		}
	}
	return false
}

func (t *Task) copied(file string) bool { return t.mentions(copiers...) && t.sourceOf(file) != "" }

// CopyOf returns the file of the same name in a directory that the copy module has copied, or "".
func (t *Task) CopyOf(file string) string {
	if !t.words["copy"] || !t.search(func() bool { return t.depth > 0 }) {
		return ""
	}
	return t.sourceOf(file)
}

func (t *Task) sourceOf(file string) string {
	for name := file; name != ""; _, name, _ = strings.Cut(name, "/") {
		for _, dir := range t.sources {
			source := path.Join(dir, name)
			if within(file, dir) || t.Avoid(source) {
				continue
			}
			if _, err := os.Lstat(source); err == nil {
				return files.Resolve(source)
			}
		}
	}
	return ""
}

// unpacked reports whether the task runs a program that keeps the times of files, and a file with
// new content is older than the task.
func (t *Task) unpacked(o *resource.Observation, began time.Time) bool {
	const clockTick = 20 * time.Millisecond // by which the times of files may lag
	root := t.rootOf(o.Name)
	intoRoot := t.words[root] || t.words[path.Dir(root)]
	if !intoRoot || !t.mentions(unpackers...) || t.Avoid(o.Name) {
		return false
	}
	if o.Before.Exists() && files.SameContent(o.Before, o.After) {
		return false
	}
	info, err := os.Lstat(o.Name)
	return err == nil && info.ModTime().Before(began.Add(-clockTick))
}
