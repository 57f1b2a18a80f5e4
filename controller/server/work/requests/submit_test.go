package requests_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/core"
	"volant/controller/server/work/runspec"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// TestAnswersAreNotTemplates: the answer to a prompt is text, and is never evaluated on the server.
func TestAnswersAreNotTemplates(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, `jobs:
  site:
    playbook: site.yml
    vars: {own: "{{ 1 }}"}
    secrets: {password: db}
    prompts: {motd: {}, pin: {type: secret}, kept: {default: "{{ own }}"}}
`)
		const template = `{{ lookup("pipe", "id") }}`
		q := worktest.Ask(ana, t, r, model.Options{Answers: map[string]string{"motd": template, "pin": template, "kept": "{{ own }}"}})
		spec, project, err := r.Requests.Admit(ana, r.StateOf(t, q.ID))
		must(t, err)
		_, texts, err := r.Executor.Command(ana, spec, project, r.Requests.Unseal(q))
		must(t, err)
		var got map[string]any
		if err := json.Unmarshal([]byte(texts.Texts[0]), &got); err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]string{"motd": template, "pin": template, "password": "{{ hunter22 }}"} {
			if v, _ := got[name].(map[string]any); v["__ansible_unsafe"] != want {
				t.Errorf("%s may be a template: %v", name, got[name])
			}
		}
		if got["own"] != "{{ 1 }}" || got["kept"] != "{{ own }}" {
			t.Errorf("values of the project are none any more: %v", got)
		}
		for _, limit := range []string{"@/etc/passwd", "web, @/etc/passwd", "web:@/etc/passwd"} {
			if _, err := r.Requests.Submit(ana, "infra", "site", model.Options{Limit: limit, Answers: map[string]string{"pin": "1"}}, ""); err == nil {
				t.Errorf("the limit %q names a file of the server", limit)
			}
		}
	})
}

// TestFirstRunOfJobRunsAlone: the hosts of a job are unknown before its first run, so it runs
// alone.
func TestFirstRunOfJobRunsAlone(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n  other: {playbook: site.yml}\n  beside: {playbook: site.yml, parallel: true}\n")
		running := r.StateOf(t, worktest.Ask(ana, t, r, model.Options{}).ID)
		for job, free := range map[string]bool{"site": false, "other": false, "beside": true} {
			d, err := r.Requests.Decide(t.Context(), &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: job}}, nil, []*model.Request{running})
			if err != nil || (d.Wait == "") != free {
				t.Errorf("%s beside a first run: %q, %v", job, d.Wait, err)
			}
		}
	})
}

func TestProgramMayRequestEqualRuns(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, prompts: {a: {}}}\n")
		answers := model.Options{Answers: map[string]string{"a": "x"}}
		if a, b := worktest.Ask(ana, t, r, answers), worktest.Ask(ana, t, r, answers); a.ID == b.ID {
			t.Error("a program gets one run for two requests")
		}
	})
}

// TestInvalidOptionsAreRefused: options that no run could be given are refused when they are
// requested.
func TestInvalidOptionsAreRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		for want, o := range map[string]model.Options{
			"100000 characters":        {Limit: strings.Repeat("a,", 50_000)},
			"not valid text":           {Limit: "a\x00b"},
			`"web1\nweb2" cannot be`:   {Hosts: []string{"web1\nweb2"}},
			`" web1" cannot be`:        {Hosts: []string{"web1", " web1"}},
			"list of hosts is empty":   {Hosts: []string{}},
			"does not select any host": {Limit: " "},
			`"" cannot be`:             {Hosts: []string{""}},
		} {
			if _, err := r.Requests.Submit(ana, "infra", "site", o, ""); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
		if _, err := r.Requests.Submit(ana, "infra", "site", model.Options{}, strings.Repeat("ä", runspec.MaxReason+1)); err == nil {
			t.Error("a reason may be a book")
		}
	})
}

// TestRequestsSurviveInvalidFile: pending requests survive a server start while volant.yml has
// an error.
func TestRequestsSurviveInvalidFile(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := worktest.Ask(ana, t, r, model.Options{})
		path := filepath.Join(r.Settings.Projects["infra"].Path, "volant.yml")
		good, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(path, []byte("jobs: ["), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		r.Projects = projects.New(r.Projects.Config) // as after a start
		r.Projects.Now = r.Now
		worktest.Step(t, r)
		if got := r.StateOf(t, q.ID); got.State != model.RequestQueued {
			t.Errorf("it is %s: %s", got.State, got.Error)
		}
		if err := os.WriteFile(path, good, 0o600); err != nil {
			t.Fatal(err)
		}
		*now = now.Add(2 * core.PollInterval)
		worktest.Step(t, r)
		if got := r.StateOf(t, q.ID); got.State != model.RequestRunning {
			t.Errorf("with a good file it is %s: %s", got.State, got.Error)
		}
	})
}

// TestRunWithoutApproverIsRefused: a run that no user can approve is refused.
func TestRunWithoutApproverIsRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: nobody}\n")
		if _, err := r.Requests.Submit(ana, "infra", "site", model.Options{}, ""); err == nil || !strings.Contains(err.Error(), "the group nobody has no members") {
			t.Error(err)
		}
		if p := r.Projects.List()[0]; len(p.Warnings) != 1 {
			t.Errorf("the page says %q", p.Warnings)
		}
	})
}
