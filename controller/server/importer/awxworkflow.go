package importer

import (
	"strings"
)

// workflowSuffix tells a workflow from a job template of the same name.
const workflowSuffix = "\x00workflow"

// workflow follows a workflow job template. One with a single job becomes a job, also where
// somebody has to approve it first; others have no counterpart.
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
		if ask := n.object("related").object("create_approval_template"); len(ask.fields) > 0 {
			approval = n
			steps = append(steps, "approval "+ask.text("name"))
			continue
		}
		name, _ := ref(n, "unified_job_template")
		work = n
		steps = append(steps, name)
	}
	name, target := "", ""
	if work != nil {
		name, target = ref(work, "unified_job_template")
	}
	j, p := a.jobs[target], a.homes[target]
	simple := len(nodes) == 1 && approval == nil || len(nodes) == 2 && approval != nil && leadsTo(approval, work)
	if j == nil || !simple {
		a.note("workflow "+title, "Its steps were: %s. Workflows are not supported; a job can run several playbooks in sequence.", quoted(steps))
		for _, s := range related.objects("schedules") {
			a.seen[id+workflowSuffix+"\x00"+s.text("name")] = true
			a.note("schedule "+s.text("name"), "It runs the workflow %s, which was not converted.", title)
		}
		return
	}
	with := j.clone()
	with.kind, with.id = awxWorkflow, id
	a.launchOptions(p, with, w)
	with.describe(w.text("description"))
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
		a.launch(p, with, o.from, a.inventories[target])
	}
	if approval == nil {
		with.note("Older versions of awx omit approvals from exports. If the workflow required approval, set a group under approve.")
	} else {
		with.approve = a.approvers(with)
		if with.approvalSeconds = approval.object("related").object("create_approval_template").number("timeout"); with.approvalSeconds == 0 {
			with.note("Its approval had no timeout. A request expires after 7 days, or after approval_timeout.")
		}
	}
	if spec := related.object("survey_spec"); w.flag("survey_enabled") {
		for _, q := range spec.objects("spec") {
			a.question(with, q)
		}
	}
	a.others(with, related, nil)
	w.text("description")
	with.rest(w, awxReasons)
	id += workflowSuffix
	a.jobs[id], a.homes[id], a.inventories[id] = with, p, a.inventories[target]
	for _, s := range related.objects("schedules") {
		a.schedule(s, id)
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
