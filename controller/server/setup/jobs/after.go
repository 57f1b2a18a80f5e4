package jobs

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
	"volant/internal/suggest"
)

// afterChecker finds the errors in the key after.
type afterChecker struct {
	f       *yamlfile.File
	jobs    map[string]*Job
	checked map[*Job]bool
}

// refuseDefaultAfter refuses after among the defaults, where it would put a job after itself.
func refuseDefaultAfter(f *yamlfile.File, defaults *yaml.Node) {
	for key := range entries(defaults) {
		if key.Value == "after" {
			f.Wrong(key.Line, key.Column, "defaults cannot have after. Give it to each job that comes later.")
		}
	}
}

// checkAfter checks that after names only converging jobs, and has no cycle.
func checkAfter(f *yamlfile.File, list []*Job) {
	c := afterChecker{f: f, jobs: map[string]*Job{}, checked: map[*Job]bool{}}
	for _, j := range list {
		if j.Adhoc == nil {
			c.jobs[j.Name] = j
		}
	}
	for _, j := range list {
		c.visit(j, nil)
	}
}

// visit checks a job that the jobs in path come after.
func (c *afterChecker) visit(j *Job, path []string) {
	if c.checked[j] {
		return
	}

	path = append(path, j.Name)
	for _, name := range j.After {
		wrong := func(format string, args ...any) {
			c.f.Wrong(name.Line, name.Column, "Job "+j.Name+": after "+format, args...)
		}
		earlier := c.jobs[name.Value]
		cycleStart := slices.Index(path, name.Value)

		switch {
		case earlier == nil:
			hint := suggest.Meant(name.Value, slices.Sorted(maps.Keys(c.jobs)))
			wrong("names the unknown job %.100q%s", name.Value, cmp.Or(hint, "."))
		case !j.Converge.On:
			wrong("orders convergence runs, so it requires converge. To run jobs in sequence, use steps.")
		case !earlier.Converge.On:
			wrong("names the job %s, which does not have converge.", earlier.Name)
		case cycleStart >= 0:
			wrong("has a cycle: %s after %s.", strings.Join(path[cycleStart:], " after "), earlier.Name)
		default:
			c.visit(earlier, path)
		}
	}
	c.checked[j] = true
}
