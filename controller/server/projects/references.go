package projects

import (
	"fmt"

	"volant/controller/server/jobs"
	"volant/controller/server/settings"
)

// UnknownReferences returns the teams and Prometheus servers that the rollouts and steps of a project
// need and that the settings lack.
func UnknownReferences(set *settings.Settings, project string, list []*jobs.Job) (out []jobs.Remark) {
	add := func(j *jobs.Job, line, column int, why string) {
		out = append(out, jobs.Remark{File: jobs.Name, Line: line, Column: column, Text: fmt.Sprintf("Job %s: %s.", j.Name, why)})
	}
	for _, j := range list {
		for _, team := range j.Approvals() {
			if set.Policy().Teams[team.Value].Empty() {
				add(j, team.Line, team.Column, fmt.Sprintf("the team %.100q has no members in %s", team.Value, settings.Name))
			}
		}
		if j.Rollout == nil {
			continue
		}
		for _, g := range j.Rollout.Gates {
			if _, err := set.PrometheusFor(project, g.Prometheus); err != nil {
				add(j, g.Line, g.Column, fmt.Sprintf("gate %q: %s", g.Name, err))
			}
		}
	}
	return out
}
