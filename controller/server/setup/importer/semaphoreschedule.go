package importer

import (
	"cmp"
	"strings"
	"time"
)

// schedule reads a schedule of a newer backup, in which schedules are separate objects.
func (s *semaphore) schedule(o *object) {
	name, template := o.text("name"), o.text("template")
	if name == "" && template == "" { // in place of one whose template is gone
		return
	}
	if s.jobs[template] == nil {
		s.note("schedule "+name, "It refers to a job that was not converted.")
		return
	}
	j, p, active := s.jobs[template].job, s.jobs[template].project, o.get("active") != false
	if o.text("checkable_repository") != "" {
		if !active {
			j.note("The schedule %s was omitted: it is disabled.", name)
			return
		}
		if j.lacks {
			j.note("The schedule %s was omitted: it is incomplete; see the notes above.", name)
			return
		}
		j.push = cmp.Or(p.settings.Branch, "main")
		j.note("The schedule %s polled for new commits. The job now runs on each push to the branch.", name)
		return
	}
	with := j.clone()
	params := o.object("task_params")
	vars, err := s.variables(params.get("environment"))
	if err != nil {
		with.lack("The variables of the schedule %s were omitted: %s.", name, err)
	} else {
		s.answer(p, with, vars, name)
	}
	s.texts(p, with, params.get("arguments"))
	s.params(with, params.object("params"))
	if inventory := cmp.Or(params.word("inventory"), params.word("inventory_name")); inventory != "" {
		s.inventory(p, with, inventory)
	}
	if params.text("inventory_id") != "" && len(params.word("inventory")+params.word("inventory_name")) == 0 {
		with.lack("The schedule %s has its own inventory, which the backup does not identify.", name)
	}
	if branch := params.text("git_branch"); branch != "" && branch != p.settings.Branch {
		with.lack("The schedule %s uses the branch %s, but a project tracks only one branch.", name, branch)
	}
	with.rest(params, map[string]string{"id": "", "project_id": "", "message": "", "version": ""})
	if o.text("type") != "run_at" {
		s.cron(p, j, name, o.text("cron_format"), active, with)
		return
	}
	t := timed{name: name, with: with}
	switch at, err := time.Parse(time.RFC3339, o.word("run_at")); {
	case !active:
		t.why = "it is disabled"
	case err != nil:
		t.why = "it runs only once, and the backup does not say when"
	case !at.After(s.now):
		t.why = "its time has passed"
	default:
		t.times = []schedule{once(at.UTC())}
	}
	s.setSchedule(p, j, t)
}

func (s *semaphore) cron(p *project, j *job, name, text string, active bool, with *job) {
	times, why := fromCron(text, "UTC")
	if times.Zone == "UTC" && !strings.Contains(text, "TZ=") {
		s.inUTC = append(s.inUTC, j.name+" "+name)
	}
	t := timed{name: name, with: with, why: why}
	if why == "" {
		t.times = []schedule{times}
	}
	if !active {
		t.why = "it is disabled"
	}
	s.setSchedule(p, j, t)
}
