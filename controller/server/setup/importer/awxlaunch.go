package importer

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"volant/controller/server/setup/jobs"
)

// launchFlags has the flag with which a template accepts each option of a schedule, a workflow or its node.
var launchFlags = map[string]string{
	"inventory": "ask_inventory_on_launch", "limit": "ask_limit_on_launch", "job_tags": "ask_tags_on_launch", "skip_tags": "ask_skip_tags_on_launch",
	"job_type": "ask_job_type_on_launch", "diff_mode": "ask_diff_mode_on_launch", "job_slice_count": "ask_job_slice_count_on_launch",
	"forks": "ask_forks_on_launch", "timeout": "ask_timeout_on_launch", "scm_branch": "ask_scm_branch_on_launch",
}

// configure replaces the run of j with the one that AWX makes of the job template t. configs are a
// schedule, or a workflow's node followed by the workflow. Later ones override earlier ones.
func (a *awx) configure(p *project, j *job, t *object, configs ...*object) {
	j.run = run{playbook: []string{local(t.text("playbook"))}}
	o := t
	for _, config := range configs {
		o = a.accept(j, o, config)
	}
	if name, id := ref(o, "inventory"); id != "" {
		j.inventoryID = id
		a.inventory(p, j, name, id)
	} else {
		j.lack("It has no inventory. Set one under inventory.")
	}
	if j.inventory == nil { // the default would be that of ansible.cfg
		a.staticInventory(p, j, "empty", "", map[string]any{})
	}
	// Each source of variables overrides those before it.
	a.credentials(p, j, t, configs)
	a.setVars(p, j, a.varsOf(j, t, "extra_vars"), t.text("name"))
	a.survey(j, t)
	for _, config := range configs {
		a.answers(p, j, t, config)
	}
	j.limit, j.tags, j.skipTags = o.text("limit"), split(o.text("job_tags"), ","), split(o.text("skip_tags"), ",")
	j.check, j.diff, j.forks = o.text("job_type") == "check", o.flag("diff_mode"), o.number("forks")
	if n := o.number("job_slice_count"); n > 1 {
		j.slices = min(n, jobs.MaxSlices)
	}
	if !strings.HasPrefix(o.text("timeout"), "-") { // -1 is none
		j.seconds = o.number("timeout")
	}
	branch := cmp.Or(line(o.text("scm_branch")), a.project(ref(t, "project")).settings.Branch)
	if branch != p.settings.Branch {
		j.lack("It uses the branch %s. Add a second project for this branch to server.yml.", cmp.Or(branch, "HEAD"))
	}
	if t.text("start_at_task") != "" {
		j.lack("Starting at a specific task is not supported.")
	}
	for key, name := range map[string]string{"become_enabled": "ANSIBLE_BECOME", "force_handlers": "ANSIBLE_FORCE_HANDLERS"} {
		if t.flag(key) {
			j.setEnv(name, envVar{Value: "true"})
		}
	}
}

// overridable reports whether the project of a job template allows other branches.
func (a *awx) overridable(t *object) bool {
	_, id := ref(t, "project")
	return a.projectOf[id] != nil && a.projectOf[id].flag("allow_override")
}

// accept returns the template t with those options of config that it prompts for. As in AWX, only
// null is unset: an empty or false option replaces the template's.
func (a *awx) accept(j *job, t, config *object) *object {
	out := *t
	out.fields = maps.Clone(t.fields)
	for _, option := range sortedKeys(launchFlags) {
		v, old := config.get(option), t.fields[option]
		if v == nil || reflect.DeepEqual(v, old) {
			continue
		}
		fixedBranch := option == "scm_branch" && t.fields["project"] != nil && !a.overridable(t)
		if t.fields[launchFlags[option]] != true || fixedBranch {
			if !empty(v) || !empty(old) {
				ignored(j, t, config, option)
			}
			continue
		}
		if v == "" && !empty(old) {
			j.note("As in AWX, the empty %s of %s replaces %v.", option, configName(config), old)
		}
		out.fields[option] = v
	}
	return &out
}

func configName(config *object) string {
	return cmp.Or(config.text("name"), "the node "+config.text("identifier"))
}

func ignored(j *job, t, config *object, what string) {
	j.note("As in AWX, the %s of %s does not apply to %s, which does not accept it at launch.", what, configName(config), t.text("name"))
}

// answers gives j those variables of a schedule or node that the template t accepts: valid answers
// to its survey, and others if it prompts for variables.
func (a *awx) answers(p *project, j *job, t, config *object) {
	vars, survey := a.varsOf(j, config, "extra_data"), &job{}
	a.survey(survey, t)
	for _, name := range sortedKeys(vars) {
		prompt, asked := survey.prompts[name]
		if asked && !valid(prompt, vars[name]) || !asked && t.fields["ask_variables_on_launch"] != true {
			ignored(j, t, config, "variable "+name)
			delete(vars, name)
		}
	}
	a.literalVars(p, j, vars, configName(config)+" for "+t.text("name"))
}

// valid reports whether AWX accepts an answer. A required one may be empty, and exports hide secret ones.
func valid(p jobs.Prompt, v any) bool {
	p.Needed = false
	text, err := p.Answer(v)
	if err == nil {
		_, err = p.Value(text)
	}
	return err == nil || p.Type == jobs.Secret
}

// literalVars is answer for variables that are not a job template's own.
func (a *awx) literalVars(p *project, j *job, vars map[string]any, owner string) {
	a.answer(p, j, vars, owner)
	for _, name := range sortedKeys(vars) {
		if text := fmt.Sprint(vars[name]); strings.Contains(text, "{{") || strings.Contains(text, "{%") {
			j.note("The variable %s is evaluated as a template, which AWX does not do by default. Mark it !unsafe to keep its text.", name)
		}
	}
}

// credentials gives j the credentials of the template t. If it prompts for them, one of a schedule or
// node replaces the one of the same type and vault ID.
func (a *awx) credentials(p *project, j *job, t *object, configs []*object) {
	slot := func(k *object) string {
		kind := k.object("credential_type")
		if kind.text("kind") != "vault" {
			return kind.text("name")
		}
		if o := a.credential[credentialID(k)]; o != nil {
			return "vault " + o.object("inputs").text("vault_id")
		}
		return credentialID(k)
	}
	list := t.object("related").objects("credentials")
	for _, config := range configs {
		for _, k := range config.object("related").objects("credentials") {
			if t.fields["ask_credential_on_launch"] != true {
				ignored(j, t, config, "credential "+k.text("name"))
				continue
			}
			list = append(slices.DeleteFunc(list, func(old *object) bool { return slot(old) == slot(k) }), k)
		}
	}
	j.setEnv(remoteUser, envVar{Value: "root"}) // AWX always passes --user
	for _, k := range list {
		a.login(p, j, k, false)
	}
}

// launchOptions converts what a requester may choose: the options that a job template, and its
// workflow if there is one, both prompt for.
func (a *awx) launchOptions(p *project, j *job, t, workflow *object) {
	both := func(flag string) bool { return workflow.flag(flag) && t.flag(flag) }
	j.launch, j.choices, j.concurrent = nil, nil, both("allow_simultaneous")
	if both("ask_scm_branch_on_launch") && a.overridable(t) {
		a.allowRef(p, j)
	}
	for _, option := range []string{"tags", "skip_tags", "verbosity"} {
		if both("ask_" + option + "_on_launch") {
			j.launch = append(j.launch, option)
		}
	}
	if both("ask_inventory_on_launch") {
		a.inventoryChoices(p, j)
	}
}
