package projects

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/internal/fileid"
)

// KeepOutput gives a directory project the files that runs have written to its copy with a digest,
// if there is one. Otherwise the lookup password would make up a new password for every run.
//
// A file that was also changed in the project keeps that change, and the run's version is stored
// beside it. The error is for the user, and names such files.
func (m *Manager) KeepOutput(project, digest string, request int64) error {
	if !commitForm.MatchString(digest) {
		return nil
	}
	held, workspaces := m.everyWorkspace(project)
	held.files.Lock()
	defer held.files.Unlock()

	// With the tilde, Ansible does not load the file from an inventory or group_vars directory.
	suffix := fmt.Sprintf(".request-%d~", request)
	var conflicts, problems []string
	var err error
	for _, w := range workspaces {
		found, keepErr := w.keepOutput(digest, suffix, request)
		conflicts, err = append(conflicts, found...), errors.Join(err, keepErr)
	}
	if len(conflicts) > 0 {
		problems = append(problems, fmt.Sprintf("These files were changed both by the run and in the project: %s. "+
			"The project keeps its version, and has the run's as NAME%s. Merge them.", printable(strings.Join(conflicts, ", ")), suffix))
	}
	if err != nil {
		problems = append(problems, fmt.Sprintf("The project did not get all files that the run has written: %s.", printable(err.Error())))
	}
	if len(problems) > 0 {
		return model.UserError(strings.Join(problems, " "))
	}
	return nil
}

// everyWorkspace returns the places where a project may have copies, and their locks. It ignores
// the settings, which may have lost the project or changed its user during a run.
func (m *Manager) everyWorkspace(project string) (_ *locks, out []*workspace) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.locks[project] = cmp.Or(m.locks[project], &locks{})
	users := m.users[project]
	if !slices.Contains(users, nil) { // the run may be older than this process
		users = append([]*osuser.User{nil}, users...)
	}
	for _, u := range users {
		out = append(out, &workspace{services: m.services, name: project, user: u, locks: m.locks[project]})
	}
	return m.locks[project], out
}

func (w *workspace) keepOutput(digest, suffix string, request int64) (conflicts []string, _ error) {
	dir := w.copyDir(digest)
	unstored := tree{root: filepath.Join(w.directory(), unstoredDir, fmt.Sprintf("request-%d", request))}
	err := w.user.Do(func() error {
		files, err := readManifest(dir)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading the manifest of the copy %s: %w", dir, err)
		}
		var kept int
		kept, conflicts, err = tree{root: filepath.Join(dir, copyRoot)}.writeBack(files, suffix, unstored)
		if kept > 0 {
			err = errors.Join(err, writeManifest(dir, files))
		}
		return err
	})
	return conflicts, err
}

// writeBack writes the files that runs have added or changed to their original places. If an
// original has changed too, it stays, and the file gets its name with suffix. conflicts are those
// originals. It removes nothing: whoever cleans up a copy must not lose the project. It runs as the
// project's user.
//
// A file that cannot be written is kept in unstored, since the next run replaces the copy.
func (t tree) writeBack(files *manifest, suffix string, unstored tree) (kept int, conflicts []string, failures error) {
	err := t.visit(func(original string, e fs.DirEntry) error {
		id := idOf(t.at(original))
		if !e.Type().IsRegular() || id == files.Kept[original] || sameContent(id, files.Copied[original]) {
			return nil
		}
		written, present, known := contentOf(t.at(original)), contentOf(original), files.Digests[original]
		var err error
		switch {
		case bytes.Equal(present, known), bytes.Equal(present, written): // no edit of the project is lost
			if written, err = t.writeFileBack(original, original); err == nil {
				files.Digests[original] = written
			}
		case bytes.Equal(written, known): // the run has only touched it
		default:
			if _, err = t.writeFileBack(original, original+suffix); err == nil {
				conflicts = append(conflicts, original)
			}
		}
		if err != nil {
			if keepErr := t.linkInto(unstored, original); keepErr != nil {
				failures = errors.Join(failures, fmt.Errorf("writing %s: %w; save %s before the next run, because keeping it failed too: %w",
					original, err, t.at(original), keepErr))
				return nil
			}
			failures = errors.Join(failures, fmt.Errorf("writing %s: %w; the server keeps it as %s", original, err, unstored.at(original)))
		}
		files.Kept[original] = id
		kept++
		return nil
	})
	return kept, conflicts, errors.Join(err, failures)
}

// linkInto gives another tree the copy of an original. A hard link needs no space for the content.
func (t tree) linkInto(other tree, original string) error {
	path := other.at(original)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := os.Link(t.at(original), path); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil // an earlier attempt to finish the request has linked it
}

// contentOf returns the digest of a file, or nil if there is no such file. What cannot be read, or
// is no regular file, gets a text that equals no digest, so that it is never overwritten.
func contentOf(path string) []byte {
	st, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && st.Mode().IsRegular() {
		if digest := digestFile(path, st.Size()); digest != nil {
			return digest
		}
	}
	return []byte("unknown")
}

// sameContent ignores the inode and its time. A chown or a move of the data directory changes
// those, and must not revert the edits that the project has had since the copy was made.
func sameContent(a, b fileid.ID) bool { return a.Size == b.Size && a.Mtime == b.Mtime }

// writeFileBack writes the copy of an original to path, and returns the digest of what it wrote.
func (t tree) writeFileBack(original, path string) (digest []byte, _ error) {
	in, err := os.Open(t.at(original))
	if err != nil {
		return nil, err
	}
	defer in.Close() //nolint:errcheck // only read
	st, err := in.Stat()
	if err != nil {
		return nil, err
	}
	if err := t.makeParents(original); err != nil {
		return nil, err
	}
	sum := sha256.New()
	if err := writeLike(path, in, io.TeeReader(in, sum), st.Mode()); err != nil {
		return nil, err
	}
	return sum.Sum(nil), nil
}

// makeParents creates the missing directories of an original, with the modes of their copies.
func (t tree) makeParents(original string) error {
	dir := filepath.Dir(original)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	st, err := os.Stat(t.at(dir))
	if err != nil {
		return err
	}
	return errors.Join(t.makeParents(dir), os.Mkdir(dir, st.Mode().Perm()))
}
