package projects

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/lazyregexp"
	"volant/internal/shorten"
)

// results has the outcome of each step that a sync has reached. An empty message means success.
type results map[model.FailureKind]model.Failure

// maxMessage bounds the message of a failure.
const maxMessage = 4000

// userinfo matches the user and password of a URL, such as that of a proxy.
var userinfo = lazyregexp.New(`(://)[^/\s]*@`)

func (r results) set(kind model.FailureKind, commit string, err error) {
	f := model.Failure{Kind: kind, Commit: commit}
	if err != nil {
		f.Message = printable(err.Error())
	}
	r[kind] = f
}

// printable removes credentials and control characters from the output of a program, and bounds it.
func printable(text string) string {
	text = userinfo.ReplaceAllString(text, "$1")
	text = shorten.Text(text, maxMessage, "...")
	lines := strings.Split(strings.ToValidUTF8(text, ""), "\n")
	for i, line := range lines {
		lines[i] = record.Cell(strings.TrimSpace(line))
	}
	return strings.Join(lines, "\n")
}

// setErrors notes in the current content of a git project why the newest commit is not used.
func (s *state) setErrors(r results) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := *s.current
	p.awaitsFetch = false
	p.Errors, p.Outdated = nil, false
	for _, kind := range model.FailureKinds {
		if text := r[kind].Message; text != "" {
			p.Errors = append(p.Errors, strings.Split(text, "\n")...)
			p.Outdated = p.Outdated || r[kind].Commit != p.Commit
		}
	}
	if !slices.Equal(p.Errors, s.current.Errors) || p.Outdated != s.current.Outdated {
		s.current = &p
	}
}

// Failures returns the current failures of this server's projects and their jobs.
func (m *Manager) Failures(ctx context.Context) ([]model.Failure, error) {
	for _, s := range m.allStates() {
		s.checkDirectory(ctx)
	}
	stored, storedErr := m.DB.Failures(ctx)
	unconfirmed, err := m.Unconfirmed(ctx)
	err = cmp.Or(storedErr, err)
	return slices.DeleteFunc(append(stored, unconfirmed...), func(f model.Failure) bool {
		return !model.PermissionsFrom(ctx).May(model.RightView, f.Project, f.Job) || m.state(f.Project).source == "" || f.Job != "" && !m.HasJob(f.Project+"/"+f.Job)
	}), err
}

// projectFailures returns the failures of a project without those of single jobs.
func projectFailures(ctx context.Context, db store.Reader, s *state) ([]model.Failure, error) {
	all, err := db.Failures(ctx)
	return slices.DeleteFunc(all, func(f model.Failure) bool { return f.Project != s.name || f.Job != "" }), err
}

// checkDirectory records the errors of a directory project if it has changed.
func (s *state) checkDirectory(ctx context.Context) {
	if s.Git != "" {
		return
	}
	s.recording.Lock()
	defer s.recording.Unlock()
	p := s.get()
	if p == s.recorded {
		return
	}
	r, err := results{}, s.userErr
	if err == nil && len(p.Errors) > 0 {
		err = errors.New(strings.Join(p.Errors, "\n"))
	}
	for _, kind := range []model.FailureKind{model.FailureFetch, model.FailureCommit, model.FailureLFS} { // it may have been in git before
		r.set(kind, "", nil)
	}
	r.set(model.FailureConfiguration, "", err)
	if _, err := s.recordLocked(ctx, p, "", r); err == nil { // otherwise the next check tries again
		s.recorded = p
		s.Changed()
	}
}

// record stores the results of a sync that ended at commit, and returns the project's failures on all servers.
func (s *state) record(ctx context.Context, commit string, r results) ([]model.Failure, error) {
	s.recording.Lock()
	defer s.recording.Unlock()
	p := s.get()
	failures, err := s.recordLocked(ctx, p, commit, r)
	if err == nil && s.Git != "" {
		s.recorded = p
	}
	return failures, err
}

func (s *state) recordLocked(ctx context.Context, p *Project, commit string, r results) (after []model.Failure, err error) {
	s.logResults(r)
	var before []model.Failure
	err = s.DB.Update(ctx, func(tx *store.Tx) error {
		if stored, err := tx.ProjectCommit(ctx, s.source); err != nil || s.Git != "" && stored != commit {
			return cmp.Or(err, errMoved)
		}
		if before, err = projectFailures(ctx, tx.Reader, s); err != nil {
			return err
		}
		for _, f := range r {
			f.Project, f.Since = s.name, s.Now()
			if err := tx.SetFailure(ctx, s.Server, f); err != nil {
				return err
			}
		}
		if p != s.recorded && p.text != nil {
			if err := tx.SetProjectFile(ctx, s.source, p.text); err != nil {
				return err
			}
		}
		after, err = projectFailures(ctx, tx.Reader, s)
		return err
	})
	if err == nil && !slices.Equal(before, after) {
		s.Changed()
		s.DB.NotifyOthers(topic)
	}
	return after, err
}

// logResults logs each failure once for each commit, and its end.
func (s *state) logResults(r results) {
	for kind, f := range r {
		commit, failing := s.logged[kind]
		switch {
		case f.Message != "" && (!failing || commit != f.Commit):
			s.Log.Error("A project has a failure", "project", s.name, "kind", kind, "commit", f.Commit, "error", f.Message)
			s.logged[kind] = f.Commit
		case f.Message == "" && failing:
			s.Log.Info("A project has recovered from a failure", "project", s.name, "kind", kind)
			delete(s.logged, kind)
		}
	}
}
