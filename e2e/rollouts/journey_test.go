package rollouts

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/e2e/harness"
)

// disruption is the worst that the clients of the load balancer may experience in a step.
type disruption int

const (
	noDisruption disruption = iota
	someRetries             // a listed host is down, and the balancer asks another one
	someFailures
)

// TestFleetBehindALoadBalancer takes a fleet through its life under continuous requests. Each step
// asks the services what they serve, and compares that with what the server says.
func TestFleetBehindALoadBalancer(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	f := newFleet(t)
	f.enroll("h1", "web")
	f.enroll("h2", "web", "--wait")
	f.enroll(balancer, "lb", "--wait")
	f.expect(webState{hosts: hosts[:2], release: "v1", token: "first"})
	f.startPrometheus()
	f.traffic = startTraffic(t, "http://"+f.addresses[balancer]+":8000/")

	for _, step := range []struct {
		name    string
		run     func()
		allowed disruption
	}{
		{"scale out", f.scaleOut, noDisruption},
		{"roll out", f.rollOutGoodRelease, noDisruption},
		{"scale in during the bake time", f.scaleInWhileBaking, noDisruption},
		{"roll out a bad release", f.rollOutBadRelease, someFailures},
		{"roll back", f.rollBack, noDisruption},
		{"rotate a secret while a host is off", f.rotateSecret, someRetries},
		{"rebuild a host", f.rebuildHost, someRetries},
		{"restore a backup", f.restoreBackup, noDisruption},
	} {
		started := time.Now()
		step.run()
		c := f.traffic.reset()
		t.Logf("%s: %.0f s, %d requests, %d failed, %d retried", step.name, time.Since(started).Seconds(), c.sent, c.failed, c.retried)
		if c.sent == 0 || (c.failed > 0 && step.allowed < someFailures) {
			t.Errorf("%s: expected requests of which none fails, got %d of %d; the last with %s", step.name, c.failed, c.sent, c.lastFailure)
		}
		if c.retried > 0 && step.allowed != someRetries {
			t.Errorf("%s: expected the balancer to list only hosts that serve, got %d retries", step.name, c.retried)
		}
	}

	if runs := f.user.Get(f.url + "/api/v2/runs?status=failed").Body; strings.Count(runs, `"status":"failed"`) != 1 {
		t.Errorf("expected only the canary of the bad release to fail, at its baseline, got %s", runs)
	}
}

// scaleOut keeps h3 in its run of web while the job of the balancer runs.
func (f *fleet) scaleOut() {
	f.lab.MustExec("h3", "touch /run/hold")
	f.enroll("h3", "web")
	f.awaitText("/api/v2/convergence?job=infra/web&host=h3", `"status":"running"`)
	f.lab.Eventually("h3", "ls /run/held", "/run/held")
	f.run("lb")
	if listed := f.fetch(balancer); listed != "h1 h2" {
		f.t.Errorf("expected the balancer not to list h3 before it has converged, got %q", listed)
	}

	f.lab.MustExec("h3", "rm /run/hold")
	f.expect(webState{hosts: hosts, release: "v1", token: "first"})
	f.settle(func() string { return difference("h3 to get requests", true, !f.traffic.firstAnswer("h3").IsZero()) })

	var rows struct {
		Items []struct {
			Finished time.Time `json:"finished_at"`
		}
	}
	f.call("convergence?job=infra/web&host=h3", "", &rows)
	delay := f.traffic.firstAnswer("h3").Sub(rows.Items[0].Finished)
	f.t.Logf("h3 got its first request %.1f s after its convergence", delay.Seconds())
	if limit := harness.LatencyLimit(30 * time.Second); delay < 0 || delay > limit {
		f.t.Errorf("expected the first request within %s after the convergence, got %s", limit, delay)
	}
}

func (f *fleet) rollOutGoodRelease() {
	f.push("v2", 200, "1s")
	f.awaitRollout(f.start("launch"), model.PipelineSucceeded)
	f.expect(webState{hosts: hosts, release: "v2", token: "first"})
}

// scaleInWhileBaking takes the canary away. It serves until the balancer has dropped it.
func (f *fleet) scaleInWhileBaking() {
	f.push("v3", 200, "15s")
	path := f.start("launch")
	f.awaitText(path, `"status":"baking"`)
	f.lab.MustExec("h1", "/var/lib/volant-agent/bin/volant-agent leave")
	left := time.Now()
	f.settle(func() string { return difference("the hosts of the balancer", "h2 h3", f.fetch(balancer)) })
	f.t.Logf("the balancer dropped h1 %.1f s after its departure", time.Since(left).Seconds())
	f.lab.Eventually(balancer, "wc -w < /proc/$(cat /run/app.pid)/task/$(cat /run/app.pid)/children", "1") // the old worker has ended
	f.lab.MustExec("h1", "systemctl stop app")

	f.awaitRollout(path, model.PipelineSucceeded)
	p, body := f.await(path, model.PipelineSucceeded)
	if len(p.Stages) != 3 || !slices.Equal(p.Stages[1].Hosts, []string{"h2"}) {
		f.t.Errorf("expected h2 to take the place of the canary, got %s", body)
	}
	f.expect(webState{hosts: hosts[1:], release: "v3", token: "first"})
}

func (f *fleet) rollOutBadRelease() {
	f.push("v4", 500, "3s")
	path := f.start("launch")
	f.awaitRollout(path, model.PipelineRolledBack)
	p, body := f.await(path, model.PipelineRolledBack)
	if !strings.Contains(body, `"verdict":"failed"`) || len(p.Stages[1].Attempts) > 0 {
		f.t.Errorf("expected a gate to stop the release after the canary, got %s", body)
	}
	f.expect(webState{hosts: hosts[1:], release: "v3", token: "first"})
}

func (f *fleet) rollBack() {
	f.awaitRollout(f.start("rollback"), model.PipelineSucceeded)
	f.expect(webState{hosts: hosts[1:], release: "v2", token: "first"})
}

// rotateSecret also shows that follow applies the revision of the rollback, and not the newest
// commit.
func (f *fleet) rotateSecret() {
	powerOff(f.lab, "h3")
	f.awaitText("/api/v2/enrolled-hosts/h3", `"connected":false`)
	f.setToken("second")
	f.expect(webState{hosts: hosts[1:], release: "v2", token: "second", serving: map[string]string{"h3": "error"}})
	f.awaitText("/", "The secret token changed")

	powerOn(f.lab)
	f.expect(webState{hosts: hosts[1:], release: "v2", token: "second"})
}

func (f *fleet) rebuildHost() {
	rebuild(f.lab, "h3")
	f.enroll("h3", "web", "--replace", "h3", "--wait")
	f.expect(webState{hosts: hosts[1:], release: "v2", token: "second"})
}

// restoreBackup restores a backup that lacks the latest release.
func (f *fleet) restoreBackup() {
	backup := []string{filepath.Join(f.t.TempDir(), "backup.age"), "--passphrase-file", f.lab.File("passphrase", "a long enough passphrase")}
	f.administer("", append([]string{"backup"}, backup...)...)
	f.push("v5", 200, "1s")
	f.awaitRollout(f.start("launch"), model.PipelineSucceeded)
	f.expect(webState{hosts: hosts[1:], release: "v5", token: "second"})

	f.server.Stop(syscall.SIGTERM)
	if err := os.RemoveAll(f.dataDir); err != nil {
		f.t.Fatal(err)
	}
	f.administer("", append([]string{"restore"}, backup...)...)
	f.administer("", "confirm-users")
	cmd := harness.ServerCommand(f.dataDir)
	cmd.Env = harness.ServerEnviron(f.t.TempDir())
	f.server = harness.StartServer(f.t, cmd)
	f.url = f.server.URL
	f.awaitText("/api/v2/jobs/infra/web/revisions", `"released"`) // the project has been fetched

	// A check proves the balancer's state, since the condition of its only command is false.
	f.awaitText("/api/v2/requests?job=infra/lb&status=finished", "The hosts may differ")
	f.awaitText("/api/v2/convergence?job=infra/lb", `"status":"converged"`)
	f.run("lb")
	f.expect(webState{hosts: hosts[1:], release: "v2", token: "second", serving: map[string]string{"h2": "v5 second", "h3": "v5 second"}, unverified: true})
	f.awaitText("/api/v2/convergence?job=infra/web", "Confirm the job's release")

	for _, job := range []string{"base", "web"} { // the run of lb has confirmed it
		f.call(fmt.Sprintf("jobs/infra/%s/release/confirm", job), "{}", nil)
	}
	f.expect(webState{hosts: hosts[1:], release: "v2", token: "second"})
}
