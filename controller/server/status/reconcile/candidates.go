package reconcile

import (
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/work/requests"
)

// A canceled rollout or a limited run leaves hosts ahead of the release, and no run takes them
// back. Such a host is converged only if its revision is equivalent to the release, and in sync
// only while the project still has what its last run or check had.

// candidateKey has all that a candidateState depends on.
type candidateKey struct {
	applied          revision.Applied
	lastRun          string
	release, present string // a revision and a commit
}

// candidateState is how a host that is ahead of the release compares with that and the project.
type candidateState struct {
	unreleased bool             // it differs from the release
	outdated   model.ReasonKind // "" unless the project has changed since its last run
}

// readCandidates sets evidence.candidates. It leaves out the hosts of open requests, which may yet
// release their revision.
func (e *evidence) readCandidates(ctx context.Context, rb requests.Rollbacks) error {
	var ahead []string
	for host := range e.results {
		if e.history.IsAhead(host) && !e.history.Hosts[host].Open {
			ahead = append(ahead, host)
		}
	}
	if len(ahead) == 0 {
		e.memory.candidates = nil
		return nil
	}

	open, err := rb.DB.OpenRequestsOfJob(ctx, e.project, e.job.Name)
	if err != nil {
		return err
	}
	key := candidateKey{present: rb.Projects.Commit(e.project)}
	if e.history.Released != nil {
		key.release = e.history.Released.ID
	}

	states := map[candidateKey]candidateState{}
	e.candidates = map[string]candidateState{}
	for _, host := range ahead {
		key.applied = e.history.Hosts[host]
		key.lastRun = e.results[host].Run
		if slices.ContainsFunc(open, func(q *model.Request) bool { return q.ID == key.applied.Request }) {
			continue
		}

		state, err := recall(states, e.memory.candidates, key, func() (candidateState, error) { return e.compareCandidate(ctx, rb, key) })
		if err != nil {
			return err
		}
		e.candidates[host] = state
	}
	e.memory.candidates = states
	return nil
}

// compareCandidate returns the candidateState of the hosts with a key.
func (e *evidence) compareCandidate(ctx context.Context, rb requests.Rollbacks, key candidateKey) (state candidateState, err error) {
	content := e.history.ByID(key.applied.Revision).Content
	if state.unreleased, err = e.differsFromRelease(ctx, rb, rb.Equivalent, key.applied, content); err != nil {
		return state, err
	}
	state.outdated, err = e.outdatedKind(ctx, rb, key)
	return state, err
}

// equivalence is requests.Rollbacks.Equivalent or SamePlays.
type equivalence func(ctx context.Context, project, job, run string, a, b model.Content) (bool, error)

// differsFromRelease reports whether the release of a converging job has other variables or files
// than a run had with some content.
func (e *evidence) differsFromRelease(ctx context.Context, rb requests.Rollbacks, equivalent equivalence, applied revision.Applied, content model.Content) (bool, error) {
	released := e.history.Released
	if released == nil || !e.job.Converge.On {
		return false, nil
	}
	release, err := rb.DB.Request(ctx, released.Request)
	if release == nil {
		return true, err
	}

	spec := release.RunSpec
	spec.Content = content
	if hasSameVariables := applied.Of(revision.ID(spec)); !hasSameVariables {
		return true, nil
	}
	same, err := equivalent(ctx, e.project, e.job.Name, applied.Run, spec.Content, released.Content)
	return !same, err
}

// outdatedKind returns the event of a host if the job has changed in git since its last run or
// check, or "".
func (e *evidence) outdatedKind(ctx context.Context, rb requests.Rollbacks, key candidateKey) (model.ReasonKind, error) {
	if key.present == "" {
		return "", nil
	}
	present, _, err := rb.Projects.Content(rb.Projects.Get(e.project))
	if err != nil {
		return "", err
	}
	verified, err := e.verifiedContent(ctx, rb, key.applied.Revision, key.lastRun)
	if err != nil {
		return "", err
	}

	isCurrent, err := rb.Equivalent(ctx, e.project, e.job.Name, key.lastRun, verified, present)
	if isCurrent || err != nil {
		return "", err
	}

	if released := e.history.Released; released != nil {
		isReverted, err := rb.Equivalent(ctx, e.project, e.job.Name, key.lastRun, released.Content, present)
		if isReverted || err != nil {
			return model.ReasonUnreleased, err
		}
	}
	// Limited runs may be the usual ones of other jobs, and a commit alone changes no status there.
	if !e.job.Converge.On {
		return "", nil
	}
	return model.ReasonOutdated, nil
}

// verifiedContent returns the content for which a host is in sync: that of its last run if that was
// a check, and otherwise that of its revision.
func (e *evidence) verifiedContent(ctx context.Context, rb requests.Rollbacks, applied, lastRun string) (model.Content, error) {
	last, err := rb.DB.RequestOfRun(ctx, lastRun)
	if last != nil && last.Options.Check {
		return last.Content, err
	}
	return e.history.ByID(applied).Content, err
}

// unreleasedHosts returns converge.Facts.Unreleased.
func (e *evidence) unreleasedHosts() map[string]bool {
	hosts := map[string]bool{}
	for host, state := range e.candidates {
		hosts[host] = state.unreleased
	}
	return hosts
}
