package rollouts

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/web/client"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

var versionProfiles = flag.String("versions.profiles", "", "run all cases of TestWavesGetTheSameVersions on these profiles, separated by commas")

// patchPlaybook upgrades demo. A plan cannot check the background task, so the canary fixes the
// version of extra.
const patchPlaybook = `- hosts: all
  gather_facts: false
  become: true
  tasks:
    - MODULE: {name: demo, state: latest, update_cache: true}
      notify: Restart demo
    - MODULE: {name: extra}
      async: 300
      poll: 1
    - service: {name: standby, state: stopped}
  handlers:
    - name: Restart demo
      service: {name: demo, state: restarted}
`

const extraPlaybook = `- hosts: all
  gather_facts: false
  become: true
  remote_user: deploy
  tasks:
    - MODULE: {name: extra, state: latest, update_cache: true}
    - copy: {content: released, dest: /etc/extra.conf}
`

const awaitContinue = "touch /run/waiting; until [ -e /run/continue ]; do sleep 0.2; done"

const demoUnit = `[Service]
Type=oneshot
RemainAfterExit=true
ExecStart=/bin/sh /etc/demo.sh
`

const sleepingUnit = `[Service]
ExecStart=/bin/sleep infinity
[Install]
WantedBy=multi-user.target
`

// demo returns a version whose service exits with a code. Its installation waits for /run/continue.
func demo(version, code string) harness.Package {
	return harness.Package{Name: "demo", Version: version, Script: "echo exit " + code + " >/etc/demo.sh; until [ -e /run/continue ]; do sleep 0.2; done"}
}

func TestWavesGetTheSameVersions(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	for profile := range strings.SplitSeq(cmp.Or(*versionProfiles, "default"), ",") {
		t.Run(profile, func(t *testing.T) { testWavesGetTheSameVersions(t, profile) })
	}
}

func testWavesGetTheSameVersions(t *testing.T, profile string) {
	l := harness.ProfileLab(t, profile, 2)
	if *versionProfiles != "" { // to take it offline
		l.MustExec("h2", "command -v nft || { apt-get update -qq && apt-get install -qq --no-install-recommends nftables; }")
	}
	module, refresh, newRepository := "apt", "apt-get clean && apt-get update", l.AptRepository
	if harness.HasDNF(profile) {
		module, refresh, newRepository = "dnf", "dnf clean all", l.DNFRepository
	}
	repository := newRepository("h1", "h2")
	for _, host := range []string{"h1", "h2"} {
		l.MustExec(host, "rm -f /etc/apt/sources.list /var/lib/apt/lists/*_*; echo '"+demoUnit+"' >/etc/systemd/system/demo.service")
		for _, unit := range []string{"standby", "forgotten"} {
			l.MustExec(host, "echo '"+sleepingUnit+"' >/etc/systemd/system/"+unit+".service && systemctl enable --now "+unit)
		}
	}
	repository.Publish(demo("2", "0"), harness.Package{Name: "extra", Version: "1", Script: "systemctl start crashes || true"})
	l.MustExec("h2", `printf '[Service]\nExecStart=/bin/false\n' >/etc/systemd/system/crashes.service`)
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{
		"hosts":      read(t, l.Inventory()),
		"site.yml":   strings.ReplaceAll(patchPlaybook, "MODULE", module),
		"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts, rollout: {waves: [canary, 100%]}}}\n",
	})
	var broken atomic.Bool
	s.prometheus = newPrometheus(t, nil, func(string) string {
		if broken.Load() {
			return "error"
		}
		return "ok"
	})
	s.serve(l, "prometheus: {url: 'http://"+s.prometheus.Address+"'}\n")
	s.prometheus.Start()
	expect := func(host, name, version string) {
		t.Helper()
		if got := l.InstalledVersion(host, name); got != version {
			t.Fatalf("expected version %q of %s on %s, got %q", version, name, host, got)
		}
	}
	const leftovers = "ls /var/cache/volant-packages /run/systemd/transient 2>/dev/null | grep -c -- '-[0-9]*-[0-9a-f]\\{8\\}'"

	// The mirror moves on between the waves. A service crashes on h2, which no task notices.
	path := s.rollOut("first")
	stops := func(state model.PipelineState, text string) {
		t.Helper()
		if _, body := s.await(path, state); !strings.Contains(body, text) {
			t.Errorf("expected %s, got %s", text, body)
		}
	}
	s.awaitCanary(path, model.StageRunning)
	l.Within("h1", "cat /etc/demo.sh", "exit 0", 2*time.Minute) // a pause would hold a queued run
	s.control(path, "pause")
	l.MustExec("h1", "touch /run/continue")
	s.awaitCanary(path, model.StageBaking)
	l.MustExec("h1", "systemctl stop forgotten")
	expect("h1", "demo", "2")
	expect("h2", "demo", "")
	repository.Publish(demo("3", "1"), harness.Package{Name: "extra", Version: "2"})
	repository.Delete("demo", "2")
	l.MustExec("h2", refresh+" && touch /run/continue")
	s.control(path, "resume")

	// Two services were stopped since the first wave began, but only one by a task.
	stops(model.PipelineHalted, "On h1: The service forgotten.service does not work")
	l.MustExec("h1", "systemctl start forgotten")
	s.control(path, "resume")
	stops(model.PipelineHalted, "On h2: The service crashes.service does not work")
	l.MustExec("h2", "sed -i 's,/bin/false,/bin/sleep infinity,' /etc/systemd/system/crashes.service && systemctl daemon-reload && systemctl start crashes")
	s.control(path, "resume")
	s.await(path, model.PipelineSucceeded)
	for _, host := range []string{"h1", "h2"} {
		expect(host, "demo", "2")
		expect(host, "extra", "1")
		l.Within(host, leftovers, "0", 0)
	}

	// Version 3 breaks the service.
	path = s.rollOut("second")
	s.await(path, model.PipelineHalted)
	expect("h1", "demo", "3")
	expect("h2", "demo", "2")
	l.MustExec("h2", "systemctl is-active demo && ls /var/cache/volant-packages/*/files/*")
	s.control(path, "cancel")
	l.Eventually("h1", leftovers, "0")
	l.Eventually("h2", leftovers, "0")

	// A gate does not count after the canary was repaired with another version. Only the play says
	// how to log in.
	s.commit(map[string]string{"hosts": strings.Replace(read(t, l.Inventory()), "ansible_user=deploy", "", 1), "ansible.cfg": "[defaults]\nremote_user = nobody\n"})
	gatedJob := func(onFailure string) string { return strings.Replace(jobs("1s"), "undo", onFailure, 1) }
	s.commit(map[string]string{"volant.yml": gatedJob("halt"), "site.yml": strings.ReplaceAll(extraPlaybook, "MODULE", module)})
	broken.Store(true)
	path = s.rollOut("gate")
	released := s.git.Git("rev-parse", "HEAD")
	stops(model.PipelineHalted, "error rate")
	l.MustExec("h1", "apt-get install -y --allow-downgrades extra=1 || dnf downgrade -y extra")
	repairProbes := func() {
		broken.Store(false)
		testwait.Until(t, "the probes succeed", func() bool {
			return strings.Contains(s.user.Get("http://"+s.prometheus.Address+"/api/v1/query?query=max(probe_error_ratio)").Body, `,"0"]`)
		})
	}
	repairProbes()
	s.control(path, "resume")
	stops(model.PipelinePaused, "h1 no longer has extra")
	expect("h2", "extra", "1")
	l.MustExec("h1", "apt-get install -y extra || dnf --refresh upgrade -y extra")
	s.control(path, "resume")
	stops(model.PipelineSucceeded, "package versions")
	expect("h2", "extra", "2")

	// A rollback neither claims to have removed a version, nor installs a newer one.
	repository.Publish(harness.Package{Name: "extra", Version: "3", Script: awaitContinue})
	l.MustExec("h1", "rm /run/continue")
	s.commit(map[string]string{"volant.yml": gatedJob("rollback")})
	broken.Store(true)
	path = s.rollOut("rollback")
	l.Within("h1", "rm /run/waiting && echo yes", "yes", 2*time.Minute)
	repository.Publish(harness.Package{Name: "extra", Version: "4", Script: awaitContinue})
	repository.Delete("extra", "2")
	l.MustExec("h1", "touch /run/continue")
	stops(model.PipelineFailed, "has not reversed the recorded upgrades on h1: extra")
	expect("h1", "extra", "3")
	l.Eventually("h2", leftovers, "0")

	// A requested rollback restores a file, and installs no newer version either.
	l.MustExec("h1", "rm /etc/extra.conf")
	repairProbes()
	var request struct {
		ID       int64
		Warnings []string
	}
	if err := s.user.Call(s.url+"/api/v2/jobs/infra/site/rollback", `{"to":"`+released+`"}`, &request); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(fmt.Sprint(request.Warnings), "does not downgrade packages") {
		t.Errorf("expected a warning about packages, got %+v", request)
	}
	path = fmt.Sprint("/api/v2/pipelines/", request.ID)
	stops(model.PipelineFailed, "has not reversed the recorded upgrades on h1: extra")
	l.MustExec("h1", "test -e /etc/extra.conf")
	expect("h1", "extra", "3")
	expect("h2", "extra", "2")

	// A canceled wave counts the upgrade that it has waited for.
	l.MustExec("h1", "rm /run/continue")
	s.commit(map[string]string{"hosts": read(t, l.Inventory()), "volant.yml": gatedJob("halt")})
	path = s.rollOut("cancel")
	l.Within("h1", "rm /run/waiting && echo yes", "yes", 2*time.Minute)
	s.control(path, "cancel")
	var canceled client.Pipeline
	if err := s.user.Call(s.url+path, "", &canceled); err != nil {
		t.Fatal(err)
	}
	var wave struct {
		Run string `json:"run_id"`
	}
	if err := s.user.Call(fmt.Sprint(s.url, "/api/v2/requests/", canceled.Stages[0].Attempts[0].Request), "", &wave); err != nil {
		t.Fatal(err)
	}
	s.shows("/runs/"+wave.Run+"/text", "Waiting for running package managers")
	l.MustExec("h1", "touch /run/continue")
	stops(model.PipelineCanceled, `"changed":1`)
	expect("h1", "extra", "4")

	// A canary whose failure is tolerated lacks the planned version, and the rollout continues.
	repository.Publish(harness.Package{Name: "extra", Version: "5"})
	failsOnCanary := "  tasks:\n    - command: test {{ inventory_hostname }} != h1\n"
	s.commit(map[string]string{
		"site.yml":   strings.NewReplacer("MODULE", module, "  tasks:\n", failsOnCanary).Replace(extraPlaybook),
		"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts, rollout: {waves: [canary, 100%], max_failures: 1}}}\n",
	})
	path = s.rollOut("tolerated")
	stops(model.PipelineSucceeded, `"verdict":"unchecked"`)
	expect("h1", "extra", "4")
	expect("h2", "extra", "5")
	if *versionProfiles == "" {
		return
	}

	// A host that was offline catches up with the version of the release.
	repository.Publish(demo("4", "0"))
	s.commit(map[string]string{"site.yml": strings.ReplaceAll(patchPlaybook, "MODULE", module)})
	s.commit(map[string]string{"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts, converge: true, rollout: {waves: [canary, 100%]}}}\n"})
	l.MustExec("h2", "nft 'add table inet offline; add chain inet offline input { type filter hook input priority -10; }; "+
		"add rule inet offline input meta l4proto tcp reject with tcp reset; add rule inet offline input meta l4proto udp reject'")
	s.await(s.rollOut("third"), model.PipelineSucceeded)
	expect("h1", "demo", "4")
	expect("h2", "demo", "2")
	repository.Publish(demo("5", "0"))
	l.MustExec("h2", "nft delete table inet offline")
	l.Within("h2", "cat /usr/share/demo/version", "4", 2*time.Minute)
}

func (s *site) control(path, action string) {
	s.t.Helper()
	if err := s.user.Call(s.url+path+"/"+action, "{}", nil); err != nil {
		s.t.Fatal(err)
	}
}

// awaitCanary waits until the first wave is in a state, and has not failed.
func (s *site) awaitCanary(path string, want model.StageState) {
	s.t.Helper()
	var p client.Pipeline
	var body string
	var state model.StageState
	testwait.Poll(harness.Patience*3*time.Minute, func() bool {
		body = s.user.Get(s.url + path).Body
		if json.Unmarshal([]byte(body), &p) == nil && len(p.Stages) > 0 {
			state = model.StageState(p.Stages[0].Status)
		}
		return state == want || state == model.StageFailed
	})
	if state != want {
		s.t.Fatalf("expected the canary to be %s, got %s\n%s", want, body, s.user.Get(s.url+"/api/v2/requests").Body)
	}
}
