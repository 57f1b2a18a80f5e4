package executor

import (
	"strings"
	"testing"

	"volant/controller/server/model"
)

func TestScheduledRunsGetTheVariablesOfAWX(t *testing.T) {
	e, _, _ := inDirectory(t, `jobs:
  site:
    playbook: site.yml
    schedules: [{name: nightly, every: 1d}, {every: 1h, check: true}, {name: web, every: 2h, limit: web}]`)
	for want, o := range map[string]model.Options{"nightly": {}, "site": {Check: true}, "web": {Schedule: "web"}} {
		q, err := e.newRequest(model.RunSpec{Project: "infra", Job: "site", Options: o, Requester: model.Trigger(model.BySchedule)}, nil)
		must(t, err)
		got := strings.Join(e.requestEnviron(q), "\n")
		if !strings.Contains(got, `"awx_schedule_name":"`+want+`"`) || !strings.Contains(got, `"tower_job_launch_type":"scheduled"`) || strings.Contains(got, "user_name") {
			t.Errorf("expected the schedule %s and no user, got\n%s", want, got)
		}
	}
}
