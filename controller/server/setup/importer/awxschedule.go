package importer

import (
	"strings"
)

// schedule converts a schedule. id identifies its template if the schedule is nested in one.
func (a *awx) schedule(s *object, id string) {
	name := s.text("name")
	target := s.object("unified_job_template")
	title, kind := target.text("name"), target.text("type")
	if id == "" {
		_, id = identity(target)
		if kind == awxWorkflow {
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
	c := a.jobs[id]
	if c == nil {
		a.note("schedule "+name, "It refers to a job that was not converted.")
		return
	}
	with := c.clone()
	c.applySchedule(with, s)
	with.dropNotes(c.job)
	s.text("description")
	times, why := fromRules(s.text("rrule"), a.now)
	if disabled(s) {
		why = "it is disabled"
	}
	with.rest(s, awxReasons())
	if why == "" {
		a.noteOnce("schedules", "They skip a run if the previous one has not finished or the server is down. To run it later, as AWX does, set overlap: queue and missed: once.")
	}
	a.setSchedule(c.project, c.job, timed{name: name, with: with, times: times, why: why})
}
