package projects

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/controller/record"
	"volant/controller/server/settings"
	"volant/internal/atomicfile"
)

// fetch updates the mirror and returns the commit and the short name of the project's ref. If the
// settings name none, that is the repository's default branch.
func (m *Manager) fetch(ctx context.Context, s *state) (commit, name string, err error) {
	if err := m.updateMirror(ctx, s); err != nil {
		return "", "", err
	}
	ref := s.Ref
	if s.Branch != "" {
		ref = settings.Ref(settings.Branches + s.Branch)
	}
	if ref == "" {
		head, err := m.git(ctx, s, "ls-remote", "--symref", "--", parseRemote(s.Git).url, "HEAD") // ref: refs/heads/main	HEAD
		if err != nil {
			return "", "", err
		}
		head, _, _ = strings.Cut(strings.TrimPrefix(head, "ref: "), "\t")
		if commitForm.MatchString(head) { // HEAD is detached
			return head, head, m.setOrigin(s, "HEAD")
		}
		ref = settings.Ref(cmp.Or(head, settings.Branches+"HEAD"))
	}
	if commit, _, err = m.resolve(ctx, s, ref); err != nil {
		return "", "", err
	}
	return commit, ref.Short(), m.setOrigin(s, ref.Short())
}

// updateMirror fetches all refs of the repository, including tags that have moved.
func (m *Manager) updateMirror(ctx context.Context, s *state) (err error) {
	s.locks.files.Lock()
	defer s.locks.files.Unlock()
	top, url := m.directory(s), parseRemote(s.Git).url
	if err := cmp.Or(ctx.Err(), s.user.Do(func() error { return os.MkdirAll(top, 0o700) })); err != nil {
		return err
	}
	if err := m.setOrigin(s, m.refName(s)); err != nil {
		return err
	}
	if s.user.Exists(filepath.Join(top, mirror, "HEAD")) {
		_, err = m.git(ctx, s, "-C", mirror, "fetch", "--quiet", "--prune", "--force", "--", url, "+refs/*:refs/*")
	} else if err = s.remove(filepath.Join(top, mirror)); err == nil {
		_, err = m.git(ctx, s, "clone", "--quiet", "--mirror", "--", url, mirror)
	}
	return err
}

// resolve returns the commit and the full name of a ref in the mirror. A name that both a branch
// and a tag have is an error, so that whoever may create one cannot override the other.
func (m *Manager) resolve(ctx context.Context, s *state, ref settings.Ref) (commit string, full settings.Ref, err error) {
	var object string
	for _, name := range ref.FullNames() {
		id, err := m.git(ctx, s, "-C", mirror, "show-ref", "--verify", "--hash", "--", string(name))
		if err != nil || !commitForm.MatchString(id) {
			continue
		}
		if object != "" {
			return "", "", fmt.Errorf("the repository has a branch and a tag %q; write %s or %s", ref, full, name)
		}
		object, full = id, name
	}
	if object == "" {
		kind := map[string]string{settings.Branches: "branch", settings.Tags: "tag"}[strings.TrimSuffix(string(ref), ref.Short())]
		return "", "", cmp.Or(ctx.Err(), fmt.Errorf("the repository has no %s %q", cmp.Or(kind, "branch or tag"), ref.Short()))
	}
	if commit, err = m.git(ctx, s, "-C", mirror, "rev-parse", "--verify", "--quiet", object+"^{commit}"); err != nil {
		return "", "", cmp.Or(ctx.Err(), fmt.Errorf("%q does not point to a commit", ref))
	}
	return commit, full, nil
}

// readOrigin returns the source and the ref that the link to the current checkout belongs to.
// Earlier releases wrote neither.
func (m *Manager) readOrigin(s *state) (source, ref string) {
	var text []byte
	_ = s.user.Do(func() (err error) { text, err = os.ReadFile(filepath.Join(m.directory(s), origin)); return err })
	source, ref, _ = strings.Cut(string(text), " ")
	return source, ref
}

// setOrigin records the project's source and ref. The current checkout of another source is not
// the last good commit of this one, so its link is removed.
func (m *Manager) setOrigin(s *state, ref string) error {
	source, old := m.readOrigin(s)
	if source == s.source && old == ref {
		return nil
	}
	return s.user.Do(func() error {
		if source != "" && source != s.source {
			if err := os.RemoveAll(filepath.Join(m.directory(s), current)); err != nil {
				return err
			}
		}
		return atomicfile.Replace(filepath.Join(m.directory(s), origin), []byte(s.source+" "+ref), 0o600)
	})
}

// refName returns the short name of the project's ref, or "" for a default branch that is not known yet.
func (m *Manager) refName(s *state) string {
	if source, ref := m.readOrigin(s); source == s.source && s.ConfiguredRef() == "" {
		return ref
	}
	return s.ConfiguredRef().Short()
}

// describe completes the current content with its ref, and the subject and author of its commit.
func (m *Manager) describe(ctx context.Context, s *state) {
	old, ref := m.get(s), m.refName(s)
	if old.Commit == "" || old.Author != "" && old.Ref == ref {
		return
	}
	subject, author := m.Describe(ctx, s.name, old.Commit) // after an error, the next sync tries again
	s.change(func(p *Project) {
		if p.Commit == old.Commit {
			p.Ref, p.Author, p.Subject = ref, author, subject
		}
	})
}

// Describe returns the subject and the author of a commit, or "" if this server has no checkout of it.
func (m *Manager) Describe(ctx context.Context, project, commit string) (subject, author string) {
	s := m.state(project)
	if s.Git == "" || !commitForm.MatchString(commit) {
		return "", ""
	}
	for _, dir := range []string{"", launchDir} {
		out, err := m.git(ctx, s, "-C", filepath.Join(m.directory(s), dir, commit), "log", "-1", "--no-show-signature", "--format=%<(100,trunc)%an%n%<(200,trunc)%s")
		if err == nil {
			author, subject, _ = strings.Cut(strings.ToValidUTF8(out, "?"), "\n")
			break
		}
	}
	return record.Cell(strings.TrimSpace(subject)), record.Cell(strings.TrimSpace(author))
}
