package projects

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/internal/fileid"
)

// The functions of this file run as the project's user. Their paths are absolute.

// maxSurroundings is the most entries of a directory above a project that a tree links to.
const maxSurroundings = 10_000

// tree has a copy of each file that the digest of a project covers, at its real path below root.
// Everything else that a relative path can lead to is a link to the original. So a roles_path of
// ../roles and the file of log_path work as they do in the project's directory.
type tree struct{ root string }

// manifest describes a tree, by the paths of the originals.
type manifest struct {
	// Copied has what was copied. A directory has the zero ID, since runs may add __pycache__.
	Copied map[string]fileid.ID
	// Kept has the files that runs have written, as writeBack has last seen them.
	Kept map[string]fileid.ID
	// Digests has the content that each original had when it was copied or last written back.
	Digests map[string][]byte
	// Above are the directories that contain those of Copied, but are not part of the project.
	Above map[string]bool
	// Linked are the parts of the project that its digest ignores, such as .git.
	Linked []string
}

func (t tree) at(original string) string { return filepath.Join(t.root, original) }

// fill copies the entries of a walk, and returns the digest of what it has written.
func (t tree) fill(list *walk) (_ *manifest, digest string, _ error) {
	files := &manifest{Copied: map[string]fileid.ID{list.root: {}}, Kept: map[string]fileid.ID{}, Above: map[string]bool{}}
	if err := os.MkdirAll(t.at(list.root), 0o700); err != nil {
		return nil, "", err
	}
	sum, digests := sha256.New(), map[string][]byte{}
	files.Digests = digests
	for _, e := range list.entries {
		place, target := locate(filepath.Join(list.root, e.path))
		_, copied := files.Copied[target]
		if target != "" && !copied {
			content, err := t.add(files, target, e)
			if err != nil {
				return nil, "", err
			}
			digests[target] = content
		}
		if _, linked := files.Copied[place]; e.target != "" && !linked {
			if err := t.addLink(files, place, e.target, target); err != nil {
				return nil, "", err
			}
		}
		e.describe(sum, digests[target])
	}

	for _, path := range list.ignored {
		if _, target := locate(filepath.Join(list.root, filepath.Dir(path))); target != "" {
			files.Linked = append(files.Linked, filepath.Join(target, filepath.Base(path)))
		}
	}
	for path := range files.Copied {
		for dir := filepath.Dir(path); !files.Above[dir]; dir = filepath.Dir(dir) {
			if _, copied := files.Copied[dir]; copied {
				break
			}
			// The digest leaves out the directories of an output, but not their other files.
			if !strings.HasPrefix(dir, list.root+"/") {
				files.Above[dir] = true
			}
		}
	}
	return files, hex.EncodeToString(sum.Sum(nil)), nil
}

// locate returns a path without links in its directories, and also without one in its last part.
// The latter is "" if there is no such file.
func locate(path string) (place, target string) {
	target, _ = filepath.EvalSymlinks(path) // "" after an error
	dir, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err != nil {
		return path, target
	}
	return filepath.Join(dir, filepath.Base(path)), target
}

// add copies what an entry leads to. For a regular file, it returns what digestFile would.
func (t tree) add(files *manifest, original string, e entry) (digest []byte, _ error) {
	path := t.at(original)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	if e.mode.IsDir() {
		files.Copied[original] = fileid.ID{}
		return nil, errors.Join(os.MkdirAll(path, 0o700), os.Chmod(path, e.mode|0o700))
	}
	if !e.mode.IsRegular() { // such as a socket
		files.Linked = append(files.Linked, original)
		return nil, nil
	}
	in, err := os.OpenFile(original, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a FIFO
	if err != nil {
		return nil, nil //nolint:nilerr // a run could not read it either, or else the digest differs
	}
	defer in.Close() //nolint:errcheck // only read
	sum := sha256.New()
	if err := writeLike(path, in, io.TeeReader(io.LimitReader(in, e.size), sum), e.mode); err != nil {
		return nil, err
	}
	files.Copied[original] = idOf(path)
	return sum.Sum(nil), nil
}

// writeLike writes a file with the time of another one, which rsync compares.
func writeLike(path string, like *os.File, content io.Reader, mode fs.FileMode) error {
	st, err := like.Stat()
	if err != nil {
		return err
	}
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, content)
	return errors.Join(err, out.Chmod(mode), out.Close(), os.Chtimes(path, time.Time{}, st.ModTime()))
}

// addLink copies a link so that it leads to the copy of its target, which is "" if it has none.
func (t tree) addLink(files *manifest, place, text, target string) error {
	leadsThere := !filepath.IsAbs(text) && filepath.Join(filepath.Dir(place), text) == target
	if target != "" && !leadsThere {
		text, _ = filepath.Rel(filepath.Dir(place), target) // both are absolute
	}
	path := t.at(place)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.Symlink(text, path)); err != nil {
		return err
	}
	files.Copied[place] = idOf(path)
	return nil
}

func idOf(path string) fileid.ID {
	st, err := os.Lstat(path)
	if err != nil || st.IsDir() {
		return fileid.ID{}
	}
	return fileid.Of(st)
}

// linkSurroundings adds the links to the originals that are missing.
func (t tree) linkSurroundings(files *manifest) error {
	originals := slices.Clone(files.Linked)
	for dir := range files.Above {
		if names := entryNames(dir); len(names) <= maxSurroundings {
			for _, name := range names {
				originals = append(originals, filepath.Join(dir, name))
			}
		}
	}
	for _, original := range originals {
		err := os.Symlink(original, t.at(original))
		if errors.Is(err, fs.ErrNotExist) { // the digest leaves out the directories of an output
			err = errors.Join(os.MkdirAll(filepath.Dir(t.at(original)), 0o700), os.Symlink(original, t.at(original)))
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// visit calls do for everything in the tree, except for caches and the links to originals.
func (t tree) visit(do func(original string, e fs.DirEntry) error) error {
	return filepath.WalkDir(t.root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == t.root {
			return err
		}
		original := strings.TrimPrefix(path, t.root)
		if e.IsDir() && e.Name() == pythonCache {
			return fs.SkipDir
		}
		if e.Type() == fs.ModeSymlink {
			if text, _ := os.Readlink(path); text == original { // "" if it was just removed
				return nil
			}
		}
		return do(original, e)
	})
}

// unchanged reports whether a tree still has exactly the files that were copied.
func (t tree) unchanged(files *manifest) bool {
	found := 0
	err := t.visit(func(original string, e fs.DirEntry) error {
		id, copied := files.Copied[original]
		if !copied && e.IsDir() {
			return nil
		}
		if !copied || id != idOf(t.at(original)) {
			return ErrChanged
		}
		found++
		return nil
	})
	return err == nil && found == len(files.Copied)
}
