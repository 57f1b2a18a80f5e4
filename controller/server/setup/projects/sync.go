package projects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/lfs"
	"volant/internal/wait"
)

const (
	// topic tells other servers that the commit or the failures of a project have changed.
	topic = "commits"
	// How often a project's inputs are compared with those of its last sync.
	checkDirectoryEvery = 2 * time.Second
	checkGitEvery       = 30 * time.Second // a server that dies sends no message
	// A sync that failed is retried after firstRetry, and then after twice as long, up to lastRetry.
	firstRetry = 2 * time.Second
	lastRetry  = 5 * time.Minute
	// The defaults of poll. A project with a webhook needs it only for calls that get lost.
	defaultPoll = time.Minute
	webhookPoll = 5 * time.Minute
	never       = 100 * 365 * 24 * time.Hour
)

// errMoved means that another server has changed the project's commit during a sync.
var errMoved = errors.New("another server has changed the commit")

// unreachableError means that a sync could not learn the head of the project's ref.
type unreachableError string

func (e unreachableError) Error() string { return string(e) }

// checkoutError means that a sync could not check out a commit.
type checkoutError string

func (e checkoutError) Error() string { return string(e) }

// follow syncs a project whenever that is due, until ctx ends.
func (s *state) follow(ctx context.Context) {
	ctx, cancel := s.whileCurrent(ctx)
	defer cancel()
	defer s.stopRefreshes()
	others, stop := s.DB.Listen(topic)
	defer stop()
	checkEvery := checkDirectoryEvery
	if s.Git != "" {
		checkEvery = checkGitEvery
	}
	for ctx.Err() == nil {
		s.checkDirectory(ctx)
		_, _ = s.behindBranches(ctx) // it schedules a sync, and is asked again after an error
		s.prepareRefs(ctx)
		s.buildWanted(ctx)
		inputs, err := s.inputs(ctx)
		s.mu.Lock()
		left, changed := time.Until(s.due), err == nil && inputs != s.seen
		s.mu.Unlock()
		if left <= 0 || changed {
			_ = s.sync(ctx) // it records and logs its failures
			continue
		}
		select {
		case <-s.wake:
		case <-others:
		case <-time.After(min(left, checkEvery)):
		case <-ctx.Done():
		}
	}
}

// inputs describes what calls for a sync when it changes: the requirements of a directory project,
// and what other servers have recorded about a git project.
func (s *state) inputs(ctx context.Context) (string, error) {
	if s.Git == "" {
		dir, err := s.requirementsDir(s.get())
		return fmt.Sprint(dir, err), nil
	}
	commit, err := s.DB.ProjectCommit(ctx, s.source)
	failures, ferr := projectFailures(ctx, s.DB.Reader, s)
	return gitInputs(commit, failures), errors.Join(err, ferr)
}

func gitInputs(commit string, failures []model.Failure) string {
	for _, f := range failures {
		commit += " " + string(f.Kind) + f.Commit
	}
	return commit
}

// syncAfter schedules a sync, unless one is due earlier.
func (s *state) syncAfter(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := time.Now().Add(d); at.Before(s.due) {
		s.due = at
	}
	wait.Signal(s.wake)
}

// Sync fetches a git project and switches to its newest commit, unless that is unusable. It
// returns an error if the fetch or the checkout fails. Failures reports everything else.
func (m *Manager) Sync(ctx context.Context, name string) error {
	s, may := m.state(name), model.PermissionsFrom(ctx)
	if s.Git == "" || !may.SeesProject(name) {
		return model.NotFoundError("There is no git project " + name + ".")
	}
	if !may.May(model.RightRun, name, "") {
		return model.ForbiddenError("This requires the right run on the project " + name + ".")
	}
	ctx, cancel := s.whileCurrent(model.WithPermissions(ctx, nil))
	defer cancel()
	return s.sync(ctx)
}

// Behind reports whether this server has a different commit than the one that all servers run.
// It starts no run of the project until it has fetched that.
func (m *Manager) Behind(ctx context.Context, project string) (bool, error) {
	s := m.state(project)
	if behind, err := s.behindBranches(ctx); behind || err != nil || s.Git == "" {
		return behind, err
	}
	commit, err := m.DB.ProjectCommit(ctx, s.source)
	return commit != "" && commit != m.Commit(project), err
}

// SyncForRun fetches a git project for a run that must not use a commit which has been reverted.
// It reports whether the project now has another commit, or is about to get one. If the repository
// cannot be fetched or its head is unusable, the error is for the user.
func (m *Manager) SyncForRun(ctx context.Context, name string) (moved bool, _ error) {
	s := m.state(name)
	if s.Git == "" {
		return false, nil
	}
	ctx, cancel := s.whileCurrent(model.Unrestricted(ctx))
	defer cancel()
	before := s.get().Commit
	err := s.sync(ctx)
	if unreachable, ok := errors.AsType[unreachableError](err); ok {
		return false, model.Errorf("The run was not started because the repository cannot be fetched, so the commit %.12s may have been reverted: %s", before, unreachable)
	}
	if err != nil && !errors.As(err, new(checkoutError)) {
		return false, err
	}
	behind, err := m.Behind(ctx, name)
	if moved = behind || s.get().Commit != before; moved || err != nil {
		return moved, err
	}

	s.mu.Lock()
	head := s.unusable
	s.mu.Unlock()
	if head != "" && head != before {
		return false, model.Errorf("The run was not started because the newest commit %.12s cannot be used, and may revert the commit %.12s. "+
			"The page Jobs shows the cause.", head, before)
	}
	return false, nil
}

// pollInterval returns the time from one sync to the next, unless something calls for it earlier.
func (s *state) pollInterval() time.Duration {
	switch {
	case s.Git == "":
		return never
	case s.Poll != 0:
		return time.Duration(s.Poll)
	case s.Webhook != "":
		return webhookPoll
	}
	return defaultPoll
}

// sync brings a project up to date, records the results and schedules the next sync.
func (s *state) sync(ctx context.Context) error {
	s.locks.syncing.Lock()
	defer s.locks.syncing.Unlock()
	return s.syncLocked(ctx)
}

// syncLocked is sync for a caller that holds s.locks.syncing.
func (s *state) syncLocked(ctx context.Context) error {
	s.mu.Lock()
	s.due = time.Now().Add(s.pollInterval())
	s.mu.Unlock()

	r := results{}
	seen, err := s.inputs(ctx)
	var commit string
	switch {
	case err != nil:
	case s.Git == "" && s.userErr == nil:
		r.set(model.FailureRequirements, "", s.install(ctx, s.get()))
	case s.Git != "":
		commit, err = s.syncGit(ctx, r)
	}
	var failures []model.Failure
	if err = cmp.Or(ctx.Err(), err); err == nil {
		failures, err = s.record(ctx, commit, r)
	}
	if err == nil && s.Git != "" {
		seen = gitInputs(commit, failures)
	}
	if err != nil && ctx.Err() == nil && !errors.Is(err, errMoved) && !errors.Is(err, store.ErrUnavailable) { // an outage is logged once, elsewhere
		s.Log.Error("Syncing a project failed", "project", s.name, "error", err)
	}

	// The failure of another server is retried here too, in case that server is gone.
	retry := err != nil || slices.ContainsFunc(failures, func(f model.Failure) bool {
		return f.Kind == model.FailureFetch || f.Kind == model.FailureRequirements || f.Kind == model.FailureLFS
	})
	s.mu.Lock()
	delay := min(lastRetry, firstRetry<<min(s.retries, 10))
	s.seen, s.retries = seen, s.retries+1
	if !retry {
		s.retries, delay = 0, never
	}
	s.mu.Unlock()
	s.syncAfter(delay)
	if errors.Is(err, errMoved) {
		return nil
	}
	if f := r[model.FailureFetch]; err == nil && f.Message != "" && f.Commit == "" {
		return unreachableError(f.Message)
	}
	if text := cmp.Or(r[model.FailureFetch].Message, r[model.FailureLFS].Message); err == nil && text != "" {
		return checkoutError(text)
	}
	return cmp.Or(err, s.userErr)
}

// syncGit switches to the head of the branch if that is usable, and otherwise to the last good
// commit. It returns the commit that the database has afterward.
func (s *state) syncGit(ctx context.Context, r results) (string, error) {
	stored, err := s.DB.ProjectCommit(ctx, s.source)
	r.set(model.FailureConfiguration, "", s.userErr)
	if err != nil || s.userErr != nil {
		return stored, err
	}
	local := s.linkedCommit()
	good := cmp.Or(stored, local)
	if !s.DB.Shared() { // an earlier release on SQLite moves only the link
		good = cmp.Or(local, stored)
	}
	s.describe(ctx)
	head, branch, err := s.fetch(ctx)
	if err != nil {
		head = ""
	}
	r.set(model.FailureFetch, "", err)
	s.setPreparing(head)
	defer s.setPreparing("")

	var restoreErr error
	if good != local && good != head { // a restored server, or one that is behind the others
		var p *Project
		if p, restoreErr = s.checkout(ctx, good); restoreErr == nil && len(p.Errors) == 0 {
			restoreErr = s.activate(p)
		}
	}
	next, unusable := s.candidate(ctx, head, good, r), head
	if next != nil {
		good, unusable = head, ""
	} else if restoreErr != nil && err == nil {
		r.set(model.FailureFetch, good, fmt.Errorf("the last good commit cannot be checked out: %w", restoreErr))
	}
	s.mu.Lock()
	s.unusable = unusable
	s.mu.Unlock()

	// Of several servers that try to move the commit, one succeeds.
	var found string
	move := func(tx *store.Tx) (err error) {
		if found, err = tx.ProjectCommit(ctx, s.source); err != nil || found != stored {
			return cmp.Or(err, errMoved)
		}
		return errors.Join(tx.SetProjectCommit(ctx, s.source, good), tx.ClearFailure(ctx, s.name, model.FailureCommit))
	}
	if good != stored {
		previous := s.get()
		if next != nil && head != local && stored+local != "" { // the first commit that the servers see is no push
			s.setCurrent(next)
			err = s.Pushed(ctx, s.name, branch, move)
		} else {
			err = s.DB.Update(ctx, move)
		}
		// If another server stored the same commit, this one must not go back: it may have decided to start that server's request.
		if err != nil && (!errors.Is(err, errMoved) || found != good) {
			s.setCurrent(previous)
			return "", err
		}
		s.DB.NotifyOthers(topic)
	}
	if next != nil { // the link follows the database, so a crash in between loses no push
		r.set(model.FailureFetch, head, s.activate(next))
	}

	s.describe(ctx)
	if p := s.get(); p.Path != "" {
		if err := s.install(ctx, p); err != nil || head != "" && r[model.FailureRequirements].Message == "" {
			r.set(model.FailureRequirements, p.Commit, err)
		}
	}
	s.setErrors(r)
	return good, nil
}

// candidate returns the head of the branch, or nil if it is not usable. It installs the
// requirements first only if there is another commit to run meanwhile.
func (s *state) candidate(ctx context.Context, head, good string, r results) *Project {
	if head == "" {
		return nil
	}
	p, err := s.checkout(ctx, head)
	if errors.As(err, new(*lfs.Error)) {
		r.set(model.FailureLFS, head, err)
		return nil
	}
	r.set(model.FailureLFS, head, nil)
	r.set(model.FailureFetch, head, err)
	if err != nil {
		return nil
	}
	r.set(model.FailureRequirements, head, nil)
	if len(p.Errors) > 0 {
		r.set(model.FailureCommit, head, errors.New(strings.Join(p.Errors, "\n")))
		return nil
	}
	r.set(model.FailureCommit, head, nil)
	if head != good && s.get().Path != "" {
		err = s.install(ctx, p)
		if s.installed(p) { // a branch that cannot be followed does not hold up the project
			err = nil
		}
	}
	r.set(model.FailureRequirements, head, err)
	if err != nil {
		return nil
	}
	return p
}
