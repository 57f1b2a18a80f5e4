package projects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"volant/controller/server/model"
	"volant/internal/atomicfile"
	"volant/internal/jobenv"
)

// A run that must have exactly the approved files of a directory project uses a private copy of
// them. The runs of one digest share the copy, as those of one commit share a checkout.
//
//	projects/NAME/copies/DIGEST/root/srv/shop/    the copy of /srv/shop; see tree
//	projects/NAME/copies/DIGEST/manifest          the files as they were copied
//	projects/NAME/unstored/request-ID/srv/shop/   what could not be written back; it is never pruned
const (
	unstoredDir  = "unstored"
	copiesDir    = "copies"
	copyRoot     = "root"
	copyManifest = "manifest"
)

// ErrChanged means that a directory project no longer has the requested files.
var ErrChanged = errors.New("the project has changed")

// Copy returns a directory project at a private copy of its files, which have the digest of the
// request's content. Otherwise it returns ErrChanged.
func (m *Manager) Copy(ctx context.Context, p *Project, digest string) (*Project, error) {
	s := m.state(p.Name)
	if !commitForm.MatchString(digest) {
		return nil, ErrChanged
	}
	if p.copyOf != "" { // it is from AtCopy
		original := *p
		original.Path, original.copyOf = p.copyOf, ""
		p = &original
	}
	s.locks.files.Lock()
	defer s.locks.files.Unlock()
	open, err := s.DB.OpenRequests(ctx)
	if err != nil {
		return nil, err
	}
	open = slices.DeleteFunc(open, func(q *model.Request) bool { return q.Project != p.Name })
	inUse := slices.ContainsFunc(open, func(q *model.Request) bool {
		return q.Content.Directory == digest && q.State == model.RequestRunning && !q.Delegated
	})

	s.pruneCopies(digest, open)
	dir, copied := s.copyDir(digest), *p
	err = s.user.Do(func() error {
		t := tree{root: filepath.Join(dir, copyRoot)}
		original, err := filepath.EvalSymlinks(p.Path)
		if err != nil {
			return err
		}
		copied.Path, copied.copyOf = t.at(original), p.Path

		// What an earlier run has written to the copy is not part of the digest.
		files, err := readManifest(dir)
		if err != nil || (!inUse && (!files.has(original) || !t.unchanged(files))) {
			if files, err = s.makeCopy(p, original, digest); err != nil {
				return err
			}
		}
		return t.linkSurroundings(files)
	})
	if err != nil {
		return nil, fmt.Errorf("copying the project's files: %w", err)
	}
	return &copied, nil
}

// AtCopy returns a directory project with the jobs and files of a copy that exists. It makes none.
func (m *Manager) AtCopy(current *Project, digest string) (*Project, error) {
	s := m.state(current.Name)
	if path, _ := s.findCopy(current, digest); path != "" {
		if p := s.read(path); len(p.Errors) == 0 {
			p.copyOf = current.Path
			return p, nil
		}
	}
	return nil, model.Errorf("The project has changed, and this server has no copy of the previewed files. Preview the run again.")
}

// HasIntactCopy reports whether there is a copy of a directory project that still has a digest.
func (m *Manager) HasIntactCopy(current *Project, digest string) (intact bool) {
	s := m.state(current.Name)
	if path, files := s.findCopy(current, digest); path != "" {
		_ = s.user.Do(func() error { // if it fails, intact stays false
			intact = tree{root: filepath.Join(s.copyDir(digest), copyRoot)}.unchanged(files)
			return nil
		})
	}
	return intact
}

// findCopy returns the directory of a project in its copy with a digest, or "".
func (w *workspace) findCopy(current *Project, digest string) (path string, files *manifest) {
	if current.Commit != "" || !commitForm.MatchString(digest) {
		return "", nil
	}
	_ = w.user.Do(func() error { // if it fails, there is no usable copy
		original, err := filepath.EvalSymlinks(current.Path)
		if err == nil {
			files, err = readManifest(w.copyDir(digest))
		}
		if err == nil && files.has(original) {
			path = tree{root: filepath.Join(w.copyDir(digest), copyRoot)}.at(original)
		}
		return err
	})
	return path, files
}

func (w *workspace) copyDir(digest string) string {
	return filepath.Join(w.directory(), copiesDir, digest)
}

// makeCopy runs as the project's user. It computes the digest from the bytes that it has written,
// so an edit during the copying cannot get in.
func (w *workspace) makeCopy(p *Project, original, digest string) (*manifest, error) {
	dir := w.copyDir(digest)
	t := tree{root: filepath.Join(dir, copyRoot)}
	list := &walk{root: original, outputs: w.outputs(p), visited: map[[2]uint64]bool{}}
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(t.root, 0o700), list.visit(".")); err != nil {
		return nil, err
	}
	files, got, err := t.fill(list)
	if err == nil && got != digest {
		err = ErrChanged
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return files, writeManifest(dir, files)
}

// has reports whether a directory was copied. A project that has moved keeps its digest, but the
// earlier copy has nothing at the new path, or a link to the files that can still be edited.
func (files *manifest) has(original string) bool {
	_, copied := files.Copied[original]
	return copied
}

func readManifest(dir string) (*manifest, error) {
	text, err := os.ReadFile(filepath.Join(dir, copyManifest))
	if err != nil {
		return nil, err
	}
	files := &manifest{Digests: map[string][]byte{}}
	return files, json.Unmarshal(text, files)
}

func writeManifest(dir string, files *manifest) error {
	text, err := json.Marshal(files)
	if err != nil {
		return err
	}
	return atomicfile.Replace(filepath.Join(dir, copyManifest), text, 0o600)
}

// pruneCopies removes the copies that no open request needs. What it cannot remove stays until the
// next time.
func (w *workspace) pruneCopies(wanted string, open []*model.Request) {
	for _, st := range w.subdirectories(filepath.Join(w.directory(), copiesDir)) {
		needed := slices.ContainsFunc(open, func(q *model.Request) bool { return q.Content.Directory == st.Name() })
		if !needed && st.Name() != wanted {
			_ = w.remove(w.copyDir(st.Name()))
		}
	}
}

// copyEnviron returns the variables that tell a run about the original of its directory.
func (p *Project) copyEnviron() []string {
	if p.copyOf == "" {
		return nil
	}
	return []string{jobenv.CopyOf + "=" + p.copyOf}
}
