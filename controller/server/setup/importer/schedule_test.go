package importer

import "testing"

func TestSemaphoreSingleAndDisabledSchedules(t *testing.T) {
	r := convert(t, `{"meta": {}, "repositories": [{"name": "r", "git_url": "https://git.example.com/r.git"}],
		"templates": [{"name": "site", "playbook": "site.yml", "repository": "r", "allow_parallel_tasks": true,
			"allow_override_branch_in_task": true, "task_params": {"allow_override_tags": true}}],
		"schedules": [
			{"name": "once", "template": "site", "type": "run_at", "run_at": "2027-01-15T02:00:00+01:00", "task_params": {"params": {"limit": ["db"]}}},
			{"name": "same", "template": "site", "type": "run_at", "run_at": "2027-01-15T01:00:00Z", "task_params": {"params": {"limit": ["db"]}}},
			{"name": "past", "template": "site", "type": "run_at", "run_at": "2020-01-15T02:00:00Z"},
			{"name": "off", "template": "site", "type": "run_at", "run_at": "2027-02-15T02:00:00Z", "active": false},
			{"name": "commits", "template": "site", "checkable_repository": "r", "active": false}]}`)
	j := read(t, r)["site"]
	if len(j.Schedules) != 1 || j.Schedules[0].At != "2027-01-15 01:00" || j.Schedules[0].Zone != "UTC" || j.Schedules[0].Limit.Value != "db" || j.Push != "" {
		t.Errorf("want one run on db at 01:00 UTC and no push, got\n%s", all(r))
	}
	if !j.Concurrent || !j.Launch.Ref || !j.Launch.Tags || j.Launch.SkipTags {
		t.Errorf("want a concurrent job with the launch options ref and tags, got\n%s", all(r))
	}
}
