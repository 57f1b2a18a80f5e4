package executor_test

import (
	"os/exec"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestScheduledRunsGetTheVariablesOfAWX(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := worktest.InDirectory(t, `jobs:
  site:
    playbook: site.yml
    schedules: [{name: nightly, every: 1d}, {every: 1h, check: true}, {name: web, every: 2h, limit: web}]`)
		for want, o := range map[string]model.Options{"nightly": {}, "site": {Check: true}, "web": {Schedule: "web"}} {
			q, err := e.Requests.NewRequest(model.RunSpec{Project: "infra", Job: "site", Options: o, Requester: model.Trigger(model.BySchedule)}, nil)
			must(t, err)
			got := strings.Join(e.Executor.RequestEnviron(q), "\n")
			if !strings.Contains(got, `"awx_schedule_name":"`+want+`"`) || !strings.Contains(got, `"tower_job_launch_type":"scheduled"`) || strings.Contains(got, "user_name") {
				t.Errorf("expected the schedule %s and no user, got\n%s", want, got)
			}
		}
	})
}

func TestSecretFilesKeepBinaryContent(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := worktest.InDirectory(t, "jobs: {site: {playbook: site.yml}}")
		for secret, want := range map[string]string{
			"\x05\x02\x00\n\x01": "\x05\x02\x00\n\x01",
			"\x30\x82\xfe\r\n":   "\x30\x82\xfe\r\n",
			"token\n":            "token",
			"first\nsecond":      "first\nsecond\n",
		} {
			e.Edit(t, "secret", secret)
			files, got := &osuser.Files{}, &strings.Builder{}
			_, err := e.Executor.JobEnviron(t.Context(), "infra", &model.Definition{Env: map[string]model.EnvVar{"FILE": {Secret: "db", File: true}}}, files)
			cmd := exec.CommandContext(t.Context(), "sh", "-c", `cat "$FILE"`)
			cmd.Env, cmd.Stdout = cmd.Environ(), got
			must(t, err, files.Start(cmd), cmd.Wait())
			if got.String() != want {
				t.Errorf("secret %q: expected the file to have %q, got %q", secret, want, got)
			}
		}
	})
}

func TestCheckAfterARepairHasItsOwnTrigger(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		for check, want := range map[bool]string{false: "remediation", true: "verification"} {
			q := &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "site", Definition: &model.Definition{}, Requester: model.Trigger(model.ByRemediation)}}
			q.Options.Check = check
			if got := strings.Join(e.Executor.RequestEnviron(q), "\n"); !strings.Contains(got, `"volant_run_trigger":"`+want+`"`) {
				t.Errorf("expected the trigger %s, got %s", want, got)
			}
		}
	})
}
