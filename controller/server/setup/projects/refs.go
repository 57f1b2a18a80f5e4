package projects

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/setup/settings"
	"volant/internal/atomicfile"
)

// fetch updates the mirror and returns the commit and the short name of the project's ref. If the
// settings name none, that is the repository's default branch.
func (w *workspace) fetch(ctx context.Context) (commit, name string, err error) {
	if err := w.updateMirror(ctx); err != nil {
		return "", "", err
	}
	ref := w.Ref
	if w.Branch != "" {
		ref = settings.Ref(settings.Branches + w.Branch)
	}
	if ref == "" {
		head, err := w.git(ctx, "ls-remote", "--symref", "--", parseRemote(w.Git).url, "HEAD") // ref: refs/heads/main	HEAD
		if err != nil {
			return "", "", err
		}
		head, _, _ = strings.Cut(strings.TrimPrefix(head, "ref: "), "\t")
		if commitForm.MatchString(head) { // HEAD is detached
			return head, head, w.setOrigin("HEAD")
		}
		ref = settings.Ref(cmp.Or(head, settings.Branches+"HEAD"))
	}
	if commit, _, err = w.resolve(ctx, ref); err != nil {
		return "", "", err
	}
	return commit, ref.Short(), w.setOrigin(ref.Short())
}

// updateMirror fetches all refs of the repository, including tags that have moved.
func (w *workspace) updateMirror(ctx context.Context) (err error) {
	w.locks.files.Lock()
	defer w.locks.files.Unlock()
	top, url := w.directory(), parseRemote(w.Git).url
	if err := cmp.Or(ctx.Err(), w.user.Do(func() error { return os.MkdirAll(top, 0o700) })); err != nil {
		return err
	}
	if err := w.setOrigin(w.refName()); err != nil {
		return err
	}
	if w.user.Exists(filepath.Join(top, mirror, "HEAD")) {
		_, err = w.git(ctx, "-C", mirror, "fetch", "--quiet", "--prune", "--force", "--", url, "+refs/*:refs/*")
	} else if err = w.remove(filepath.Join(top, mirror)); err == nil {
		_, err = w.git(ctx, "clone", "--quiet", "--mirror", "--", url, mirror)
	}
	return err
}

// resolve returns the commit and the full name of a ref in the mirror. A name that both a branch
// and a tag have is an error, so that whoever may create one cannot override the other.
func (w *workspace) resolve(ctx context.Context, ref settings.Ref) (commit string, full settings.Ref, err error) {
	var object string
	for _, name := range ref.FullNames() {
		id, err := w.git(ctx, "-C", mirror, "show-ref", "--verify", "--hash", "--", string(name))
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
	if commit, err = w.git(ctx, "-C", mirror, "rev-parse", "--verify", "--quiet", object+"^{commit}"); err != nil {
		return "", "", cmp.Or(ctx.Err(), fmt.Errorf("%q does not point to a commit", ref))
	}
	return commit, full, nil
}

// readOrigin returns the source and the ref that the link to the current checkout belongs to.
// Earlier releases wrote neither.
func (w *workspace) readOrigin() (source, ref string) {
	var text []byte
	_ = w.user.Do(func() (err error) { text, err = os.ReadFile(filepath.Join(w.directory(), origin)); return err })
	source, ref, _ = strings.Cut(string(text), " ")
	return source, ref
}

// setOrigin records the project's source and ref. The current checkout of another source is not
// the last good commit of this one, so its link is removed.
func (w *workspace) setOrigin(ref string) error {
	source, old := w.readOrigin()
	if source == w.source && old == ref {
		return nil
	}
	return w.user.Do(func() error {
		if source != "" && source != w.source {
			if err := os.RemoveAll(filepath.Join(w.directory(), current)); err != nil {
				return err
			}
		}
		return atomicfile.Replace(filepath.Join(w.directory(), origin), []byte(w.source+" "+ref), 0o600)
	})
}

// refName returns the short name of the project's ref, or "" for a default branch that is not known yet.
func (w *workspace) refName() string {
	if source, ref := w.readOrigin(); source == w.source && w.ConfiguredRef() == "" {
		return ref
	}
	return w.ConfiguredRef().Short()
}

// describe completes the current content with its ref, and the subject and author of its commit.
func (s *state) describe(ctx context.Context) {
	old, ref := s.get(), s.refName()
	if old.Commit == "" || old.Author != "" && old.Ref == ref {
		return
	}
	subject, author := s.describeCommit(ctx, old.Commit) // after an error, the next sync tries again
	s.change(func(p *Project) {
		if p.Commit == old.Commit {
			p.Ref, p.Author, p.Subject = ref, author, subject
		}
	})
}

// Describe returns the subject and the author of a commit, or "" if this server has no checkout of it.
func (m *Manager) Describe(ctx context.Context, project, commit string) (subject, author string) {
	return m.state(project).describeCommit(ctx, commit)
}

func (w *workspace) describeCommit(ctx context.Context, commit string) (subject, author string) {
	if w.Git == "" || !commitForm.MatchString(commit) {
		return "", ""
	}
	for _, dir := range []string{"", launchDir} {
		out, err := w.git(ctx, "-C", filepath.Join(w.directory(), dir, commit), "log", "-1", "--no-show-signature", record.CommitFormat)
		if err == nil {
			_, author, subject = record.ParseCommit(out)
			break
		}
	}
	return subject, author
}
