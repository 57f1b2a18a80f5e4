package jobruns_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/setup/settings"
	"volant/controller/server/work/notify"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// stagesSite is a server whose playbooks append lines to a log.
type stagesSite struct {
	*fixture
	work string
}

// newStagesSite has the hosts h1 to h3. WORK in a file stands for a directory outside the project.
func newStagesSite(t *testing.T, files map[string]string, with ...func(*settings.Settings)) *stagesSite {
	t.Helper()
	s := &stagesSite{bareFixture(t), t.TempDir()}
	files["hosts"] = "h1\nh2\nh3\n[all:vars]\nansible_connection=local\n"
	for name, text := range files {
		s.putFile(filepath.Join(s.project, name), strings.ReplaceAll(text, "WORK", s.work))
	}
	if len(with) > 0 {
		s.with = with[0]
	}
	s.start()
	t.Cleanup(func() { s.stop() })
	return s
}

func (s *stagesSite) api(who, path, body string, result any) {
	s.t.Helper()
	if err := s.people[who].Call(s.address+"/api/v2"+path, body, result); err != nil {
		s.t.Fatal(err)
	}
}

func (s *stagesSite) launch(job, body string) (id int64) {
	s.t.Helper()
	var q struct{ ID int64 }
	s.api("ana", "/jobs/infra/"+job+"/launch", body, &q)
	return q.ID
}

type pipelineView struct {
	Status, Message string
	Counts          struct{ OK, Changed, Failed int } `json:"host_counts"`
	Stages          []struct {
		Status, Message string
		Hosts           []string
		Attempts        []struct {
			Request int64 `json:"request_id"`
		}
	}
}

func (s *stagesSite) reaches(id int64, status string) (p pipelineView) {
	s.t.Helper()
	if !testwait.Poll(testwait.Timeout, func() bool {
		p = pipelineView{}
		return s.people["ana"].Call(fmt.Sprint(s.address, "/api/v2/pipelines/", id), "", &p) == nil && p.Status == status
	}) {
		s.t.Fatalf("expected pipeline %d to be %s, got %+v", id, status, p)
	}
	return p
}

// expectLog compares the log with lines in any order, and empties it.
func (s *stagesSite) expectLog(want ...string) {
	s.t.Helper()
	text, _ := os.ReadFile(filepath.Join(s.work, "log")) // missing if nothing ran
	got := slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" })
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.t.Fatalf("got the log %q, want %q", got, want)
	}
	s.putFile(filepath.Join(s.work, "log"), "")
}

func TestStepsPassResultsAndResume(t *testing.T) {
	t.Parallel()
	s := newStagesSite(t, map[string]string{
		"volant.yml": `defaults: {inventory: hosts}
jobs:
  release: {prompts: {version: {}}, steps: [build, {approve: leads}, deploy], on_failure: report}
  build: {playbook: build.yml}
  deploy: {playbook: deploy.yml, vars: {own: kept}}
  report: {playbook: report.yml}
`,
		"build.yml": `- hosts: all
  gather_facts: false
  tasks:
    - raw: echo build {{ inventory_hostname }} >> WORK/log
    - set_stats:
        data: {artifact: "app-{{ version }}", text: [!unsafe "{{ 6 * 7 }}"], own: replaced, ansible_connection: ssh, db_password: hunter22}
`,
		"deploy.yml": `- hosts: all
  gather_facts: false
  tasks:
    - raw: test -e WORK/fixed && echo 'deploy {{ inventory_hostname }} {{ artifact }} {{ text[0] }} {{ own }} {{ db_password is defined }}' >> WORK/log
`,
		"report.yml": "- hosts: all\n  gather_facts: false\n  tasks:\n    - raw: echo report {{ volant_failed_step }} {{ artifact }} >> WORK/log\n",
	})
	_, page := s.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	s.join("ben", harness.ServerInvitation(page))

	id := s.launch("release", `{"limit": "h2", "answers": {"version": "7"}}`)
	s.reaches(id, "awaiting_approval")
	s.expectLog("build h2")
	if page := s.says(fmt.Sprint("/pipelines/", id), "app-7", "db_password", "it contains a secret"); strings.Contains(page, "hunter22") {
		t.Error("expected the approver's page to have no secret")
	}
	s.api("ben", fmt.Sprint("/pipelines/", id, "/approve"), "{}", nil)
	s.reaches(id, "failed")
	s.expectLog("report deploy app-7")

	s.putFile(filepath.Join(s.work, "fixed"), "")
	s.api("ana", fmt.Sprint("/pipelines/", id, "/resume"), "{}", nil)
	s.reaches(id, "succeeded")
	s.expectLog("deploy h2 app-7 {{ 6 * 7 }} kept False")

	s.reaches(s.launch("release", `{"check": true}`), "succeeded")
	s.expectLog()
}

func TestStepsWithPlansAndSlices(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newStagesSite(t, map[string]string{
		"volant.yml": `defaults: {inventory: hosts, playbook: site.yml}
jobs:
  release: {steps: [build, {approve: leads}, planned, waves]}
  build: {playbook: build.yml, slices: 2}
  planned: {approve: leads, plan: true, slices: 2, vars: {step: planned}}
  waves: {rollout: {waves: [1, 100%]}, vars: {step: waves}}
`,
		"build.yml": "- hosts: all\n  gather_facts: false\n  tasks:\n    - set_stats: {data: {artifact: app}, aggregate: false}\n",
		"site.yml":  "- hosts: h1,h2\n  gather_facts: false\n  tasks:\n    - shell: echo {{ step }} {{ inventory_hostname }} {{ artifact }} >> WORK/log\n",
	})
	_, page := s.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	s.join("ben", harness.ServerInvitation(page))
	id := s.launch("release", "{}")
	s.reaches(id, "awaiting_approval")
	s.api("ben", fmt.Sprint("/pipelines/", id, "/approve"), "{}", nil)
	var p pipelineView
	testwait.Until(t, "the request of the step", func() bool { s.api("ana", fmt.Sprint("/pipelines/", id), "", &p); return len(p.Stages[2].Attempts) > 0 })
	step := fmt.Sprint("/requests/", p.Stages[2].Attempts[0].Request)
	s.says(step, "Plan digest", "app &gt;&gt;", "Result artifact")
	s.expectLog()
	var q struct{ Digest string }
	s.api("ben", step, "", &q)
	s.api("ben", step+"/approve", fmt.Sprintf(`{"digest": %q}`, q.Digest), nil)
	s.reaches(id, "succeeded")
	s.expectLog("planned h1 app", "planned h2 app", "waves h1 app", "waves h2 app")
}

func TestSlicesAreOneRunOfTheJob(t *testing.T) {
	t.Parallel()
	s := newStagesSite(t, map[string]string{
		"volant.yml": "jobs:\n  site: {inventory: hosts, playbook: site.yml, slices: 2}\n",
		"site.yml": `- hosts: localhost
  gather_facts: false
  tasks:
    - raw: echo localhost >> WORK/log
- hosts: all
  gather_facts: false
  tasks:
    - name: Wait for the other slice
      raw: cd WORK; touch {{ inventory_hostname }}; while [ -d WORK ] && ! [ -e h1 -a -e h2 ]; do sleep 0.05; done
    - raw: test {{ inventory_hostname }} != h3 -o -e WORK/fixed && echo {{ inventory_hostname }} >> WORK/log
`,
	})
	id := s.launch("site", "{}")
	if p := s.reaches(id, "failed"); len(p.Stages) != 2 || p.Counts.Changed != 3 || p.Counts.Failed != 1 {
		t.Errorf("expected 2 slices with 3 changed hosts and a failed one, got %+v", p)
	}
	s.expectLog("h1", "h2", "localhost")
	var job struct {
		Last struct{ Status string } `json:"last_run"`
	}
	s.api("ana", "/jobs/infra/site", "", &job)
	if job.Last.Status != "failed" {
		t.Errorf("expected the failed slice as the job's last run, got %+v", job)
	}
	s.putFile(filepath.Join(s.work, "fixed"), "")
	s.api("ana", fmt.Sprint("/pipelines/", id, "/resume"), "{}", nil)
	s.reaches(id, "succeeded")
	s.expectLog("h3")

	s.putFile(filepath.Join(s.project, "hosts"), "h1\nh2\n[all:vars]\nansible_connection=local\n")
	s.reaches(s.launch("site", `{"check": true}`), "succeeded")
	for name, gone := range map[string]bool{"h1": false, "h2": false, "h3": true} {
		var host struct{ Jobs []struct{ Removed bool } }
		if err := s.people["ana"].Call(s.address+"/api/v2/hosts/"+name, "", &host); err != nil || len(host.Jobs) != 1 || host.Jobs[0].Removed != gone {
			t.Errorf("%s: got %+v, %v; want one job with removed=%t", name, host, err, gone)
		}
	}
}

func TestSlicesNotifyDriftOnce(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	got := make(chan notify.Notification, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var n notify.Notification
		if err := json.NewDecoder(r.Body).Decode(&n); err != nil {
			t.Error(err)
		}
		got <- n
	}))
	defer hook.Close()
	s := newStagesSite(t, map[string]string{
		"volant.yml": "jobs:\n  site: {inventory: hosts, playbook: site.yml, slices: 3, notify: [ops]}\n",
		"site.yml":   "- hosts: all\n  gather_facts: false\n  tasks:\n    - copy: {content: good, dest: 'WORK/{{ inventory_hostname }}'}\n",
	}, func(set *settings.Settings) {
		set.Notify = map[string]settings.Notify{"ops": {Webhook: &settings.Webhook{URL: hook.URL}, On: []string{"drifted"}}}
	})
	s.reaches(s.launch("site", "{}"), "succeeded")
	s.putFile(filepath.Join(s.work, "h2"), "bad")
	s.putFile(filepath.Join(s.work, "h3"), "bad")
	s.reaches(s.launch("site", `{"check": true}`), "succeeded")
	select {
	case n := <-got:
		slices.Sort(n.Hosts)
		if n.Outcome != "drifted" || !slices.Equal(n.Hosts, []string{"h2", "h3"}) {
			t.Errorf("expected one notification of drift on h2 and h3, got %+v", n)
		}
	case <-time.After(testwait.Timeout):
		t.Error("expected a notification of drift")
	}
}

func TestMaxFailuresCountsOverAllSlices(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newStagesSite(t, map[string]string{
		"volant.yml": "jobs:\n  site: {inventory: hosts, playbook: site.yml, slices: 3, max_failures: 1}\n",
		"site.yml":   "- hosts: all\n  gather_facts: false\n  tasks:\n    - raw: test {{ inventory_hostname }} = h3 && sleep 600\n    - raw: echo reached >> WORK/log\n",
	})
	s.reaches(s.launch("site", "{}"), "failed")
	s.expectLog()
}
