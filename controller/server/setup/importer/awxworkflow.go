package importer

// workflowSuffix tells a workflow from a job template of the same name.
const workflowSuffix = "\x00workflow"

// workflow converts a workflow job template. One with a single job becomes a job, even if an approval precedes
// it. Other linear ones become steps.
func (a *awx) workflow(w *object) {
	title, id := identity(w)
	related := w.object("related")
	nodes := related.objects("workflow_nodes")
	var c *converted
	var why string
	chain, failure, _ := linear(nodes)
	if n := len(chain); failure == nil && (n == 1 || n == 2 && isApproval(chain[0])) && a.jobs[target(chain[n-1])] != nil {
		c = a.single(w, chain)
	} else {
		c, why = a.steps(w, nodes)
	}
	if c == nil {
		var steps []string
		for _, n := range nodes {
			name, _ := ref(n, "unified_job_template")
			if isApproval(n) {
				name = "approval " + approvalOf(n).text("name")
			}
			steps = append(steps, name)
		}
		a.note("workflow "+title, "It was not converted. Its steps were: %s. %s", quoted(steps), why)
		for _, s := range related.objects("schedules") {
			a.seen[id+workflowSuffix+"\x00"+s.text("name")] = true
			a.note("schedule "+s.text("name"), "It runs the workflow %s, which was not converted.", title)
		}
		return
	}
	a.others(c.job, related, nil)
	c.describe(w.text("description"))
	c.rest(w, awxReasons())
	a.jobs[id+workflowSuffix] = c
	for _, s := range related.objects("schedules") {
		a.schedule(s, id+workflowSuffix)
	}
}

// single converts a workflow whose chain is one job, or an approval and a job.
func (a *awx) single(w *object, chain []*object) *converted {
	title, id := identity(w)
	node := chain[len(chain)-1]
	template := a.jobs[target(node)]
	p, t, j := template.project, template.source, template.clone()
	j.kind, j.id = awxWorkflow, id
	p.add(j, title)
	if j.name == title {
		j.note("It was a workflow that runs %s.", t.text("name"))
	}
	configure := func(j *job, w *object) {
		a.configure(p, j, t, node, w)
		a.literalVars(p, j, a.varsOf(j, w, "extra_vars"), title)
		for name, prompt := range j.prompts { // a workflow does not ask the questions of its template
			if v, err := prompt.Value(prompt.DefaultText()); err == nil && prompt.Default != nil {
				put(&j.vars, name, v)
				delete(j.prompts, name)
			}
		}
		j.noteNames("Unlike the workflow, it asks the template's questions that have no default: %s.", sortedKeys(j.prompts))
		a.survey(j, w)
		j.dropNotes(template.job)
	}
	configure(j, w)
	a.launchOptions(p, j, t, w)
	if len(chain) == 1 {
		j.note("Older versions of awx omit approvals from exports. If the workflow required approval, set a group under approve.")
	} else {
		j.approve = a.approvers(j)
		if j.approvalSeconds = approvalOf(chain[0]).number("timeout"); j.approvalSeconds == 0 {
			j.note("Its approval had no timeout. A request expires after 7 days, or after approval_timeout.")
		}
	}
	return &converted{job: j, project: p, source: w, applySchedule: func(with *job, s *object) {
		configure(with, a.accept(with, w, s))
		a.answers(p, with, w, s)
	}}
}
