package importer

import (
	"strings"
)

// schedule follows one. id is that of its template, if it stands there.
func (a *awx) schedule(s *object, id string) {
	name := s.text("name")
	target := s.object("unified_job_template")
	title, kind := target.text("name"), target.text("type")
	if id == "" {
		if _, id = identity(target); kind == awxWorkflow {
			id += workflowSuffix
		}
	}
	key := id + "\x00" + name
	if kind != "" && kind != awxTemplate && kind != awxWorkflow {
		key = kind + "\x00" + key
	}
	if a.seen[key] {
		return
	}
	a.seen[key] = true
	switch kind {
	case awxTemplate, awxWorkflow, "":
	case "project":
		a.note("schedule "+name, "It updates the project %s. Set poll or webhook of the project in server.yml.", title)
		return
	default:
		a.note("schedule "+name, "It runs %s (%s), which is not supported.", title, strings.ReplaceAll(kind, "_", " "))
		return
	}
	j, p := a.jobs[id], a.homes[id]
	if j == nil {
		a.note("schedule "+name, "It refers to a job that was not converted.")
		return
	}
	with := j.clone()
	if vars, err := a.variables(s.get("extra_data")); err != nil {
		with.lack("The variables of the schedule %s were omitted: %s.", name, err)
	} else {
		a.answer(p, with, vars)
	}
	options := s
	if j.kind == awxWorkflow {
		options = a.accepted(j, id, s)
	}
	a.launch(p, with, options, a.inventories[id])
	for _, k := range s.object("related").objects("credentials") {
		a.login(p, with, k, false)
	}
	if _, _, ok := j.overrides(with); !ok && j.steps != nil {
		with.lack("The schedule %s changes options that only the jobs of the steps can have.", name)
	}
	s.text("description")
	times, why := fromRules(s.text("rrule"), a.now)
	if on, ok := s.get("enabled").(bool); ok && !on {
		why = "it is disabled"
	}
	with.rest(s, awxReasons)
	a.setSchedule(p, j, timed{name: name, with: with, times: times, why: why})
}
