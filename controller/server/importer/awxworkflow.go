package importer

import (
	"maps"
	"slices"
	"strings"
)

// workflowSuffix tells a workflow from a job template of the same name.
const workflowSuffix = "\x00workflow"

// workflow follows a workflow job template. One with a single job becomes a job, also where
// somebody has to approve it first. Other linear ones become steps.
func (a *awx) workflow(w *object) {
	title, id := identity(w)
	related := w.object("related")
	var (
		steps    []string
		work     *object
		approval *object
	)
	nodes := related.objects("workflow_nodes")
	for _, n := range nodes {
		if ask := approvalOf(n); len(ask.fields) > 0 {
			approval = n
			steps = append(steps, "approval "+ask.text("name"))
			continue
		}
		name, _ := ref(n, "unified_job_template")
		work = n
		steps = append(steps, name)
	}
	var with *job
	var p *project
	why, inventory := "", ""
	if simple := len(nodes) == 1 && approval == nil || len(nodes) == 2 && approval != nil && leadsTo(approval, work); simple && a.jobs[target(work)] != nil {
		with, p = a.single(w, work, approval)
		inventory = a.inventories[target(work)]
	} else {
		with, p, why = a.steps(w, nodes)
		_, inventory = ref(w, "inventory")
	}
	if with == nil {
		a.note("workflow "+title, "It was not converted. Its steps were: %s. %s", quoted(steps), why)
		for _, s := range related.objects("schedules") {
			a.seen[id+workflowSuffix+"\x00"+s.text("name")] = true
			a.note("schedule "+s.text("name"), "It runs the workflow %s, which was not converted.", title)
		}
		return
	}
	a.others(with, related, nil)
	with.describe(w.text("description"))
	with.rest(w, awxReasons)
	id += workflowSuffix
	a.jobs[id], a.homes[id], a.inventories[id] = with, p, inventory
	for _, s := range related.objects("schedules") {
		a.schedule(s, id)
	}
}

// single converts a workflow with one job. approval may be nil.
func (a *awx) single(w, work, approval *object) (*job, *project) {
	title, id := identity(w)
	name, template := ref(work, "unified_job_template")
	j, p := a.jobs[template], a.homes[template]
	with := j.clone()
	with.kind, with.id = awxWorkflow, id
	a.launchOptions(p, with, w)
	p.add(with, title)
	if with.name == title {
		with.note("It was a workflow that runs %s.", name)
	}
	for _, o := range []struct {
		from *object
		key  string
	}{{work, "extra_data"}, {w, "extra_vars"}} {
		if vars, err := a.variables(o.from.get(o.key)); err != nil {
			with.lack("Its variables were omitted: %s.", err)
		} else {
			a.answer(p, with, vars)
		}
		a.launch(p, with, a.accepted(with, template, o.from), a.inventories[template])
	}
	a.nodeCredentials(p, with, work)
	a.templates[id+workflowSuffix] = a.templates[template]
	if approval == nil {
		with.note("Older versions of awx omit approvals from exports. If the workflow required approval, set a group under approve.")
	} else {
		with.approve = a.approvers(with)
		if with.approvalSeconds = approvalOf(approval).number("timeout"); with.approvalSeconds == 0 {
			with.note("Its approval had no timeout. A request expires after 7 days, or after approval_timeout.")
		}
	}
	a.survey(with, w)
	return with, p
}

// launchFlags has the flag with which a job template accepts each option of a workflow.
var launchFlags = map[string]string{
	"inventory": "ask_inventory_on_launch", "limit": "ask_limit_on_launch", "job_tags": "ask_tags_on_launch", "skip_tags": "ask_skip_tags_on_launch",
	"job_type": "ask_job_type_on_launch", "diff_mode": "ask_diff_mode_on_launch", "job_slice_count": "ask_job_slice_count_on_launch",
	"forks": "ask_forks_on_launch", "timeout": "ask_timeout_on_launch", "scm_branch": "ask_scm_branch_on_launch",
}

// accepted returns a workflow, its node or its schedule without the options that AWX ignores for a
// job template. It notes those on j.
func (a *awx) accepted(j *job, template string, o *object) *object {
	t := a.templates[template]
	if t == nil {
		return o
	}
	kept := *o
	kept.fields = maps.Clone(o.fields)
	for _, option := range slices.Sorted(maps.Keys(launchFlags)) {
		if t.fields[launchFlags[option]] != true && !empty(o.get(option)) {
			delete(kept.fields, option)
			j.note("As in AWX, the workflow's %s does not apply to the job template %s, which does not prompt for it.", option, t.text("name"))
		}
	}
	return &kept
}

// nodeCredentials gives a job the credentials of a workflow's node, if its template prompts for them.
func (a *awx) nodeCredentials(p *project, j *job, node *object) {
	if a.templates[target(node)].fields["ask_credential_on_launch"] != true {
		return
	}
	for _, k := range node.object("related").objects("credentials") {
		a.login(p, j, k, false)
	}
}

// survey converts the questions of a workflow.
func (a *awx) survey(j *job, w *object) {
	if spec := w.object("related").object("survey_spec"); w.flag("survey_enabled") {
		for _, q := range spec.objects("spec") {
			a.question(j, q)
		}
	}
}

// leadsTo tells whether the second step of a workflow runs when the first went well, and not
// otherwise.
func leadsTo(first, second *object) bool {
	related := first.object("related")
	if len(related.objects("failure_nodes"))+len(related.objects("always_nodes")) > 0 {
		return false
	}
	for _, n := range related.objects("success_nodes") {
		if second != nil && strings.EqualFold(n.text("identifier"), second.text("identifier")) {
			return true
		}
	}
	return false
}
