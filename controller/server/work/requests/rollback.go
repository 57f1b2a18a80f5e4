package requests

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/runspec"
)

// Rollbacks is the part of the service that rolls jobs back.
type Rollbacks struct{ *Service }

// Rollbacks returns that part.
func (rs *Service) Rollbacks() Rollbacks { return Rollbacks{rs} }

// A rollback is a request with Options.Rollback. It has the content and the variables of an earlier
// release and, by Options.LaterInventory, the hosts and the rules of the commit at which it was
// requested.

// RollbackOptions are the choices of a user who requests a rollback.
type RollbackOptions struct {
	Force   bool // as in model.Options
	RunOnce bool // as in model.Rollback

	SkipUnreachable bool // as in model.Rollback
	NoDrain         bool // as in model.Rollback
	// Shown is the token of the Preview that the user has confirmed, or "" for any.
	Shown string
}

// AddTo sets the choices that a rollback stores.
func (o RollbackOptions) AddTo(r *model.Rollback) {
	r.RunOnce, r.SkipUnreachable, r.NoDrain = o.RunOnce, o.SkipUnreachable, o.NoDrain
}

// Preview returns the preview of a spec from RollbackSpec.
func (rb Rollbacks) Preview(ctx context.Context, s model.RunSpec) (*Preview, error) {
	q, err := rb.Derived().Draft(ctx, s)
	if err != nil {
		return nil, err
	}
	return Unpredicted(q.RunSpec), nil
}

// RollBack requests a rollback for the user of ctx. to is as in revision.History.Target. A double
// click returns the first request.
func (rb Rollbacks) RollBack(ctx context.Context, project, job, to string, o RollbackOptions, reason string) (*model.Request, error) {
	s, err := rb.RollbackSpec(ctx, project, job, to)
	if err != nil {
		return nil, err
	}
	if s.Reason, err = runspec.CleanReason(reason); err != nil {
		return nil, err
	}
	s.Options.Force = o.Force
	o.AddTo(s.Options.Rollback)

	q, err := rb.NewRequest(s, auth.From(ctx))
	if err != nil {
		return nil, err
	}
	if revision.ID(q.RunSpec) != s.Options.Rollback.Revision {
		return nil, model.Conflict("The variables of that release cannot be reproduced. Revert the commits and run the job.")
	}
	if err := rb.Previews().Bind(ctx, q, model.Binding{Shown: o.Shown}); err != nil {
		return nil, err
	}

	stored := q
	err = rb.DB.Update(ctx, func(tx *store.Tx) error {
		open, err := tx.OpenRequestsOfJob(ctx, project, job)
		i := slices.IndexFunc(open, func(other *model.Request) bool { return other.Options.RollsBack() })
		switch {
		case err != nil:
			return err
		case i < 0:
			return tx.AddRequest(ctx, q)
		case open[i].WithoutPlan().Digest() == q.Digest() && q.Requested.Sub(open[i].Requested).Abs() < core.DoubleClickWithin:
			stored = open[i]
			return nil
		}
		return model.Conflict(fmt.Sprintf("Request %d already rolls the job back. Wait for it, or cancel it first.", open[i].ID))
	})
	if err != nil {
		return nil, err
	}
	if stored == q {
		rb.Announce(ctx, q)
	}
	return stored, nil
}

// RollbackSpec returns the spec of a rollback for NewRequest, or says why the user of ctx cannot
// request it.
func (rb Rollbacks) RollbackSpec(ctx context.Context, project, job, to string) (s model.RunSpec, _ error) {
	user := auth.From(ctx)
	if user == nil {
		return s, model.Errorf("This requires a user.")
	}
	if err := rb.RequireOnJob(ctx, model.RightRun, project, job); err != nil {
		return s, err
	}
	p, j, err := rb.CurrentJob(&model.Request{RunSpec: model.RunSpec{Project: project, Job: job}})
	if err != nil {
		return s, err
	}
	if err := rb.refuseRollbackOf(ctx, p, j); err != nil {
		return s, err
	}

	history, err := rb.History.Revisions(ctx, project, job)
	if err != nil {
		return s, err
	}
	if to == "" {
		if err := refuseDefaultRollback(ctx, rb.DB.Reader, project, job); err != nil {
			return s, err
		}
	}
	target, err := history.Target(to)
	if err != nil {
		return s, err
	}
	was, err := rb.reproducibleRelease(ctx, p, job, target)
	if err != nil {
		return s, err
	}

	s = RepetitionOf(was, "", model.ByUser, "")
	s.Requester.Name = user.Name
	s.Options.Remediation = nil
	s.Options.LaterInventory = &model.LaterInventory{Commit: p.Commit}
	if s.Options.LaterInventory.Variables, err = rb.variablesOfNewHosts(ctx, p, j, was); err != nil {
		return s, err
	}
	combined, err := restoredProject(ctx, rb.Projects, &model.Request{RunSpec: s}, p)
	if err != nil {
		return s, err
	}
	if !rb.Projects.Provides(combined, was.Content) {
		return s, model.Conflict("The roles and collections of that release are no longer installed. Revert the commits and run the job.")
	}

	r := &model.Rollback{Release: target.Request, Revision: target.Revision.ID, Commit: was.Content.Commit}
	for _, replaced := range history.ReplacedBy(target) {
		entry := model.ReplacedRevision{ID: replaced.ID, Content: replaced.Content, Gone: history.IsGone(replaced)}
		if isRejected(replaced) {
			entry.RejectedAt = replaced.Requested.UTC()
			entry.RejectedBy = replaced.RejectedBy()
		}
		r.Replaces = append(r.Replaces, entry)
	}
	if err := rb.replaceLostRelease(ctx, r, was, history); err != nil {
		return s, err
	}
	s.Options.Rollback = r
	if r.Holds, err = rb.holdsOfOtherRevisions(ctx, project, job, r.Revision); err != nil {
		return s, err
	}
	if err := rb.verifyCombination(ctx, s, was, p, j); err != nil {
		return s, err
	}
	return s, rb.examineReplacedRuns(ctx, r, was, history)
}

// refuseRollbackOf says why a job cannot be rolled back now, to whichever revision.
func (rb Rollbacks) refuseRollbackOf(ctx context.Context, p *projects.Project, j *jobs.Job) error {
	switch {
	case p.Commit == "":
		return model.Conflict("A rollback requires a project in git: the server does not have the earlier files of a directory. Restore them and run the job.")
	case len(j.Steps) > 0:
		return model.Conflict("A job with steps has no revisions. Roll back the job of a step.")
	case j.Check:
		return model.Conflict("The job is restricted to check mode.")
	}

	open, err := rb.DB.OpenRequestsOfJob(ctx, p.Name, j.Name)
	for _, q := range open {
		if q.Delegated && !q.Options.Check {
			return model.Conflict(fmt.Sprintf("Pipeline %d of the job has not ended, and the rollback would wait for it. Run volant pipeline cancel %[1]d, or cancel it on its page, and then roll back.", q.ID))
		}
	}
	return err
}

// reproducibleRelease returns the request of a release whose commit this server has checked out.
func (rb Rollbacks) reproducibleRelease(ctx context.Context, p *projects.Project, job string, release revision.Release) (*model.Request, error) {
	was, err := rb.DB.Request(ctx, release.Request)
	if err != nil {
		return nil, err
	}

	why := ""
	switch {
	case !IsOfJob(was, p.Name, job) || !HasCompleteSpec(was):
		why = "The server does not have the request of that release"
	case len(was.Options.SecretAnswers) > 0:
		why = "That release had secret answers, which are not stored"
	case was.Content.Commit == "" || was.Content.Path != p.Directory:
		why = "The project's directory has changed since that release"
	case rb.Projects.Restore(ctx, p, was.Content.Commit) != nil:
		why = fmt.Sprintf("The commit %.12s is not in the history of the project, and this server has no checkout of it", was.Content.Commit)
	default:
		return was, nil
	}
	return nil, model.Conflict(why + ". Revert the commits and run the job.")
}

// holdsOfOtherRevisions returns the holds of a job that an undo or a failed gate of another
// revision has caused. The undo of any rollback counts, since it has brought another revision back.
func (rb Rollbacks) holdsOfOtherRevisions(ctx context.Context, project, job, target string) (ids []int64, _ error) {
	holds, err := rb.DB.Holds(ctx, project, job)
	if err != nil {
		return nil, err
	}
	for _, h := range holds {
		if h.User == "" || h.ByRollback() { // "" is after a lockout
			continue
		}
		q, err := rb.DB.Request(ctx, h.Request) // an undo has the variables of its run
		if err != nil {
			return nil, err
		}
		if !IsOfJob(q, project, job) {
			continue
		}
		if q.Options.Undo != nil {
			undone, err := rb.DB.RequestOfRun(ctx, q.Options.Undo.Run)
			if err != nil {
				return nil, err
			}
			if undone != nil {
				q = undone
			}
		}
		if revision.ID(q.RunSpec) != target || q.Options.Rollback != nil {
			ids = append(ids, h.ID)
		}
	}
	return ids, nil
}

// beginRollback is the part of the transition that starts a rollback, or closes it for lack of
// changes.
func beginRollback(ctx context.Context, tx *store.Tx, q *model.Request) error {
	ctx = auth.With(ctx, &model.User{Name: q.Requester.Name})
	holds, err := tx.Holds(ctx, q.Project, q.Job)
	if err != nil {
		return err
	}
	for _, h := range holds {
		if !q.Options.IgnoresHold(h) {
			continue
		}
		if _, err := tx.ReleaseHosts(ctx, h, h.Hosts); err != nil {
			return err
		}
		if err := auth.Audit(ctx, tx, "hold released", q.FullName(), fmt.Sprintf("rollback %d: on %s", q.ID, model.HostList(h.Hosts))); err != nil {
			return err
		}
	}
	if err := holdUnselected(ctx, tx, q); err != nil {
		return err
	}
	if err := runindex.MarkRejected(ctx, tx, q.Project, q.Job, q.Started); err != nil {
		return err
	}
	return auth.Audit(ctx, tx, "rollback started", q.FullName(), fmt.Sprintf("request %d: %s", q.ID, q.Options.Rollback.Direction()))
}

// holdUnselected holds the job on the hosts that a rollback leaves on a rejected revision. The hold
// has no digest, since no commit removes that revision from them.
func holdUnselected(ctx context.Context, tx *store.Tx, q *model.Request) error {
	hosts := q.Options.Rollback.Unselected
	if len(hosts) == 0 {
		return nil
	}

	h := &model.Hold{Project: q.Project, Job: q.Job, Hosts: hosts, Request: q.ID, User: model.HeldByRollback, Since: q.Started, Provisional: true}
	if err := tx.AddHold(ctx, h, nil); err != nil {
		return err
	}
	return auth.Audit(ctx, tx, "job held", q.FullName(), fmt.Sprintf("not selected by rollback %d: on %s", q.ID, model.HostList(hosts)))
}

// ConfirmRollback returns a refusal if the revisions of a job have changed since its rollback was
// requested.
func (rb Rollbacks) ConfirmRollback(ctx context.Context, q *model.Request) error {
	history, err := rb.History.Revisions(model.Unrestricted(ctx), q.Project, q.Job)
	if err != nil {
		return err
	}
	r := q.Options.Rollback
	target, err := history.Target(r.Revision)
	if err != nil {
		return err
	}
	for _, now := range history.ReplacedBy(target) {
		if !slices.ContainsFunc(r.Replaces, func(replaced model.ReplacedRevision) bool { return replaced.ID == now.ID }) {
			return model.Errorf("Request %d has applied another revision since this rollback was requested. Request it again.", now.Request)
		}
	}
	return nil
}
