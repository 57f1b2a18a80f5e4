package importer

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/settings"
)

// envVar is an environment variable of a job.
type envVar struct {
	Value  string `yaml:"value,omitempty"`
	Secret string `yaml:"secret,omitempty"`
	File   bool   `yaml:"file,omitempty"`

	source bool // an inventory source needs it
}

// Connection defaults. Unlike extra variables, they yield to the variables of a host.
const (
	remoteUser         = "ANSIBLE_REMOTE_USER"
	connectionPassword = "ANSIBLE_CONNECTION_PASSWORD_FILE"
	becomePassword     = "ANSIBLE_BECOME_PASSWORD_FILE"
)

func (j *job) setEnv(name string, v envVar) {
	if _, ok := j.env[name]; !jobs.SettableEnv(name) || !v.File && !jobs.FitsEnv(v.Value) || !ok && len(j.env) >= jobs.MaxEnv {
		j.note("The environment variable %s was omitted: a job cannot set it.", name)
		return
	}
	put(&j.env, name, v)
}

// environ sets the environment variables of a group. Those that are not plain become secrets.
func (c *conversion) environ(p *project, j *job, group string, vars map[string]any) {
	for _, name := range sortedKeys(vars) {
		switch v := vars[name].(type) {
		case nil, []any, map[string]any:
			j.note("The environment variable %s was omitted: it is not a string.", name)
		default:
			if (holdsSecret(name, v) || !c.isPlain(name, v)) && jobs.SettableEnv(name) {
				j.setEnv(name, envVar{Secret: c.secretFor(p, "env "+group+"\x00"+name, group+" "+name, "the environment variable "+name+" of "+group)})
			} else {
				j.setEnv(name, envVar{Value: fmt.Sprint(v)})
			}
		}
	}
}

// allow adds a launch option if o has the flag.
func (j *job) allow(o *object, flag, option string) {
	if o.flag(flag) && !slices.Contains(j.launch, option) {
		j.launch = append(j.launch, option)
	}
}

// allowRef lets the requester choose any branch or tag, if the project is in git.
func (c *conversion) allowRef(p *project, j *job) {
	if p.settings.Git != "" {
		j.launch, p.settings.LaunchRefs = append(j.launch, "ref"), []settings.RefPattern{"*"}
		c.noteOnce("project "+p.name, "launch_refs allows every branch and tag. Anyone who can push one can run code with the project's secrets.")
	}
}

// onBranch returns the project for the jobs that run another branch of p's repository.
func (c *conversion) onBranch(p *project, branch string) *project {
	if branch = line(branch); branch == "" || branch == p.settings.Branch || p.settings.Git == "" {
		return p
	}
	if p.branches[branch] == nil {
		other := c.addProject(p.name+" "+branch, p.about+", on "+branch)
		other.settings, other.anyRef, p.branches[branch] = p.settings, p.anyRef, other
		other.settings.Branch, other.settings.LaunchRefs = branch, nil
		for _, s := range c.order {
			if s.name == p.settings.Key || s.name == p.settings.Token {
				s.projects = append(s.projects, other.name)
			}
		}
		c.note("project "+other.name, "Its jobs run the branch %s. Commit its files to that branch.", branch)
	}
	return p.branches[branch]
}

// overrides returns the limit and variables that make a schedule of j run as with does. A
// schedule's limit narrows the job's, so it cannot replace one.
func (j *job) overrides(with *job) (limit string, vars map[string]any, ok bool) {
	rest := with.clone()
	if j.limit == "" && !strings.Contains(with.limit, "@") && strings.Trim(strings.Join(strings.Fields(with.limit), ""), ",:!&") != "" {
		limit, rest.limit = with.limit, ""
	}
	for name, v := range with.vars {
		if old, set := j.vars[name]; set && reflect.DeepEqual(old, v) {
			continue
		}
		if p, asked := j.prompts[name]; asked {
			p.Default = v
			if _, err := p.Value(p.DefaultText()); err != nil {
				return "", nil, false
			}
			put(&rest.prompts, name, j.prompts[name])
		}
		put(&vars, name, v)
	}
	rest.vars = j.vars
	return limit, vars, rest.same(j)
}

// addSchedule adds a schedule under a name of its own, unless the job has an equal one.
func (j *job) addSchedule(title string, s schedule) {
	names := taken{}
	for _, other := range j.schedules {
		names[other.Name] = 1
		other.Name, other.differs = "", s.differs
		if reflect.DeepEqual(other, s) {
			j.note("The schedule %s was omitted: it duplicates another one.", title)
			return
		}
	}
	s.Name = names.free(jobName(strings.Trim(title, ". ")), " ")
	j.schedules = append(j.schedules, s)
}

// includes reports whether other is p, or p on another branch.
func (p *project) includes(other *project) bool {
	return p != nil && (p == other || p.branches[other.settings.Branch] == other)
}
