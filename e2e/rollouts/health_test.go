package rollouts

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/web/client"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
)

// plainSite starts a server without Prometheus.
func plainSite(l *harness.Lab, files map[string]string) *site {
	l.T.Helper()
	s := &site{t: l.T, git: gittest.New(l.T)}
	files["hosts"] = read(l.T, l.Inventory())
	s.commit(files)
	s.serve(l, "")
	return s
}

// verdicts lists the results of a stage's steps and gates.
func verdicts(s client.Stage) string {
	var parts []string
	for _, r := range slices.Concat(s.Health, s.Gates) {
		parts = append(parts, r.Name+" "+r.Verdict)
	}
	return strings.Join(parts, ", ")
}

const appUnit = `[Service]
ExecStart=/bin/sh /etc/app.sh
[Install]
WantedBy=multi-user.target
`

const appPlaybook = `- hosts: all
  gather_facts: false
  become: true
  tasks:
    - template: {src: app.j2, dest: /etc/app.sh}
      notify: Restart app
    - service: {name: standby, state: stopped}
  handlers:
    - name: Restart app
      service: {name: app, state: restarted}
`

func TestCrashingServiceHaltsTheFirstWave(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "systemd", "2")
	const good = "exec sleep infinity\n"
	for _, host := range []string{"h1", "h2"} {
		l.MustExec(host, "echo '"+good+"' >/etc/app.sh; echo '"+appUnit+"' >/etc/systemd/system/app.service")
		l.MustExec(host, "echo '"+sleepingUnit+"' >/etc/systemd/system/standby.service && systemctl enable --now app standby")
	}
	s := plainSite(l, map[string]string{
		"site.yml":   appPlaybook,
		"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts, rollout: {waves: [1, 100%], max_failures: 2}}}\n",
	})

	path := s.rollOut("sleep 2; exit 1\n")
	p, body := s.await(path, model.PipelineHalted)
	if verdicts(p.Stages[0]) != "baseline failed" || !strings.Contains(p.Message, "app") || len(p.Stages[1].Attempts) > 0 {
		t.Fatalf("expected the baseline to halt the first wave, got %s", body)
	}
	l.MustExec("h2", "systemctl is-active app standby")
	s.shows("/api/v2/holds", `"h1"`)

	// A new baseline would lack the service, and pass.
	s.control(path, "resume")
	s.shows(path, "The baseline has not passed yet.")
	s.control(path, "cancel")
	s.await(path, model.PipelineCanceled)

	// The next release stops standby on purpose. A service of the first wave dies in the second.
	path = s.rollOut("# repaired\n" + good)
	s.awaitCanary(path, model.StageSucceeded)
	l.MustExec("h1", "systemctl kill --signal=KILL app")
	p, body = s.await(path, model.PipelineHalted)
	if verdicts(p.Stages[0]) != "baseline passed, baseline after bake passed" || verdicts(p.Stages[1]) != "baseline passed, baseline after bake failed" {
		t.Fatalf("expected the second gate to find the crash on h1, got %s", body)
	}
	l.MustExec("h1", "systemctl restart app")
	s.control(path, "resume")
	s.await(path, model.PipelineSucceeded)
}

// onEachHost returns a playbook with one task. ROOT/HOST in it stands for a path of the host's own.
func onEachHost(root, task string) string {
	return "- hosts: all\n  gather_facts: false\n  tasks:\n    - " + strings.ReplaceAll(task, "ROOT/HOST", root+"/{{ inventory_hostname }}") + "\n"
}

func TestFailedVerifyLeavesItsHostDrained(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "3")
	root := filepath.Dir(l.File("hosts/h2.broken", ""))
	s := plainSite(l, map[string]string{
		"volant.yml": `defaults: {verify: verify.yml, drain: drain.yml, undrain: undrain.yml}
jobs: {site: {playbook: site.yml, inventory: hosts, rollout: {waves: [1, 100%], max_failures: 3}}}
`,
		"site.yml":    onEachHost(root, "template: {src: app.j2, dest: 'ROOT/HOST'}"),
		"drain.yml":   onEachHost(root, "file: {path: 'ROOT/HOST.drained', state: touch}"),
		"verify.yml":  onEachHost(root, "command: test ! -e ROOT/HOST.broken"),
		"undrain.yml": onEachHost(root, "file: {path: 'ROOT/HOST.drained', state: absent}"),
	})
	expect := func(want string) {
		t.Helper()
		entries, err := os.ReadDir(root)
		var names []string
		for _, e := range entries {
			names = append(names, e.Name())
		}
		if got := strings.Join(names, " "); got != want || err != nil {
			t.Fatalf("expected the files %q, got %q, %v", want, got, err)
		}
	}
	repair := func() {
		t.Helper()
		if err := os.Remove(filepath.Join(root, "h2.broken")); err != nil {
			t.Fatal(err)
		}
	}
	halts := func(version string) string {
		t.Helper()
		path := s.rollOut(version)
		p, body := s.await(path, model.PipelineHalted)
		if !strings.Contains(p.Message, `The gate "verify" failed`) || !slices.Equal(p.Drained, []string{"h2"}) {
			t.Fatalf("expected verify to fail on h2, got %s", body)
		}
		s.shows(strings.TrimPrefix(path, "/api/v2"), "Still drained, and so out of service: h2.")
		s.shows("/runs/"+p.Stages[1].Attempts[0].Run, "This run left h2 drained.")
		s.shows("/api/v2/hosts/h2", "still drained")
		return path
	}

	path := halts("v1")
	expect("h1 h2 h2.broken h2.drained")
	repair()
	s.control(path, "resume")
	if p, body := s.await(path, model.PipelineSucceeded); !strings.HasSuffix(verdicts(p.Stages[1]), "verify passed, undrain passed") || len(p.Drained) > 0 {
		t.Errorf("expected the second wave to pass, got %s", body)
	}
	expect("h1 h2 h3")

	// After a skip, the next run undrains the host, although it has nothing to change.
	l.File("hosts/h2.broken", "")
	path = halts("v2")
	if err := s.user.Call(s.url+path+"/skip", `{"reason":"Its disk is broken."}`, nil); err != nil {
		t.Fatal(err)
	}
	s.await(path, model.PipelineSucceeded)
	expect("h1 h2 h2.broken h2.drained h3")
	repair()
	var request struct{ ID int64 }
	s.call("jobs/infra/site/launch", "{}", &request)
	s.await(fmt.Sprint("/api/v2/pipelines/", request.ID), model.PipelineSucceeded)
	expect("h1 h2 h3")

	s.commit(map[string]string{"verify.yml": "- hosts: all\n  task: []\n"})
	if p, body := s.await(s.rollOut("v3"), model.PipelineHalted); !strings.Contains(p.Message, "did not start") {
		t.Errorf("expected an invalid playbook to be refused, got %s", body)
	}
	if got := read(t, filepath.Join(root, "h1")); got != "v2" {
		t.Errorf("expected h1 to be unchanged, got %q", got)
	}
}
