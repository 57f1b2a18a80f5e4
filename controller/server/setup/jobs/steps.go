package jobs

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
	"volant/internal/suggest"
)

// MaxSteps bounds the steps of a job.
const MaxSteps = 50

const (
	maxStepDepth = 5
	maxStepRuns  = 500
)

// stepsKeys are the keys of a job with steps. The others describe the run of a playbook.
var stepsKeys = strings.Fields("description steps on_failure vars prompts check push schedules windows approve approval_timeout notify")

// Step is an entry of Job.Steps.
type Step model.Step

// ReadYAML implements yamlfile.Reader.
func (s *Step) ReadYAML(f *yamlfile.File, n *yaml.Node, name string) {
	switch {
	case n.Kind == yaml.MappingNode:
		s.Approve = readApproval(f, n, name)
	case n.Value == "":
		f.Wrong(n.Line, n.Column, "%s: a step must be the name of a job, or {approve: TEAM}.", name)
	default:
		s.Job = n.Value
	}
}

// StepJobs returns the names of the jobs that a job with steps may run, with that of on_failure last.
func (j *Job) StepJobs() (names []yamlfile.At[string]) {
	for _, s := range j.Steps {
		if s.Value.Job != "" {
			names = append(names, yamlfile.At[string]{Value: s.Value.Job, Line: s.Line, Column: s.Column})
		}
	}
	if j.OnFailure.Value != "" {
		names = append(names, j.OnFailure)
	}
	return names
}

// keepStepsKeys reports the keys that a job with steps cannot have, and drops those of the defaults.
func (j *Job) keepStepsKeys(f *yamlfile.File, own map[string]*yaml.Node) {
	for field, v := range reflect.ValueOf(j).Elem().Fields() {
		name := field.Tag.Get("yaml")
		if name == "-" || slices.Contains(stepsKeys, name) {
			continue
		}
		if key := cmp.Or(own[name], own[field.Tag.Get("alias")]); key != nil && !v.IsZero() {
			f.Wrong(key.Line, key.Column, "Job %s: %s cannot be combined with steps. Set it on the jobs of the steps.", j.Name, key.Value)
		}
		v.SetZero()
	}
	switch n, key := len(j.Steps), own["steps"]; {
	case key == nil:
		f.WrongOnce(j.Line, 1, "The job %s has the steps of the defaults. Set steps on single jobs.", j.Name)
	case n == 0 || n > MaxSteps:
		f.Wrong(key.Line, key.Column, "Job %s: steps must have from 1 to %d entries.", j.Name, MaxSteps)
	case j.Steps[n-1].Value.Job == "":
		f.Wrong(j.Steps[n-1].Line, j.Steps[n-1].Column, "Job %s: an approval must be followed by a job.", j.Name)
	}
}

// stepChecker follows the steps of a file's jobs. It visits each job once.
type stepChecker struct {
	f     *yamlfile.File
	jobs  map[string]*Job
	sizes map[*Job]stepSize
}

// stepSize is how deep the steps of a job nest, and how many playbook runs they have.
type stepSize struct{ depth, runs int }

func checkSteps(f *yamlfile.File, list []*Job) {
	c := stepChecker{f, map[string]*Job{}, map[*Job]stepSize{}}
	for _, j := range list {
		if j.Adhoc == nil {
			c.jobs[j.Name] = j
		}
	}
	for _, j := range list {
		c.visit(j, nil)
	}
}

// visit checks a job that the jobs in path lead to.
func (c *stepChecker) visit(j *Job, path []string) (size stepSize) {
	if j.Steps == nil {
		return stepSize{runs: 1}
	}
	if size, ok := c.sizes[j]; ok {
		return size
	}
	path = append(path, j.Name)
	for _, name := range j.StepJobs() {
		wrong := func(format string, args ...any) {
			c.f.Wrong(name.Line, name.Column, "Job %s: %s", j.Name, fmt.Sprintf(format, args...))
		}
		step := c.jobs[name.Value]
		if step == nil {
			wrong("there is no job %.100q%s", name.Value, cmp.Or(suggest.Meant(name.Value, slices.Sorted(maps.Keys(c.jobs))), "."))
			continue
		}
		if i := slices.Index(path, step.Name); i >= 0 {
			wrong("the steps form a cycle: %s, %s.", strings.Join(path[i:], ", "), step.Name)
			continue
		}
		for _, prompt := range step.PromptNames() {
			if why := j.supplies(prompt, step.Prompts[prompt]); why != "" {
				wrong("the prompt %s of the step %s %s.", prompt, step.Name, why)
			}
		}
		inner := c.visit(step, path)
		size = stepSize{max(size.depth, inner.depth+1), size.runs + inner.runs}
	}
	if size.depth > maxStepDepth || size.runs > maxStepRuns {
		c.f.Wrong(j.Steps[0].Line, j.Steps[0].Column, "Job %s: steps can be nested at most %d levels deep, with at most %d runs in total.", j.Name, maxStepDepth, maxStepRuns)
		size = stepSize{} // the jobs that use it are not at fault
	}
	c.sizes[j] = size
	return size
}

// supplies says why a job cannot give a value to a prompt of one of its steps, or returns "".
func (j *Job) supplies(name string, p Prompt) string {
	own, asked := j.Prompts[name]
	if own.Type == Secret && p.Type != Secret {
		return "must be a secret too"
	}
	_, set := j.Vars[name]
	set = set || slices.ContainsFunc(j.Schedules, func(s Schedule) bool { return s.Vars[name] != nil })
	if _, err := p.Value(p.DefaultText()); err != nil && !asked && (!set || p.DeclaredSecret()) {
		return "needs a value. Give it a default, or add it to the prompts of " + j.Name
	}
	return ""
}
