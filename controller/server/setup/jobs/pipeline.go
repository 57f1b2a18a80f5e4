package jobs

import (
	"cmp"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
)

const (
	// MaxSlices bounds the key slices.
	MaxSlices = 100
	// maxSliceSize is the number of hosts that a request may name.
	maxSliceSize = 100_000
)

// Split reports whether the hosts of the job are divided among several runs.
func (j *Job) Split() bool { return j.Rollout != nil || j.sliced() }

func (j *Job) sliced() bool { return j.Slices > 1 || j.SliceSize > 0 }

// Approvals returns the teams that approve between the waves or steps of the job.
func (j *Job) Approvals() (teams []yamlfile.At[string]) {
	add := func(team string, line, column int) {
		if team != "" {
			teams = append(teams, yamlfile.At[string]{Value: team, Line: line, Column: column})
		}
	}
	for _, s := range j.Steps {
		add(s.Value.Approve, s.Line, s.Column)
	}
	for _, w := range cmp.Or(j.Rollout, &Rollout{}).Waves {
		add(w.Value.Approve, w.Line, w.Column)
	}
	return teams
}

// checkPipeline checks plan, rollout, steps, on_failure and slices, and drops the defaults that do
// not apply to the job. n is the job's node.
func (j *Job) checkPipeline(f *yamlfile.File, n *yaml.Node) {
	own := map[string]*yaml.Node{}
	for key := range entries(n) {
		own[key.Value] = key
	}
	wrong := func(key, why string) {
		at := cmp.Or(own[key], n)
		f.Wrong(at.Line, at.Column, "Job %s: %s %s.", j.Name, key, why)
	}
	if r := j.Rollout; r != nil && r.scalar != nil && r.scalar.Value == "false" {
		j.Rollout = nil
	}
	if j.Steps != nil {
		j.keepStepsKeys(f, own)
		j.Vars = nil // they override those of the steps, which the defaults must not do
		for key, vars := range entries(n) {
			if key.Value == "vars" {
				f.ReadNode(vars, &j.Vars, "vars")
			}
		}
		return
	}
	j.OnFailure = (yamlfile.At[string]{})
	if own["on_failure"] != nil {
		wrong("on_failure", "requires steps. To halt or undo a rollout, set it under rollout")
	}
	if j.Check {
		for key, set := range map[string]bool{"plan": j.Plan, "rollout": j.Rollout != nil, "remediate": j.Remediate.On, "converge": j.Converge.On} {
			if set && own[key] != nil {
				wrong(key, "cannot be combined with check: true, which changes no host")
			}
		}
		j.Plan, j.Rollout, j.Remediate, j.Converge = false, nil, Remediate{}, Converge{}
	}
	if j.Slices == 1 {
		j.Slices = 0
	}
	switch {
	case j.Slices < 0 || j.Slices > MaxSlices:
		wrong("slices", fmt.Sprintf("must be from 1 to %d", MaxSlices))
	case j.SliceSize < 0 || j.SliceSize > maxSliceSize:
		wrong("slice_size", fmt.Sprintf("must be from 1 to %d, or 0 to turn it off", maxSliceSize))
	case j.SliceSize > 0 && j.Slices > 0:
		wrong("slice_size", "cannot be combined with slices. To turn off a default, set slice_size: 0 or slices: 1")
	case j.SliceSize > 0 && j.Rollout != nil:
		wrong("slice_size", "cannot be combined with rollout. To turn off a default, set slice_size: 0 or rollout: false")
	case j.Slices > 0 && j.Rollout != nil:
		wrong("slices", "cannot be combined with rollout. To turn off a default, set slices: 1 or rollout: false")
	case j.Rollout != nil && !j.Plan && own["plan"] != nil:
		wrong("plan", "cannot be false, because a rollout needs a plan")
	case j.Split() && j.Concurrent && own["concurrent"] != nil:
		wrong("concurrent", "cannot be combined with rollout or slices")
	}
	j.Concurrent = j.Concurrent && !j.Split()
	if j.Rollout != nil {
		j.Plan = true
		j.checkRollout(f)
	}
	if j.PlanPrivateDiffs && (!j.Plan || j.Approve == "" && len(j.Approvals()) == 0) {
		j.PlanPrivateDiffs = false
		if own["plan_private_diffs"] != nil {
			wrong("plan_private_diffs", "requires a plan and an approval. Set plan: true or rollout, and approve")
		}
	}
}

// UnderApproval reports whether a job has anything that needs approval, or is a step of such a job.
// all are the jobs of its project.
func UnderApproval(all []*Job, name string) bool {
	var covered []string
	for _, j := range all {
		if j.Approve != "" || len(j.Approvals()) > 0 {
			covered = append(covered, j.Name)
		}
	}
	for i := 0; i < len(covered); i++ {
		for _, j := range all {
			if j.Name != covered[i] {
				continue
			}
			for _, step := range j.StepJobs() {
				if !slices.Contains(covered, step.Value) {
					covered = append(covered, step.Value)
				}
			}
		}
	}
	return slices.Contains(covered, name)
}
