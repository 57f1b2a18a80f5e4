package requests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/revision"
)

// Warnings returns what the requester of an open request or of an ended rollback must know.
func (rb Rollbacks) Warnings(ctx context.Context, q *model.Request) (warnings []string, err error) {
	warnings, err = rb.warningsOfKind(ctx, q)
	drift, driftErr := rb.DriftWarning(ctx, q)
	if drift != "" {
		warnings = append(warnings, drift)
	}
	return warnings, errors.Join(err, driftErr)
}

// warningsOfKind returns the warnings that differ between a run, a rollback and an undo.
func (rb Rollbacks) warningsOfKind(ctx context.Context, q *model.Request) (warnings []string, err error) {
	var text string
	switch {
	case !q.State.Open():
		text, err = rb.UnreachedNote(ctx, q)
	case q.Options.RollsBack():
		return rb.RollbackWarnings(ctx, q.RunSpec)
	case q.Options.Undo != nil:
		return rb.UndoWarnings(ctx, q.Options)
	default:
		warnings = append(rb.outdatedProjectWarnings(ctx, q), rb.sharedSecretWarnings(ctx, q.RunSpec)...)
		absent, absentErr := rb.absentHostWarnings(ctx, q.RunSpec)
		if absentErr != nil {
			return warnings, absentErr
		}
		warnings = append(warnings, absent...)
		text, err = rb.rejectionWarning(ctx, q)
	}
	if text == "" {
		return warnings, err
	}
	return append(warnings, text), err
}

// outdatedProjectWarnings says that a request has the last valid commit because the newest cannot
// be used. It omits the errors, which may concern jobs that the requester cannot see.
func (rb Rollbacks) outdatedProjectWarnings(ctx context.Context, q *model.Request) []string {
	p := rb.Projects.Get(q.Project)
	if p == nil || !p.Outdated || p.Commit == "" || p.Commit != q.Content.Commit {
		return nil
	}
	return []string{fmt.Sprintf("The project %s could not be updated, so this run uses its last valid commit, %s. %s",
		p.Name, model.ShortCommit(p.Commit), projectErrorAdvice(ctx, p))}
}

// projectErrorAdvice says how the user of ctx can learn the error of a project. volant status does
// not show it to a user who has rights only on single jobs.
func projectErrorAdvice(ctx context.Context, p *projects.Project) string {
	if len(p.Errors) == 0 {
		return "Its sync is taking too long."
	}
	if model.PermissionsFrom(ctx).May(model.RightView, p.Name, "") {
		return "For the error, see volant status."
	}
	return "For the error, ask someone who may view the whole project."
}

// sharedSecretWarnings names the secrets whose new values a run applies although its job waits with
// them. It omits the other jobs, which the requester may be unable to see.
func (rb Rollbacks) sharedSecretWarnings(ctx context.Context, s model.RunSpec) (warnings []string) {
	changesHosts := !s.Options.Check && s.Options.Command == nil
	if !changesHosts || !s.Converges() || s.UsesKeptSecrets() {
		return nil
	}

	for _, name := range rb.unfollowedSecrets(ctx, s) {
		warnings = append(warnings, "This run applies the new value of the secret "+name+", which the jobs that share it have not followed yet. "+
			"They may not work together until you run those too. See volant jobs convergence.")
	}
	return warnings
}

// unfollowedSecrets returns the sorted secrets of which the job of a run keeps an earlier value.
func (rb Rollbacks) unfollowedSecrets(ctx context.Context, s model.RunSpec) (names []string) {
	kept, _ := rb.Projects.KeptSecrets(s.Project, s.Job) // the run reports unreadable secrets
	for _, name := range slices.Sorted(maps.Keys(kept)) {
		if present, err := rb.Projects.SecretDigest(ctx, s.Project, name); err == nil && present != kept[name] {
			names = append(names, name)
		}
	}
	return names
}

// RollbackWarnings returns the warnings for the spec of a rollback.
func (rb Rollbacks) RollbackWarnings(ctx context.Context, s model.RunSpec) (warnings []string, _ error) {
	warnings = rb.sharedSecretWarnings(ctx, s)
	restore, restoreErr := rb.DB.RestoreOf(ctx, s.Project, s.Job)
	if restore.AwaitsConfirmation() {
		warnings = append(warnings, restoredRollbackWarning)
	}
	others, err := rb.jobsOnReplacedCommits(ctx, s)
	if len(others) > 0 {
		warnings = append(warnings, "Other jobs have released a commit that this rollback rejects, and keep it: "+model.HostList(others)+
			". If they share the change, as with a port or an address, roll them back too.")
	}
	if later := s.Options.LaterInventory; later != nil && len(later.Variables) > 0 {
		warnings = append(warnings, "These hosts and groups are newer than that release, so their variable files are not rolled back: "+
			model.HostList(later.Variables)+".")
	}
	hasPackages, packagesErr := rb.involvesPackages(ctx, s)
	if hasPackages {
		warnings = append(warnings, "A rollback does not downgrade packages, unless the playbook names their versions and sets allow_downgrade. "+
			"It leaves out upgrades to other versions than that release installed.")
	}
	return warnings, errors.Join(restoreErr, err, packagesErr)
}

// involvesPackages reports whether the plan of a rollback's release, or of one of the requests
// after it, changes packages.
func (rb Rollbacks) involvesPackages(ctx context.Context, s model.RunSpec) (bool, error) {
	release, err := rb.DB.Request(ctx, s.Options.Rollback.Release)
	if release == nil {
		return false, err
	}
	later, err := rb.DB.ChangingRequestsAfter(ctx, release, maxExaminedRuns)
	examined := map[string]bool{}
	for _, q := range slices.Insert(later, 0, release) {
		if q.Options.Plan == nil || examined[q.Options.Plan.Run] {
			continue
		}
		examined[q.Options.Plan.Run] = true
		if report, err := rb.PlanOf(ctx, q); err == nil && len(report.Packages()) > 0 { // it may be gone
			return true, nil
		}
	}
	return false, err
}

// jobsOnReplacedCommits returns the other jobs of the project whose release has a commit that a
// rollback rejects, as far as the user of ctx may view them.
func (rb Rollbacks) jobsOnReplacedCommits(ctx context.Context, s model.RunSpec) (names []string, _ error) {
	commits := s.Options.Rollback.OtherCommits()
	p := rb.Projects.Get(s.Project)
	if p == nil || len(commits) == 0 {
		return nil, nil
	}

	for _, j := range p.Jobs {
		if j.Name == s.Job {
			continue
		}
		history, err := rb.History.RevisionVerdicts(ctx, s.Project, j.Name)
		if err != nil {
			return nil, err
		}
		if r := history.Released; r != nil && !isRejected(r) && slices.Contains(commits, r.Content.Commit) {
			names = append(names, s.Project+"/"+j.Name)
		}
	}
	return names, nil
}

// rejectionWarning returns a warning if a user's request would apply a rejected change, or "".
func (rb Rollbacks) rejectionWarning(ctx context.Context, q *model.Request) (string, error) {
	o := q.Options
	if q.Requester.Kind != model.ByUser || !o.RunsJob() || o.Repeats() || o.Rollback != nil || o.Parent != nil {
		return "", nil
	}
	history, err := rb.History.Revisions(ctx, q.Project, q.Job)
	if !slices.ContainsFunc(history.Revisions, isRejected) {
		return "", err
	}

	p, err := rb.RequestedProject(q, rb.Projects.Get(q.Project))
	if err != nil { // its ref may not be checked out yet
		p = nil
	}
	r, err := rb.RejectedChange(ctx, q.RunSpec, p, history)
	if r == nil {
		return "", err
	}
	return "This run applies a rejected change again: " + r.Cause() + " " + SafeStep(q.FullName(), history), nil
}

// CorrectFirst is the advice for a job with a rejected change if a rollback does not help.
const CorrectFirst = "Correct the project first."

// SafeStep says how to run PROJECT/JOB without the rejected change that its project still has.
func SafeStep(job string, history revision.History) string {
	released := history.Released
	switch {
	case released == nil || released.Content.Commit == "":
		return CorrectFirst
	case !isRejected(released):
		return fmt.Sprintf("Correct the commit first, or run the released revision: volant rollback %s --to %s", job, released.ID)
	case len(history.Targets()) > 0:
		return "Correct the commit first, or go back to an earlier release: volant rollback " + job
	}
	return CorrectFirst
}

// LostCommit returns the commit of a converging job's release if it cannot be checked out, or "".
// released may be nil.
func (rb Rollbacks) LostCommit(ctx context.Context, project, job string, released *revision.Revision) (string, error) {
	p := rb.Projects.Get(project)
	if p == nil || p.Commit == "" || released == nil || isRejected(released) {
		return "", nil
	}
	if j, _ := p.Job(job); j == nil || !j.Converge.On { // no other job needs its release
		return "", nil
	}

	was, err := rb.DB.Request(ctx, released.Request)
	if !IsOfJob(was, project, job) || was.Content.Commit == "" {
		return "", err
	}
	if _, err := restoredProject(ctx, rb.Projects, was, p); err == nil {
		return "", nil
	}
	return was.Content.Commit, nil
}
