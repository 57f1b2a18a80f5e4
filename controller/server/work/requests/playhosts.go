package requests

import (
	"bufio"
	"context"
	"maps"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/executor"
)

// PlayHosts returns the sorted hosts that the plays of a job select within its limit, with the
// defaults of its prompts. It fails if a pattern needs the answer to another prompt.
func (rs *Service) PlayHosts(ctx context.Context, p *projects.Project, j *jobs.Job) ([]string, error) {
	unanswered := *j
	unanswered.Prompts = maps.Clone(j.Prompts)
	maps.DeleteFunc(unanswered.Prompts, func(_ string, prompt jobs.Prompt) bool { return prompt.Default == nil })

	q := &model.Request{RunSpec: model.RunSpec{Project: p.Name, Job: j.Name, Options: model.Options{Check: true}}}
	spec, err := rs.BuildSpec(q.RunSpec, p, &unanswered, model.Content{})
	if err != nil {
		return nil, err
	}
	text, err := rs.listOutput(ctx, q, spec, p, false)
	if err != nil {
		return nil, err
	}
	return executor.ParseHosts(bufio.NewScanner(strings.NewReader(text)))
}
