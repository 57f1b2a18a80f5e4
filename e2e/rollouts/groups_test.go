package rollouts

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/web/client"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
)

func TestWavesOfGroups(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "4")
	dir := t.TempDir()
	const job = "jobs:\n  site: {playbook: site.yml, inventory: hosts, rollout: {%s}}\n"
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{
		"volant.yml": fmt.Sprintf(job, "waves: [canary, 100%]"),
		"hosts":      read(t, l.Inventory()) + "\n[lb]\nh1\n[app]\nh2 zone=b\nh3 zone=a\n[db]\nh4\n",
		"site.yml": strings.ReplaceAll(`
- {hosts: db, gather_facts: false, tasks: [template: {src: app.j2, dest: DIR/db}]}
- {hosts: app, gather_facts: false, tasks: [{shell: "true", run_once: true}]}
- {hosts: lb, gather_facts: false, tasks: [template: {src: app.j2, dest: DIR/lb}]}
- {hosts: all, gather_facts: false, tasks: [template: {src: app.j2, dest: "DIR/{{ inventory_hostname }}"}]}
`, "DIR", dir),
	})
	s.serve(l, "")
	describe := func(stages []client.Stage) (text string) {
		for _, stage := range stages {
			text += stage.Name + ": " + strings.Join(stage.Hosts, " ") + "|"
		}
		return text
	}

	for rollout, want := range map[string]string{
		"waves: [canary, 100%]":                              "Canary: h2|Remaining hosts: h1 h3 h4|",
		"waves: [{canary: app}, {hosts: 'all:!lb'}, 100%]":   "Canary of app: h2|Hosts of all:!lb: h3 h4|Remaining hosts: h1|",
		"waves: [{hosts: db}, {hosts: app}, 100%], by: zone": "Hosts of db, zone b: h2|Hosts of db, no zone: h4|Hosts of app, zone a: h3|No zone: h1|",
	} {
		s.commit(map[string]string{"volant.yml": fmt.Sprintf(job, rollout), "app.j2": "previewed " + rollout})
		s.sync()
		var request struct{ ID int64 }
		s.call("jobs/infra/site/launch", `{"plan": true, "check": true}`, &request)
		path := fmt.Sprint("/api/v2/requests/", request.ID)
		s.shows(path, `"status":"finished"`)
		var preview struct {
			Run   string `json:"run_id"`
			Waves []client.Stage
		}
		if body := s.user.Get(s.url + path + "/plan").Body; json.Unmarshal([]byte(body), &preview) != nil || describe(preview.Waves) != want {
			t.Fatalf("%s: expected the preview to have %s, got %s", rollout, want, body)
		}
		s.shows("/runs/"+preview.Run+"/plan", preview.Waves[1].Name)

		if p, _ := s.await(s.rollOut(rollout), model.PipelineSucceeded); describe(p.Stages) != want {
			t.Errorf("%s: expected %s, got %s", rollout, want, describe(p.Stages))
		}
	}

	s.commit(map[string]string{"volant.yml": fmt.Sprintf(job, "waves: [{canary: app}, 100%]")})
	path := s.rollOut("shown")
	s.await(path, model.PipelineSucceeded)
	s.expectOutput("  On h1, h3, h4\n", "pipeline", "show", filepath.Base(path))
	s.commit(map[string]string{"app.j2": "next"})
	s.sync()
	s.expectOutput("Waves:\n  1. Canary of app: h2\n  2. Remaining hosts: h1, h3, h4\n\nPlan: ", "plan", "infra/site")

	before := read(t, dir+"/h2")
	s.commit(map[string]string{"volant.yml": fmt.Sprintf(job, "waves: [canary, {hosts: ap}, 100%]")})
	if p, _ := s.await(s.rollOut("refused"), model.PipelineFailed); !strings.Contains(p.Message, `"ap" of a wave matches no host`) || read(t, dir+"/h2") != before {
		t.Errorf("expected a refusal before any change, got %+v", p)
	}
}

// expectOutput runs a command of the client, which must succeed and print a text.
func (s *site) expectOutput(text string, args ...string) {
	s.t.Helper()
	var token struct{ Secret string }
	s.call("account/tokens", fmt.Sprintf(`{"name": %q, "scope": "admin"}`, args[0]), &token)
	home := s.t.TempDir()
	file := filepath.Join(home, "token")
	if err := os.WriteFile(file, []byte(token.Secret), 0o600); err != nil {
		s.t.Fatal(err)
	}

	cmd := exec.CommandContext(s.t.Context(), filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), append(args, "--on", s.url)...)
	cmd.Dir, cmd.Env = home, append(harness.ServerEnviron(home), "VOLANT_REPORT_TOKEN_FILE="+file)
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), text) {
		s.t.Errorf("expected volant %v to print %q, got %v:\n%s", args, text, err, out)
	}
}

func TestGateWaitsForItsRange(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "3")
	dir := t.TempDir()
	const job = "jobs:\n  site: {playbook: site.yml, inventory: hosts, rollout: {waves: [canary, 100%%], gates: [{name: errors, query: '%s', max: 0.5}]}}\n"
	s := newSite(l, map[string]string{
		"volant.yml": fmt.Sprintf(job, "avg_over_time(probe_error_ratio[1h])"),
		"site.yml":   `[{hosts: all, gather_facts: false, tasks: [template: {src: app.j2, dest: "` + dir + `/{{ inventory_hostname }}"}]}]`,
	}, nil, func(host string) string {
		text, _ := os.ReadFile(dir + "/" + host) // it is missing before the first release
		return string(text)
	})
	s.startPrometheus()

	path := s.rollOut("good")
	s.shows(path, `"verdict":"waiting"`)
	s.shows(strings.TrimPrefix(path, "/api/v2"), "The query reads back 1h")
	s.call(strings.TrimPrefix(path, "/api/v2/")+"/cancel", "{}", nil)
	s.await(path, model.PipelineCanceled)

	// At the end of the wave, all samples in the range are good ones from before it.
	s.commit(map[string]string{"volant.yml": fmt.Sprintf(job, "min_over_time(probe_error_ratio[10s])")})
	if p, body := s.await(s.rollOut("error"), model.PipelineHalted); len(p.Stages[1].Attempts) != 0 || !strings.Contains(p.Message, `"errors" failed`) {
		t.Errorf("expected the gate to stop the release after the canary, got %s", body)
	}
}
