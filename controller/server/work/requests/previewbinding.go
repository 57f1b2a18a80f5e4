package requests

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
)

// Bind returns a *model.PreviewError unless a request would do what its preview showed. If the
// preview had a prediction, it sets Options.Previewed, to which ConfirmStart holds the request.
func (pv Previews) Bind(ctx context.Context, q *model.Request, b model.Binding) error {
	run, err := checkOf(b)
	if err != nil {
		return err
	}
	var why model.Mismatch
	if shown, err := parseToken(b.Shown); err == nil {
		why = shown.differsFrom(effectOf(q.RunSpec))
	}
	if run == "" {
		return mismatchError(why, "")
	}

	check, err := pv.checkRequest(ctx, q.RunSpec, run)
	if err == nil && why == "" {
		_, why, err = pv.predict(ctx, q, check, pv.listerOf(q))
	}
	switch {
	case err != nil:
		return err
	case why == model.MismatchProject:
		return &model.PreviewError{Mismatch: why, Check: run, Keepable: !pinned(q) && pv.hasContent(ctx, check)}
	case why != "":
		return mismatchError(why, run)
	}
	q.Options.Previewed = &model.Previewed{Check: run, Kept: q.Options.KeepsPreviewed()}
	return nil
}

// ConfirmStart returns a refusal if the check of a bound request no longer predicts it. spec and p
// are from Admit. A plan and the stages of a pipeline are covered by the request that they serve.
func (pv Previews) ConfirmStart(ctx context.Context, q *model.Request, spec model.RunSpec, p *projects.Project) error {
	o := spec.Options
	if o.Previewed == nil || o.Parent != nil || o.PlanFor != 0 {
		return nil
	}
	ctx = model.Unrestricted(ctx) // the queue acts for no user
	check, err := pv.checkRequest(ctx, spec, o.Previewed.Check)
	if err != nil {
		return err
	}

	starting := *q
	starting.RunSpec = spec
	admitted := func(context.Context) (model.RunSpec, *projects.Project, error) { return spec, p, nil }
	_, why, err := pv.predict(ctx, &starting, check, admitted)
	if err != nil || why == "" {
		return err
	}
	return model.Errorf("%s Nothing was run. Preview the run again.", why.Text())
}

// changedProject returns an error if a project has changed since a check, which may be "". It
// explains why options that the check had are refused now. s has only its job.
func (pv Previews) changedProject(ctx context.Context, s model.RunSpec, run string) *model.PreviewError {
	if run == "" {
		return nil
	}
	check, err := pv.checkRequest(ctx, s, run)
	if err == nil {
		s.Content, _, err = pv.Projects.Content(pv.Projects.Get(s.Project))
	}
	if err != nil || check.Options.Undo != nil || projectDigest(s) == projectDigest(check.RunSpec) {
		return nil
	}
	return &model.PreviewError{Mismatch: model.MismatchProject, Check: run, Keepable: pv.hasContent(ctx, check)}
}

// ReasonToApply returns the reason that a run takes over from the check that it follows, or "".
func ReasonToApply(check *model.Request) string {
	if !check.Options.Check || check.Requester.Kind != model.ByUser || check.Options.PlanFor != 0 {
		return ""
	}
	return check.Reason
}

func mismatchError(why model.Mismatch, check string) error {
	if why == "" {
		return nil
	}
	return &model.PreviewError{Mismatch: why, Check: check}
}

// checkOf returns the check run that a binding names, or "".
func checkOf(b model.Binding) (string, error) {
	if b.Shown == "" {
		return b.Check, nil
	}
	shown, err := parseToken(b.Shown)
	return shown.check, err
}

// checkRequest returns the request of a run, which must be a check of the job of a spec.
func (pv Previews) checkRequest(ctx context.Context, s model.RunSpec, run string) (*model.Request, error) {
	check, err := pv.requestOfRun(ctx, run)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, mismatchError(model.MismatchIncomplete, run)
	case err != nil:
		return nil, err
	case check == nil || !IsOfJob(check, s.Project, s.Job) || !check.Options.Check:
		return nil, model.Errorf("The run %.100s is not a check of this job that this server has started.", run)
	}
	return check, nil
}

// keepRevision gives a new spec the content of the check that a binding names. Only a stored check
// can select the content, so a requester cannot choose a commit that the job has never had.
func (pv Previews) keepRevision(ctx context.Context, s model.RunSpec, b model.Binding) (model.RunSpec, error) {
	run, err := checkOf(b)
	if err != nil {
		return s, err
	}
	if run == "" {
		return s, model.UserError("No check has previewed this run, so there is no previewed revision.")
	}
	check, err := pv.checkRequest(ctx, s, run)
	if err != nil {
		return s, err
	}
	if now, _, err := pv.Projects.Content(pv.Projects.Get(s.Project)); err == nil && now == check.Content {
		return s, nil
	}
	if !pv.hasContent(ctx, check) {
		return s, mismatchError(model.MismatchProject, run)
	}
	s.Content, s.Options.Previewed = check.Content, &model.Previewed{Check: run, Kept: true}
	return s, nil
}

// hasContent reports whether this server can still run the files and requirements of a check.
func (pv Previews) hasContent(ctx context.Context, check *model.Request) bool {
	current := pv.Projects.Get(check.Project)
	if !HasCompleteSpec(check) || check.Options.LaterInventory != nil || check.Content.Path != current.Directory {
		return false
	}
	if check.Content.Commit == "" && !pv.Projects.HasIntactCopy(current, check.Content.Directory) {
		return false
	}

	kept := &model.Request{RunSpec: check.RunSpec}
	kept.Options.Previewed = &model.Previewed{Kept: true}
	p, err := restoredProject(ctx, pv.Projects, kept, current)
	if err != nil {
		return false
	}
	// The copy may be that of another job, while the check ran in the directory. A template that
	// contains its own path would then make a change that the check has not shown.
	if check.Content.Commit == "" && !jobs.UnderApproval(p.Jobs, check.Job) {
		return false
	}
	return check.Options.Ref != "" || pv.Projects.Provides(p, check.Content)
}

// digestSecrets sets Options.SecretsDigest, by which a run is compared with its check.
func (pv Previews) digestSecrets(q *model.Request) {
	if len(q.Options.SecretAnswers) == 0 && (q.Options.Command == nil || !q.Options.Command.Hidden) {
		return
	}
	digest, err := pv.Projects.AnswersDigest(q.Project, fmt.Sprintf("%q %q", q.Job, pv.Unseal(q)))
	if err != nil { // a missing key must not keep the job from running
		pv.Log.Warn("A change of a secret answer will go unnoticed", "project", q.Project, "job", q.Job, "error", err)
	}
	q.Options.SecretsDigest = digest
}
