package importer

import (
	"maps"
	"reflect"
	"slices"

	"volant/controller/server/setup/jobs"
)

// approvalOf returns the approval template of a node. It has no fields if the node runs something.
func approvalOf(node *object) *object {
	return node.object("related").object("create_approval_template")
}

func isApproval(node *object) bool { return len(approvalOf(node).fields) > 0 }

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
			// A node that waits for all of its parents to fail never runs.
			if failure != nil && (failure != to || failure.flag("all_parents_must_converge")) {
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
		every = every && (edges(next[0], "failure") != nil) != isApproval(next[0])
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
func (a *awx) steps(w *object, nodes []*object) (c *converted, why string) {
	chain, failure, every := linear(nodes)
	if chain == nil || isApproval(chain[len(chain)-1]) {
		return nil, "Only a sequence that ends with a job, with at most one job on failure, becomes steps."
	}
	var p *project
	for _, n := range nodes {
		if n != failure && isApproval(n) {
			continue
		}
		template := a.jobs[target(n)]
		if template == nil || p != nil && template.project != p {
			return nil, "Steps must be converted job templates of one project and branch."
		}
		p = template.project
	}
	title, id := identity(w)
	j := &job{kind: awxWorkflow, id: id}
	p.add(j, title)
	a.literalVars(p, j, a.varsOf(j, w, "extra_vars"), title)
	a.survey(j, w)
	j.note("Results of set_stats do not override the variables and prompts of later steps, as they did in AWX.")
	for _, n := range chain {
		if !isApproval(n) {
			j.steps = append(j.steps, a.step(p, j, w, n))
			continue
		}
		if j.stepApprovers == "" {
			j.stepApprovers = a.approvers(j)
		}
		j.steps, j.approvalSeconds = append(j.steps, map[string]string{"approve": j.stepApprovers}), max(j.approvalSeconds, approvalOf(n).number("timeout"))
	}
	if failure != nil {
		j.onFailure = a.step(p, j, w, failure)
		if !every {
			j.lack("on_failure runs after any job fails. In the workflow, its failure edges started from other nodes.")
		}
	}
	if a.restricted {
		j.note("Its requesters also need the right run on the jobs of its steps.")
	}
	j.secrets = nil // the steps have them
	return &converted{job: j, project: p, source: w, applySchedule: func(with *job, s *object) {
		a.answers(p, with, w, s)
		if _, _, ok := j.overrides(with); !ok || !reflect.DeepEqual(a.accept(with, w, s).fields, w.fields) {
			with.lack("The schedule %s changes options that only the jobs of the steps can have.", s.text("name"))
		}
	}}, ""
}

// step returns the name of the job for a node of the workflow w, which becomes j. If either
// changes the options of the node's template, that is a new job.
func (a *awx) step(p *project, j *job, w, node *object) string {
	template := a.jobs[target(node)]
	with := template.clone()
	a.configure(p, with, template.source, node, w)
	with.dropNotes(template.job)
	maps.DeleteFunc(with.secrets, func(name, _ string) bool { // the workflow's values would not override them
		_, set := j.vars[name]
		_, asked := j.prompts[name]
		return set || asked
	})
	for name, secret := range j.secrets {
		delete(with.prompts, name)
		delete(with.vars, name)
		put(&with.secrets, name, secret)
	}
	maps.DeleteFunc(with.prompts, func(name string, prompt jobs.Prompt) bool { // an encrypted value is no valid answer
		return !a.isPlain(name, j.vars[name]) || !a.isPlainAnswer(name, prompt, j.prompts[name].Default)
	})
	a.answerPrivateDefaults(with)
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
	if with.same(template.job) || a.stop() {
		j.notes = append(j.notes, with.notes...)
		return template.name
	}
	with.scheduled, with.description = true, "The job "+template.name+" with its options in "+j.name
	with.name = p.names.free(jobName(j.name+" "+template.name), " ")
	p.jobs = append(p.jobs, with)
	return with.name
}
