package importer

import (
	"maps"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"volant/controller/lang/playbook"
	"volant/controller/server/jobs"
)

// local is a path within a project, "" if it leads elsewhere.
func local(name string) string {
	name = strings.TrimSpace(name)
	if name == "" || !filepath.IsLocal(name) || line(name) != name {
		return ""
	}
	return path.Clean(name)
}

// description is a text for people, unless there is a secret in it.
func (j *job) describe(text string) {
	if secretValues.MatchString(text) {
		j.note("Its description has a secret in it and is left out.")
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
		j.note("The prompt %s had a secret as its default, which is left out.", name)
	}
	if secretValues.MatchString(p.Text) {
		p.Text = ""
		j.note("The text of the prompt %s has a secret in it and is left out.", name)
	}
	p.Text = line(p.Text)
	if slices.ContainsFunc(p.Choices, secretValues.MatchString) {
		p.Choices = slices.DeleteFunc(p.Choices, secretValues.MatchString)
		j.note("Some choices of the prompt %s are secrets and are left out.", name)
	}
	if p.Default != nil && (p.Type == jobs.Secret || hides(name, p.Default)) {
		p.Default = nil
		j.note("The default of the prompt %s is a secret and is left out.", name)
	}
	if text, ok := p.Default.(string); ok && p.Type == jobs.Number {
		if n, err := p.Value(text); err == nil {
			p.Default = n
		}
	}
	if why := p.Mistake(); why != "" && p.Default != nil {
		p.Default = nil
		j.note("The default of the prompt %s does not fit its type and is left out.", name)
	}
	if why := p.Mistake(); why != "" {
		j.note("The prompt %s %s; it takes any text.", name, why)
		p.Type, p.Choices, p.Min, p.Max = jobs.Text, nil, nil, nil
	}
	if j.prompts == nil {
		j.prompts = map[string]jobs.Prompt{}
	}
	for _, other := range j.prompts {
		p.Position = max(p.Position, other.Position+1)
	}
	j.prompts[name] = p
}

// answer sets variables for good, also those that somebody would be asked for.
func (c *conversion) answer(p *project, j *job, vars map[string]any) {
	for name := range vars {
		delete(j.prompts, name)
	}
	c.setVars(p, j, vars)
}

// clone is a job that can be changed without the other. Notes and schedules are not copied.
func (j *job) clone() *job {
	out := *j
	out.vars, out.prompts, out.secrets = maps.Clone(j.vars), maps.Clone(j.prompts), maps.Clone(j.secrets)
	out.tags, out.skipTags, out.inventory, out.vault = slices.Clone(j.tags), slices.Clone(j.skipTags), slices.Clone(j.inventory), slices.Clone(j.vault)
	out.env, out.launch, out.notify = maps.Clone(j.env), slices.Clone(j.launch), slices.Clone(j.notify)
	out.notes, out.schedules = nil, nil
	return &out
}

// same tells whether two jobs do the same.
func (j *job) same(other *job) bool {
	a, b := j.clone(), other.clone()
	for _, x := range []*job{a, b} { // empty maps and lists are like none
		if len(x.vars) == 0 {
			x.vars = nil
		}
		if len(x.prompts) == 0 {
			x.prompts = nil
		}
		if len(x.secrets) == 0 {
			x.secrets = nil
		}
	}
	return reflect.DeepEqual(a, b)
}

// timed is a schedule of a job as it was found, with what it changes.
type timed struct {
	name  string
	with  *job // a clone of the job with the schedule's own answers
	times []schedule
	why   string // there is no schedule with just these times, or there should be none
}

// setSchedule gives a schedule to the job. One that changes more than a schedule can
// becomes a job of its own.
func (c *conversion) setSchedule(p *project, j *job, t timed) {
	name := line(t.name)
	for i := range t.times {
		if why := (&jobs.Schedule{Cron: t.times[i].Cron, Days: t.times[i].Days, Zone: t.times[i].Zone}).Mistake(); t.times[i].Cron != "" && why != "" && t.why == "" {
			t.times, t.why = nil, "it "+why
			break
		}
	}
	if t.with.lacks && t.why == "" {
		j.notes = append(j.notes, t.with.notes...)
		t.why = "something is missing, see above"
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
		j.note("The schedule %s is left out: %s.%s", name, t.why, text)
		return
	}
	for _, s := range t.times {
		if s.differs != "" {
			t.with.note("The schedule %s runs at other times here: %s.", name, s.differs)
		}
	}
	if t.with.check && !j.check {
		for i := range t.times {
			t.times[i].Check = true
		}
		t.with.check = false
	}
	if limit, vars, ok := j.overrides(t.with); ok {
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
	t.with.description = "The job " + j.name + " as its schedule " + name + " runs it"
	t.with.name = p.names.free(jobName(j.name+" "+t.name), " ")
	p.jobs = append(p.jobs, t.with)
}

// optionValues are options of ansible-playbook that take a value, with their short forms.
var optionValues = map[string]string{
	"-l": "--limit", "-t": "--tags", "-f": "--forks", "-e": "--extra-vars", "-i": "--inventory", "-u": "--user", "-T": "--timeout", "-c": "--connection",
	"-M": "--module-path", "--skip-tags": "", "--vault-id": "", "--vault-password-file": "", "--private-key": "", "--start-at-task": "",
	"--become-method": "", "--become-user": "", "--ssh-common-args": "", "--ssh-extra-args": "", "--sftp-extra-args": "", "--scp-extra-args": "",
	"--become-password-file": "", "--connection-password-file": "", "--key-file": "", "--inventory-file": "", "--vault-pass-file": "",
}

// takesValue gives the long form of an option that takes a value.
func takesValue(name string) (string, bool) {
	if long, ok := optionValues[name]; ok {
		if long == "" {
			long = name
		}
		return long, true
	}
	for _, long := range optionValues {
		if name == long && name != "" {
			return name, true
		}
	}
	return name, false
}

// arguments follows the command line that a job was given.
func (c *conversion) arguments(p *project, j *job, args []string) {
	for i := 0; i < len(args); i++ {
		name, v, has := strings.Cut(args[i], "=")
		if !strings.HasPrefix(name, "-") {
			if book := local(args[i]); book != "" && (strings.HasSuffix(book, ".yml") || strings.HasSuffix(book, ".yaml")) {
				j.playbook = append([]string{book}, j.playbook...)
			} else {
				j.note("One of its arguments is no option and is left out.")
			}
			continue
		}
		if !strings.HasPrefix(name, "--") && len(args[i]) > 2 { // -lweb
			if _, ok := takesValue(args[i][:2]); ok {
				name, v, has = args[i][:2], args[i][2:], true
			}
		}
		name, takes := takesValue(name)
		if takes && !has && i+1 < len(args) {
			i++
			v = args[i]
		}
		c.option(p, j, name, v)
	}
}

func (c *conversion) option(p *project, j *job, name, v string) {
	switch name {
	case "--limit":
		j.limit = v
	case "--tags":
		j.tags = append(j.tags, commas(v)...)
	case "--skip-tags":
		j.skipTags = append(j.skipTags, commas(v)...)
	case "--forks":
		if list, err := numbers([]string{v}, 1_000_000); err == nil {
			j.forks = list[0]
		}
	case "--become", "-b":
		j.setEnv("ANSIBLE_BECOME", envVar{Value: "true"})
	case "--force-handlers":
		j.setEnv("ANSIBLE_FORCE_HANDLERS", envVar{Value: "true"})
	case "--user":
		j.setEnv("ANSIBLE_REMOTE_USER", envVar{Value: v})
	case "--become-user":
		j.setEnv("ANSIBLE_BECOME_USER", envVar{Value: v})
	case "--become-method":
		j.setEnv("ANSIBLE_BECOME_METHOD", envVar{Value: v})
	case "--check", "-C":
		j.check = true
	case "--diff", "-D":
		j.diff = true
	case "--syntax-check", "--list-hosts", "--list-tasks", "--list-tags":
		j.check = true
		j.note("It only looked at the playbook (%s). The nearest is check mode.", name)
	case "--start-at-task":
		j.lack("It starts at a certain task, which has no counterpart here.")
	case "--inventory", "--inventory-file":
		if name := local(v); name != "" || strings.Contains(v, ",") {
			j.inventory = append(j.inventory, v)
			return
		}
		j.lack("An inventory outside of the project is left out.")
	case "--extra-vars":
		c.extraVars(p, j, v)
	default:
		if strings.Trim(name, "-v") != "" {
			j.note("The argument %s has no counterpart here. Settings of ansible.cfg count for jobs, too.", name)
		}
	}
}

// extraVars reads variables as -e takes them.
func (c *conversion) extraVars(p *project, j *job, text string) {
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "@") {
		j.lack("The file of variables %s is left out. The playbook can name it under vars_files.", text[1:])
		return
	}
	if !strings.HasPrefix(text, "{") && !strings.HasPrefix(text, "[") {
		pairs, err := playbook.ParseKV(text, false)
		if err != nil || pairs.Has("_raw_params") {
			j.lack("Some of its arguments for variables cannot be read and are left out.")
			return
		}
		vars := map[string]any{}
		for key, v := range pairs.All() {
			name, _ := c.plain(key, 1)
			plain, err := c.plain(v, 1)
			if text, ok := name.(string); ok && err == nil {
				vars[text] = plain
			}
		}
		c.answer(p, j, vars)
		return
	}
	vars, err := c.variables(text)
	if err != nil {
		j.lack("Some of its arguments for variables are left out: %s.", err)
		return
	}
	c.answer(p, j, vars)
}

// commas splits a list that is written with commas.
func commas(text string) []string {
	var out []string
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part != "" {
			out = append(out, part)
		}
	}
	return out
}
