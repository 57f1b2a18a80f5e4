package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

// Previews is the part of the service that binds what a user is shown to what then runs.
//
// Of returns the preview of a request that is not stored yet. The button below it sends the
// preview's token, and Bind compares that with the request as it would be made then. ConfirmStart
// repeats the comparison when the request leaves the queue. Rights, approvals, windows and holds
// are no part of a preview: they are always those of the moment.
type Previews struct{ *Service }

// Previews returns that part.
func (rs *Service) Previews() Previews { return Previews{rs} }

// Preview is what a user is shown before a run.
type Preview struct {
	Spec model.RunSpec
	// Shown is the token for model.Binding.
	Shown string
	// Prediction is nil if no check predicts the run. Missing then says why.
	Prediction *Prediction
	Missing    model.Mismatch
	// Keepable says with model.MismatchProject that the revision of the check can still be run.
	Keepable bool
	// Job is set with model.Binding.Keep. It is the job as that revision defines it.
	Job *jobs.Job
	// Invalid is why the options cannot be requested as they are, such as a missing answer, or nil.
	Invalid error
}

// OfOptions returns the preview of what Submit would request with some options. It needs no secret
// answers. If o.Binding names a check, only that one can make the prediction.
func (pv Previews) OfOptions(ctx context.Context, project, job string, o model.Options) (*Preview, error) {
	run, err := checkOf(o.Binding)
	if err != nil {
		return nil, err
	}
	// The effect is the same in check mode, which needs neither a window nor an approval.
	o.Check, o.Force, o.PlanOnly, o.WithholdsSecrets = true, false, false, true
	q, err := pv.draft(ctx, project, job, o, "")
	if errors.As(err, new(model.UserError)) && !o.Binding.Keep {
		return pv.ofInvalid(ctx, model.RunSpec{Project: project, Job: job, Options: o}, run, err), nil
	}
	if err != nil {
		return nil, err
	}
	if run == "" {
		return pv.Of(ctx, q)
	}

	check, err := pv.checkRequest(ctx, q.RunSpec, run)
	if err != nil {
		return nil, err
	}
	p, err := pv.previewBy(ctx, q, check)
	if err != nil {
		return nil, err
	}
	p.Keepable = p.Missing == model.MismatchProject && pv.hasContent(ctx, check)
	if o.Binding.Keep {
		at, err := projectAt(pv.Projects, q, pv.Projects.Get(project))
		if err != nil {
			return nil, err
		}
		p.Job, err = at.Job(job)
		return p, err
	}
	return p, nil
}

// ofInvalid returns the preview of options that the requester has yet to complete or correct. s has
// only its job and those options. run is the check that they follow, or "".
func (pv Previews) ofInvalid(ctx context.Context, s model.RunSpec, run string, why error) *Preview {
	s.Definition = &model.Definition{}
	s.Content, _, _ = pv.Projects.Content(pv.Projects.Get(s.Project)) // a directory may have no digest
	p := withoutPrediction(s, model.MismatchNoCheck)
	p.Invalid = why
	if changed := pv.changedProject(ctx, s, run); changed != nil {
		p.Missing, p.Keepable = changed.Mismatch, changed.Keepable
	}
	return p
}

// Of returns the preview of a request from NewRequest, or of one that awaits approval. Its
// prediction is from the latest check of the same spec, apart from check mode and a wider limit.
func (pv Previews) Of(ctx context.Context, q *model.Request) (*Preview, error) {
	const maxChecks = 3 // each may need a listing of the hosts

	if !HasCompleteSpec(q) {
		return &Preview{Spec: q.RunSpec, Missing: model.MismatchNoCheck}, nil
	}
	recent, err := pv.DB.RecentRequests(ctx, q.Project, q.Job, time.Time{})
	if err != nil {
		return nil, fmt.Errorf("finding the checks of a job: %w", err)
	}
	recent = slices.DeleteFunc(recent, func(check *model.Request) bool {
		return !check.Options.Check || check.Run == "" || differsFromCheck(q.RunSpec, check) != ""
	})

	slices.Reverse(recent)

	var missing model.Mismatch
	for _, check := range recent[:min(len(recent), maxChecks)] {
		p, err := pv.previewBy(ctx, q, check)
		if err != nil || (p.Missing != model.MismatchHosts && p.Missing != model.MismatchIncomplete) {
			return p, err
		}
		missing = cmp.Or(missing, p.Missing)
	}
	return withoutPrediction(q.RunSpec, cmp.Or(missing, model.MismatchNoCheck)), nil
}

// previewBy returns the preview of a request with the prediction of one check, if that has one.
func (pv Previews) previewBy(ctx context.Context, q, check *model.Request) (*Preview, error) {
	prediction, why, err := pv.predict(ctx, q, check, pv.listerOf(q))
	if err != nil {
		return nil, err
	}
	if why != "" {
		return withoutPrediction(q.RunSpec, why), nil
	}
	if err := cmp.Or(pv.addRuns(ctx, prediction, check), pv.addOwnDiffs(ctx, prediction, check.Run)); err != nil {
		return nil, err
	}
	return &Preview{Spec: q.RunSpec, Shown: token{effectOf(q.RunSpec), check.Run}.String(), Prediction: prediction}, nil
}

// HaveSameEffect reports whether two requests would do the same on the same hosts, apart from
// check mode.
func HaveSameEffect(a, b *model.Request) bool {
	return HasCompleteSpec(a) && HasCompleteSpec(b) && effectOf(a.RunSpec) == effectOf(b.RunSpec)
}

// Unpredicted returns the preview of a complete spec for which no check is to be used.
func Unpredicted(s model.RunSpec) *Preview { return withoutPrediction(s, model.MismatchNoCheck) }

func withoutPrediction(s model.RunSpec, why model.Mismatch) *Preview {
	return &Preview{Spec: s, Shown: token{effect: effectOf(s)}.String(), Missing: why}
}

// differsFromCheck says why the spec of a check rules out that it predicts a run, or returns "".
func differsFromCheck(s model.RunSpec, check *model.Request) model.Mismatch {
	if !HasCompleteSpec(check) {
		return model.MismatchIncomplete
	}
	if why := effectOf(s).differsInTasks(effectOf(check.RunSpec)); why != "" {
		return why
	}

	o, was := s.Options, check.Options
	otherDigest := o.SecretsDigest != "" && was.SecretsDigest != "" && o.SecretsDigest != was.SecretsDigest
	if !o.WithholdsSecrets && (otherDigest || !slices.Equal(o.SecretAnswers, was.SecretAnswers)) {
		return model.MismatchSecretAnswers
	}
	if o.Hosts != nil && was.Hosts != nil && len(model.Without(o.Hosts, slices.Sorted(slices.Values(was.Hosts)))) > 0 {
		return model.MismatchHosts
	}
	if !o.Limited() && was.Limited() {
		return model.MismatchHosts
	}
	return ""
}
