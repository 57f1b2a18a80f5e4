package rollouts

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

const convergingJobs = `jobs:
  site:
    playbook: site.yml
    inventory: volant.enrolled
    converge: true
    rollout: {waves: [1, 100%], bake: 1s}
`

// convergingPlaybook fails after its change while the host has /etc/broken.
const convergingPlaybook = `- hosts: all
  gather_facts: false
  tasks:
    - set_fact: {dest: /etc/app.conf}
    - template: {src: app.j2, dest: "{{ dest }}"}
    - command: test ! -e /etc/broken
`

func TestOfflineHostsGetTheReleasedRevision(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "systemd", "3")
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{"volant.yml": convergingJobs, "site.yml": convergingPlaybook})
	relay := fmt.Sprintf("%s:%d", strings.Fields(l.MustExec("h1", "getent hosts controller"))[0], freeport.Address(t).Port)
	s.serve(l, fmt.Sprintf("relay: {listen: '%s', address: '%[1]s'}\n", relay))
	has := func(host, version string) {
		t.Helper()
		l.Eventually(host, "cat /etc/app.conf", version)
	}
	pageOf := func(path string) string { return strings.TrimPrefix(path, "/api/v2") }

	first := strings.Replace(s.rollOut("v1"), "pipelines", "requests", 1)
	s.shows(first, `"status":"finished"`)
	var request struct {
		Run string `json:"run_id"`
	}
	if err := s.user.Call(s.url+first, "", &request); err != nil {
		t.Fatal(err)
	}
	s.shows("/runs/"+request.Run, "This run released its revision")
	out, code := l.Run(time.Minute, "volant", "agent", "enroll", "--server-dir", filepath.Join(l.Home, "server"), "--job=infra/site", "--name=h*", "--max-hosts=3")
	l.Want(out, code, 0, "| $sudo sh")
	lines := strings.Split(out, "\n")
	enroll := lines[slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "| $sudo sh") })]
	var enrolling sync.WaitGroup
	for _, host := range hosts {
		enrolling.Go(func() {
			command := "apt-get update -qq && apt-get install -qq --no-install-recommends curl && " + enroll
			if out, code := l.Run(patience, "volant-lab", "exec", "--dir", l.Dir, host, command); code != 0 {
				t.Errorf("expected %s to enroll, got %d:\n%s", host, code, out)
			}
		})
	}
	enrolling.Wait()
	for _, host := range hosts {
		has(host, "v1")
	}

	l.MustExec("h3", "systemctl stop volant-agent")
	path := s.rollOut("v2")
	p, body := s.await(path, model.PipelineSucceeded)
	if !slices.Equal(p.Pending, []string{"h3"}) || verdicts(p.Stages[0]) != "baseline passed, hosts are reachable passed, baseline after bake passed" {
		t.Errorf("expected h3 to be pending, and two gates after the bake time, got %s", body)
	}
	s.shows(pageOf(path), "1 pending")

	l.MustExec("h1", "touch /etc/broken")
	path = s.rollOut("v3")
	s.await(path, model.PipelineHalted)
	has("h1", "v3")
	has("h3", "v1")
	l.MustExec("h3", "systemctl start volant-agent")
	has("h3", "v2") // not the candidate

	l.MustExec("h1", "rm /etc/broken; systemctl restart volant-agent") // a new connection does not make the plan stale
	l.MustExec("h2", "systemctl stop volant-agent")                    // after the plan, and before its wave
	s.act(path + "/resume")
	if p, body = s.await(path, model.PipelineSucceeded); !slices.Equal(p.Pending, []string{"h2", "h3"}) {
		t.Errorf("expected h2 and h3 to be pending, got %s", body)
	}
	has("h3", "v3")
	has("h2", "v2")
	l.MustExec("h2", "systemctl start volant-agent")
	has("h2", "v3")
}

func TestJobsReleaseWithoutHostsAndWithOfflineOnes(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, nil)
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{
		"volant.yml": `defaults: {playbook: site.yml, inventory: hosts, limit: web, converge: true}
jobs: {plain: {}, planned: {plan: true}, sliced: {slices: 2}}
`,
		"site.yml": "- {hosts: all, gather_facts: false, tasks: [{command: /bin/true}]}\n",
		"hosts":    "db1 ansible_connection=local\n",
	})
	s.serve(l, "")
	release := func(page string) {
		t.Helper()
		s.sync()
		for _, job := range []string{"plain", "planned", "sliced"} {
			var request struct {
				ID  int64
				Run string `json:"run_id"`
			}
			err := s.user.Call(s.url+"/api/v2/jobs/infra/"+job+"/launch", "{}", &request)
			path := fmt.Sprint("/api/v2/requests/", request.ID)
			s.shows(path, `"status":"finished"`)
			if err := errors.Join(err, s.user.Call(s.url+path, "", &request)); err != nil {
				t.Fatal(err)
			}
			path = "/runs/" + request.Run
			if job == "sliced" {
				path = fmt.Sprint("/pipelines/", request.ID)
			}
			s.shows(path, "This run released its revision")
			s.shows(path, page)
		}
	}
	release("")
	s.commit(map[string]string{"hosts": "[web]\nweb1 ansible_connection=local\nweb2 ansible_ssh_common_args='-o ProxyCommand=/bin/false'\n"})
	release("These hosts are pending")
	s.shows("/api/v2/runs?job=infra/plain", `"status":"changed"`)

	// The second attempt on the offline host starts only after the first has been judged.
	testwait.Until(t, "two attempts of convergence", func() bool {
		return strings.Count(s.user.Get(s.url+"/api/v2/runs?job=infra/plain").Body, "All hosts are offline.") >= 2
	})
	s.shows("/metrics", `volant_server_job_convergence_hosts{job="infra/plain",state="failed",volant_job="infra/plain"} 0`)
	s.shows("/metrics", `volant_server_job_last_run_state{job="infra/plain",state="changed",volant_job="infra/plain"} 1`)
}
