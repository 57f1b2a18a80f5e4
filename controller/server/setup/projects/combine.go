package projects

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The functions of this file run as the project's user. Their paths are relative to a checkout.

// maxCopyDepth ends a loop of links.
const maxCopyDepth = 32

// combine makes dir a copy of the earlier checkout with some inventory sources of the later one,
// and with its variable files for some names.
func (pair commitPair) combine(dir string, sources, names []string) error {
	if err := os.CopyFS(dir, os.DirFS(pair.earlier.root)); err != nil {
		return err
	}
	to, err := os.OpenRoot(dir) // so no link in the repository leads a write out of it
	if err != nil {
		return err
	}
	defer to.Close() //nolint:errcheck // it is a directory
	from, err := filepath.EvalSymlinks(pair.later.root)
	if err != nil {
		return err
	}

	c := copier{from: from, to: to}
	for _, source := range sources {
		if err := c.replaceSource(source); err != nil {
			return err
		}
	}
	added := pair.addedFiles(sources)
	for _, name := range names {
		for _, path := range added[name] {
			if err := c.replace(path, 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// variableDirs returns the directories host_vars and group_vars that a rollback reads.
func (pair commitPair) variableDirs(sources []string) (dirs []string) {
	for _, source := range sources {
		dirs = append(dirs, variableDirsIn(baseOf(pair.later.root, source))...)
	}
	for _, playbook := range pair.earlierJob.Playbook {
		if base := filepath.Join(pair.earlier.Directory, filepath.Dir(playbook.Value)); filepath.IsLocal(base) {
			dirs = append(dirs, variableDirsIn(base)...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(dirs)))
}

// addedFiles returns the variable files of the later commit by host or group, except for the names
// that have one in the earlier commit.
func (pair commitPair) addedFiles(sources []string) map[string][]string {
	files := map[string][]string{}
	dirs := pair.variableDirs(sources)
	for _, dir := range dirs {
		for _, entry := range entryNames(filepath.Join(pair.later.root, dir)) {
			files[ownerOf(entry)] = append(files[ownerOf(entry)], filepath.Join(dir, entry))
		}
	}
	for _, dir := range dirs {
		for _, entry := range entryNames(filepath.Join(pair.earlier.root, dir)) {
			delete(files, ownerOf(entry))
		}
	}
	return files
}

// ownerOf returns the host or group that an entry of host_vars or group_vars is for.
func ownerOf(entry string) string {
	if ext := filepath.Ext(entry); slices.Contains([]string{".yml", ".yaml", ".json"}, ext) {
		return strings.TrimSuffix(entry, ext)
	}
	return entry
}

// baseOf returns the directory that has the variable files of an inventory source.
func baseOf(root, source string) string {
	if st, err := os.Stat(filepath.Join(root, source)); err == nil && st.IsDir() {
		return source
	}
	return filepath.Dir(source)
}

func variableDirsIn(base string) []string {
	return []string{filepath.Join(base, "group_vars"), filepath.Join(base, "host_vars")}
}

// entryNames lists a directory, which may be missing.
func entryNames(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // a run cannot read more of it either
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// copier copies files from one checkout to another.
type copier struct {
	from string // without links
	to   *os.Root
}

// replaceSource copies an inventory source. In a directory, it leaves the variable files as they
// are.
func (c copier) replaceSource(source string) error {
	target, _ := filepath.EvalSymlinks(filepath.Join(c.from, source)) // replace reports an error
	existing, err := c.to.Stat(source)
	mayHaveVariables := err == nil && existing.IsDir()
	if baseOf(c.from, source) != source || !c.contains(target) {
		return c.replace(source, 0)
	}
	if !mayHaveVariables {
		if err := c.to.RemoveAll(source); err != nil {
			return err
		}
	}

	for _, name := range slices.Concat(entryNames(target), entryNames(filepath.Join(c.to.Name(), source))) {
		path := filepath.Join(source, name)
		if slices.Contains(variableDirsIn(source), path) {
			continue
		}
		if err := c.replace(path, 0); err != nil {
			return err
		}
	}
	return nil
}

func (c copier) contains(path string) bool { return strings.HasPrefix(path, c.from+"/") }

// replace copies a file or a directory, or removes it if it is missing. It follows links within the
// checkout.
func (c copier) replace(path string, depth int) error {
	target, err := filepath.EvalSymlinks(filepath.Join(c.from, path))
	if errors.Is(err, fs.ErrNotExist) {
		return c.to.RemoveAll(path)
	}
	if err != nil {
		return err
	}
	if same, _ := filepath.EvalSymlinks(filepath.Join(c.to.Name(), path)); same == target { // both link to a file of the server
		return nil
	}
	if depth > maxCopyDepth {
		return fmt.Errorf("%s is nested too deeply", path)
	}

	st, statErr := os.Stat(target)
	if err := errors.Join(statErr, c.to.RemoveAll(path), c.to.MkdirAll(filepath.Dir(path), 0o755)); err != nil {
		return err
	}
	if !c.contains(target) {
		return c.to.Symlink(target, path)
	}
	if !st.IsDir() {
		content, err := os.ReadFile(target)
		if err != nil {
			return err
		}
		return c.to.WriteFile(path, content, st.Mode().Perm())
	}

	for _, name := range entryNames(target) {
		if err := c.replace(filepath.Join(path, name), depth+1); err != nil {
			return err
		}
	}
	return nil
}
