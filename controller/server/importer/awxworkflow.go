package importer

import (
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
		a.launch(p, with, o.from, a.inventories[template])
	}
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
