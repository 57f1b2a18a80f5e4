package importer

import (
	"maps"
	"slices"

	"volant/controller/server/jobs"
)

// approvalOf returns the approval template of a node. It has no fields if the node runs something.
func approvalOf(node *object) *object {
	return node.object("related").object("create_approval_template")
}

// linear returns the nodes of a workflow in the order of their success edges, and the only node that
// failure edges lead to, if any. The chain is nil for any other graph. every says that each job has a failure edge.
func linear(nodes []*object) (chain []*object, failure *object, every bool) {
	byID, reached := map[string]*object{}, map[*object]bool{}
	for _, n := range nodes {
		byID[n.text("identifier")] = n
	}
	edges := func(n *object, kind string) (to []*object) {
		for _, e := range n.object("related").objects(kind + "_nodes") {
			to = append(to, byID[e.text("identifier")])
		}
		return to
	}
	for _, n := range nodes {
		next, failed := edges(n, "success"), edges(n, "failure")
		if len(next) > 1 || len(failed) > 1 || edges(n, "always") != nil {
			return nil, nil, false
		}
		for _, to := range slices.Concat(next, failed) {
			reached[to] = true
		}
		for _, to := range failed {
			if failure != nil && failure != to {
				return nil, nil, false
			}
			failure = to
		}
	}
	first := slices.IndexFunc(nodes, func(n *object) bool { return !reached[n] })
	if first < 0 || reached[nil] || len(nodes) > jobs.MaxSteps {
		return nil, nil, false
	}
	every = true
	for next := nodes[first : first+1]; next != nil; next = edges(next[0], "success") {
		if next[0] == failure || slices.Contains(chain, next[0]) {
			return nil, nil, false
		}
		chain = append(chain, next[0])
		every = every && (edges(next[0], "failure") != nil) != (len(approvalOf(next[0]).fields) > 0)
	}
	rest := len(nodes) - len(chain)
	if failure == nil && rest == 0 || failure != nil && rest == 1 && edges(failure, "success") == nil && edges(failure, "failure") == nil {
		return chain, failure, every
	}
	return nil, nil, false
}

// target returns the identity of the job template that a node runs, or "".
func target(node *object) string {
	_, id := ref(node, "unified_job_template")
	if id == "" || !slices.Contains([]string{"", awxTemplate}, node.object("unified_job_template").text("type")) {
		return ""
	}
	return id
}

// steps converts a linear workflow to a job with steps. Otherwise it returns the reason.
func (a *awx) steps(w *object, nodes []*object) (j *job, p *project, why string) {
	chain, failure, every := linear(nodes)
	if chain == nil || len(approvalOf(chain[len(chain)-1]).fields) > 0 {
		return nil, nil, "Only a sequence that ends with a job, with at most one job on failure, becomes steps."
	}
	for _, n := range nodes {
		if n != failure && len(approvalOf(n).fields) > 0 {
			continue
		}
		if home := a.homes[target(n)]; home == nil || p != nil && home != p {
			return nil, nil, "Steps must be converted job templates of one project and branch."
		}
		p = a.homes[target(n)]
	}
	title, id := identity(w)
	j = &job{kind: awxWorkflow, id: id}
	p.add(j, title)
	if vars, err := a.variables(w.get("extra_vars")); err != nil {
		j.lack("Its variables were omitted: %s.", err)
	} else {
		a.setVars(p, j, vars)
	}
	a.survey(j, w)
	for _, n := range chain {
		ask := approvalOf(n)
		if len(ask.fields) == 0 {
			j.steps = append(j.steps, a.step(p, j, w, n))
			continue
		}
		if j.stepApprovers == "" {
			j.stepApprovers = a.approvers(j)
		}
		j.steps, j.approvalSeconds = append(j.steps, map[string]string{"approve": j.stepApprovers}), max(j.approvalSeconds, ask.number("timeout"))
	}
	if failure != nil {
		if j.onFailure = a.step(p, j, w, failure); !every {
			j.note("on_failure runs after any job fails. In the workflow, its failure edges started from other nodes.")
		}
	}
	if a.restricted {
		j.note("Its requesters also need the right run on the jobs of its steps.")
	}
	j.secrets = nil // the steps have them
	return j, p, ""
}

// step returns the name of the job for a node of the workflow w, which becomes j. If either
// changes the options of the node's template, that is a new job.
func (a *awx) step(p *project, j *job, w, node *object) string {
	id := target(node)
	template := a.jobs[id]
	with := template.clone()
	if vars, err := a.variables(node.get("extra_data")); err != nil {
		with.lack("Its variables were omitted: %s.", err)
	} else {
		a.answer(p, with, vars)
	}
	a.launch(p, with, a.accepted(j, id, node), a.inventories[id])
	a.launch(p, with, a.accepted(j, id, w), a.inventories[id])
	a.nodeCredentials(p, with, node)
	for _, name := range slices.Sorted(maps.Keys(j.secrets)) {
		delete(with.prompts, name)
		delete(with.vars, name)
		with.secret(name, j.secrets[name])
	}
	for _, name := range (&jobs.Job{Prompts: with.prompts}).PromptNames() {
		prompt := with.prompts[name]
		own, asked := j.prompts[name]
		_, set := j.vars[name]
		if asked && own.Type == jobs.Secret && prompt.Type != jobs.Secret {
			delete(with.prompts, name)
		} else if _, err := prompt.Value(prompt.DefaultText()); err != nil && !asked && (!set || prompt.Type == jobs.Secret) {
			j.ask(name, prompt)
		}
	}
	if with.lacks {
		j.lack("Its step %s is incomplete.", template.name)
	}
	if with.same(template) && with.notes == nil || a.stop() {
		return template.name
	}
	with.scheduled, with.description = true, "The job "+template.name+" with its options in "+j.name
	with.name = p.names.free(jobName(j.name+" "+template.name), " ")
	p.jobs = append(p.jobs, with)
	return with.name
}
