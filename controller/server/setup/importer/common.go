package importer

import (
	"maps"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"volant/controller/server/setup/jobs"
)

// local returns a path within a project, or "" if it leads outside.
func local(name string) string {
	name = strings.TrimSpace(name)
	if name == "" || !filepath.IsLocal(name) || line(name) != name {
		return ""
	}
	return path.Clean(name)
}

// description returns a description, unless it contains a secret.
func (j *job) describe(text string) {
	if secretValues.MatchString(text) {
		j.note("Its description contains a secret and was omitted.")
		return
	}
	j.description = strings.TrimSpace(text)
}

// ask adds a prompt. A variable of the job with the same name is its default.
func (j *job) ask(name string, p jobs.Prompt) {
	if v, ok := j.vars[name]; ok {
		if p.Default == nil {
			p.Default = v
		}
		delete(j.vars, name)
	}
	if _, ok := j.secrets[name]; ok {
		delete(j.secrets, name)
		j.note("The default of the prompt %s is a secret and was omitted.", name)
	}
	if secretValues.MatchString(p.Text) {
		p.Text = ""
		j.note("The text of the prompt %s contains a secret and was omitted.", name)
	}
	p.Text = line(p.Text)
	if slices.ContainsFunc(p.Choices, secretValues.MatchString) {
		p.Choices = slices.DeleteFunc(p.Choices, secretValues.MatchString)
		j.note("Some choices of the prompt %s are secrets and were omitted.", name)
	}
	if p.Default != nil && (p.Type == jobs.Secret || holdsSecret(name, p.Default)) {
		p.Default = nil
		j.note("The default of the prompt %s is a secret and was omitted.", name)
	}
	if text, ok := p.Default.(string); ok && p.Type == jobs.Number {
		if n, err := p.Value(text); err == nil {
			p.Default = n
		}
	}
	if why := p.Mistake(); why != "" && p.Default != nil {
		p.Default = nil
		j.note("The default of the prompt %s does not match its type and was omitted.", name)
	}
	if why := p.Mistake(); why != "" {
		j.note("Prompt %s: %s; it was converted to a text prompt.", name, why)
		p.Type, p.Choices, p.Min, p.Max = jobs.Text, nil, nil, nil
	}
	for _, other := range j.prompts {
		p.Position = max(p.Position, other.Position+1)
	}
	put(&j.prompts, name, p)
}

// answer sets variables to fixed values, including those that have a prompt.
func (c *conversion) answer(p *project, j *job, vars map[string]any, owner string) {
	for name := range vars {
		delete(j.prompts, name)
	}
	c.setVars(p, j, vars, owner)
}

// clone returns an independent copy of a job, without its notes and schedules.
func (j *job) clone() *job {
	out := *j
	out.vars, out.prompts, out.secrets = cloneMap(j.vars), cloneMap(j.prompts), cloneMap(j.secrets)
	out.tags, out.skipTags, out.inventory, out.vault = slices.Clone(j.tags), slices.Clone(j.skipTags), slices.Clone(j.inventory), slices.Clone(j.vault)
	out.env, out.launch, out.notify = cloneMap(j.env), slices.Clone(j.launch), slices.Clone(j.notify)
	out.notes, out.schedules = nil, nil
	return &out
}

// cloneMap returns nil for an empty map, so that clones with the same content are equal.
func cloneMap[V any](m map[string]V) map[string]V {
	if len(m) == 0 {
		return nil
	}
	return maps.Clone(m)
}

// same reports whether two jobs run the same thing.
func (j *job) same(other *job) bool { return reflect.DeepEqual(j.clone(), other.clone()) }

// timed is a schedule as it was read, with the changes that it makes to its job.
type timed struct {
	name  string
	with  *job // a clone of the job with the schedule's own answers
	times []schedule
	why   string // there is no schedule with just these times, or there should be none
}

// setSchedule adds a schedule to the job. One that changes more than a schedule can becomes a separate job.
func (c *conversion) setSchedule(p *project, j *job, t timed) {
	name := line(t.name)
	c.answerPrivateDefaults(t.with)
	for _, s := range t.times {
		if why := (&jobs.Schedule{Cron: s.Cron, At: s.At, Days: s.Days, Zone: s.Zone}).Mistake(); s.Every == "" && why != "" && t.why == "" {
			t.times, t.why = nil, why
			break
		}
	}
	if t.with.lacks && t.why == "" {
		j.notes = append(j.notes, t.with.notes...)
		t.why = "it is incomplete; see the notes above"
	}
	if t.why != "" {
		var times []string
		for _, s := range t.times {
			text := strings.TrimSpace(s.Every + s.Cron + s.At + " " + s.Zone)
			if s.Days != "" {
				text += ", days: " + string(s.Days)
			}
			times = append(times, text)
		}
		text := ""
		if len(times) > 0 {
			text = " Its times: " + strings.Join(times, "; ")
		}
		j.note("The schedule %s was omitted: %s.%s", name, t.why, text)
		return
	}
	for _, s := range t.times {
		if s.differs != "" {
			t.with.note("The schedule %s now runs at different times: %s.", name, s.differs)
		}
	}
	if t.with.check && !j.check {
		for i := range t.times {
			t.times[i].Check = true
		}
		t.with.check = false
	}
	if limit, vars, ok := j.overrides(t.with); ok && !c.answersPrivately(j, vars) {
		for _, s := range t.times {
			s.Limit, s.Vars = limit, vars
			j.addSchedule(name, s)
		}
		j.notes = append(j.notes, t.with.notes...)
		return
	}
	if c.stop() {
		return
	}
	t.with.schedules, t.with.scheduled = t.times, true
	t.with.description = "The job " + j.name + " with the options of its schedule " + name
	t.with.name = p.names.free(jobName(j.name+" "+t.name), " ")
	p.jobs = append(p.jobs, t.with)
}
