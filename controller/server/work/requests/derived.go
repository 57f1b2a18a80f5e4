package requests

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/runspec"
)

// Derived is the part of the service for specs that the server derives from earlier requests on
// behalf of a user, such as a repair. Submit would drop their content and the options that only
// the server sets.
type Derived struct{ *Service }

// Derived returns that part.
func (rs *Service) Derived() Derived { return Derived{rs} }

// Submit requests a spec for the user of ctx, if it is the one that a binding has shown.
func (d Derived) Submit(ctx context.Context, s model.RunSpec, b model.Binding, reason string) (*model.Request, error) {
	var err error
	if s.Reason, err = runspec.CleanReason(reason); err != nil {
		return nil, err
	}
	q, err := d.request(ctx, s)
	if err != nil {
		return nil, err
	}
	if err := requireSecretsAgain(s.Options, q); err != nil {
		return nil, err
	}
	d.Previews().digestSecrets(q)
	if err := d.Previews().Bind(ctx, q, b); err != nil {
		if mismatch, ok := errors.AsType[*model.PreviewError](err); ok {
			mismatch.Keepable = false // the spec decides the revision
		}
		return nil, err
	}
	return d.Add(ctx, q)
}

// Draft returns the request of a spec for Previews.Of. It needs no window, approval or secret
// answer.
func (d Derived) Draft(ctx context.Context, s model.RunSpec) (*model.Request, error) {
	s.Options.Check, s.Options.WithholdsSecrets = true, true
	return d.request(ctx, s)
}

// MayRequest reports whether the user of ctx may request derived specs of a job. A token with the
// scope plan may not, since it is restricted to plain checks of the newest commit.
func (d Derived) MayRequest(ctx context.Context, project, job string) bool {
	user := auth.From(ctx)
	return user != nil && user.Scope != model.ScopePlan && d.MayRun(ctx, project, job)
}

func (d Derived) request(ctx context.Context, s model.RunSpec) (*model.Request, error) {
	user := auth.From(ctx)
	if user == nil || user.Scope == model.ScopePlan {
		return nil, model.ForbiddenError("This requires a user who may run the job.")
	}
	if err := d.RequireOnJob(ctx, queue.RightToRequest(s.Options), s.Project, s.Job); err != nil {
		return nil, err
	}
	s.Requester = model.Requester{Kind: model.ByUser, Name: user.Name}
	return d.NewRequest(s, user)
}

// ValuesOfRun returns the options that give a job the variables of one of its runs, as far as it
// still has these prompts and that schedule. They are zero if the server lacks the run's request.
func (d Derived) ValuesOfRun(ctx context.Context, j *jobs.Job, run string) (model.Options, error) {
	was, err := d.requestOfRun(ctx, run)
	if errors.Is(err, fs.ErrNotExist) || errors.As(err, new(model.NotFoundError)) {
		return model.Options{}, nil
	}
	if was == nil {
		return model.Options{}, err
	}

	o := model.Options{Answers: was.Options.Answers, SecretAnswers: was.Options.SecretAnswers}
	if j.Schedule(was.Options.Schedule) != nil {
		o.Schedule = was.Options.Schedule
	}
	d.carryAnswers(was, &o)
	isGone := func(name string) bool { _, exists := j.Prompts[name]; return !exists }
	maps.DeleteFunc(o.Answers, func(name, _ string) bool {
		_, answered := was.Options.Answers[name] // with the old default, a new one would stay pending
		return isGone(name) || !answered
	})
	o.SecretAnswers = slices.DeleteFunc(o.SecretAnswers, isGone)
	return o, nil
}
