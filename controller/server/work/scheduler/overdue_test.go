package scheduler

import (
	"maps"
	"testing"
	"time"

	"volant/internal/testkit/storetest"
)

func TestSuccessesCountTimesInsideWindows(t *testing.T) {
	f := newFixture(t, "[]")
	f.now = start.Add(90 * time.Minute)
	f.define(`site: {playbook: site.yml, schedules: [{every: 1h}, {every: 10m, check: true}]},
  night: {playbook: site.yml, windows: ["01:00-03:00 UTC"], schedules: {every: 1h}},
  web: {playbook: site.yml, limit: web, schedules: [{every: 2h}, {every: 1h}]},
  watch: {playbook: site.yml, schedules: {every: 10m, check: true}}`)
	ran := f.now.Add(-6*time.Hour - time.Minute)
	for _, job := range []string{"site", "night", "web"} {
		storetest.Exec(t, f.DB, "INSERT INTO jobs (name, run, at) VALUES ($1, 'a', 0)", "infra/"+job)
		for id, state := range map[string]string{"a": "ok", "b": "failed"} {
			storetest.Exec(t, f.DB, `INSERT INTO runs (id, job, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id, branch, dirty, checked, limited,
				variables, tasks, ok, changed, failed, unreachable, states, size, modified, error)
				VALUES ($1, (SELECT id FROM jobs WHERE name = $2), '', '', $3, 0, $4, $4, '', '', '', '', '', '', false, false, '', '', 0, 0, 0, 0, 0, '', 0, 0, '')`,
				id+job, "infra/"+job, state, ran.UnixMilli())
		}
	}
	got, err := f.Successes(t.Context())
	must(t, err)
	last := time.UnixMilli(ran.UnixMilli())
	if want := (map[string]Success{"infra/site": {last, 6}, "infra/night": {last, 1}, "infra/web": {Missed: 6}}); !maps.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
