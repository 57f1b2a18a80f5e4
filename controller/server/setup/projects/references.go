package projects

import (
	"fmt"

	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/settings"
)

// UnknownReferences returns the teams and Prometheus servers that the rollouts and steps of a project
// need and that the settings lack, and the notification targets that the project may not use.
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
		for _, target := range j.Notify {
			if !set.Notify[target].Allows(project) {
				add(j, j.Line, 1, fmt.Sprintf("the project %s may not use the notification target %q, so nothing is sent to it; notify.%[2]s.projects in %s must list the project", project, target, settings.Name))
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
