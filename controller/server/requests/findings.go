package requests

import (
	"context"
	"errors"
	"io/fs"
	"reflect"
	"slices"

	"volant/controller/server/core"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
)

// FindingAnswers returns the prompt values of the runs that gave hosts their status in a job. A
// remediation needs them to make the changes that the findings show. The prompts in which these
// runs differ are returned as mixed, and have no answer. Secret answers are not stored.
func FindingAnswers(ctx context.Context, env *core.Env, project string, job *jobs.Job, hosts []string) (answers map[string]string, mixed []string, err error) {
	if len(job.Prompts) == 0 {
		return nil, nil, nil
	}
	origins, err := requestsBehindStatus(ctx, env, project+"/"+job.Name, hosts)
	if err != nil || len(origins) == 0 {
		return nil, nil, err
	}

	answers = map[string]string{}
	for _, name := range job.PromptNames() {
		prompt, first := job.Prompts[name], answerOf(origins[0], job, name)
		value, _ := prompt.Value(first) // nil if the prompt does not accept it
		differs := func(q *model.Request) bool {
			other, _ := prompt.Value(answerOf(q, job, name))
			return !reflect.DeepEqual(value, other)
		}
		switch {
		case prompt.Type == jobs.Secret:
		case slices.ContainsFunc(origins, differs):
			mixed = append(mixed, name)
		case first != prompt.DefaultText():
			answers[name] = first
		}
	}
	return answers, mixed, nil
}

// answerOf returns a request's answer to a prompt, or else the default of its schedule or job.
func answerOf(q *model.Request, job *jobs.Job, name string) string {
	if text, answered := q.Options.Answers[name]; answered {
		return text
	}
	prompt := job.With(job.Schedule(q.Options.Schedule)).Prompts[name]
	return prompt.DefaultText()
}

// requestsBehindStatus returns the requests of the runs that gave hosts their status in a job. It
// leaves out runs that have expired, and those of other servers.
func requestsBehindStatus(ctx context.Context, env *core.Env, job string, hosts []string) ([]*model.Request, error) {
	fleet, err := env.History.Fleet(ctx, "")
	if err != nil {
		return nil, err
	}
	var origins []*model.Request
	for _, id := range fleet.FindingRuns(job, hosts) {
		_, run, err := env.History.Summary(ctx, id)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		q, err := env.DB.Request(ctx, run.Request)
		if err != nil {
			return nil, err
		}
		if q != nil && q.FullName() == job && q.HasRun(id, run.Begun) {
			origins = append(origins, q)
		}
	}
	return origins, nil
}
