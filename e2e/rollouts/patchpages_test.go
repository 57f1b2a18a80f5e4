package rollouts

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

const gatedPatchJob = `jobs:
  patch:
    playbook: patch.yml
    inventory: hosts
    updates: true
    rollout:
      waves: [canary, 100%]
      gates:
        - {name: error rate, query: probe_error_ratio, host_label: instance, max: 0.01}
`

// TestPatchRolloutFromThePages finds an update on the Updates page and rolls it out. Its gate is
// inconclusive, then fails, and then passes.
func TestPatchRolloutFromThePages(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "systemd", "2")
	repository := l.AptRepository("h1", "h2")
	repository.Suite = "stable-security"
	repository.Publish(harness.Package{Name: "demo", Version: "1"})
	for _, host := range []string{"h1", "h2"} {
		l.MustExec(host, "rm -f /etc/apt/sources.list /var/lib/apt/lists/*_* && apt-get -qq update && apt-get -qq install demo")
	}
	repository.Publish(harness.Package{Name: "demo", Version: "2"})
	expectVersions := func(want string) {
		t.Helper()
		if got := l.InstalledVersion("h1", "demo") + " " + l.InstalledVersion("h2", "demo"); got != want {
			t.Fatalf("expected the versions %s, got %s", want, got)
		}
	}

	var probe atomic.Value
	probe.Store("error")
	s := &site{t: t, git: gittest.New(t), prometheus: newPrometheus(t, nil, func(string) string { return probe.Load().(string) })}
	s.commit(map[string]string{
		"hosts":      read(t, l.Inventory()),
		"patch.yml":  read(t, filepath.Join(harness.Root(t), "contrib", "patch.yml")),
		"volant.yml": gatedPatchJob,
	})
	s.serve(l, "prometheus: {url: 'http://"+s.prometheus.Address+"'}\n")
	job := func() *harness.Tab { return s.user.Open(s.url + "/jobs/infra/patch").Await("patch.yml") }
	lacking := func() *harness.Tab { return s.user.Open(s.url + "/updates").Await("Security demo").Follow("demo") }

	job().Press("Preview").AwaitState("Would change")
	expectVersions("1 1")
	rollout := lacking().Await("2 hosts").Follow("Run infra/patch on matching hosts").Press("Run")

	rollout.AwaitState("Paused").Expect("error rate: inconclusive")
	expectVersions("2 1")

	s.startPrometheus()
	rollout.Follow("Resume").Press("Resume").AwaitState("Halted").Expect("error rate: failed", "above the maximum of 0.01")
	expectVersions("2 1")
	lacking().Await("1 host", "h2").ExpectNo("h1")

	// The second wave gets what the canary has tested, although the mirror has moved on.
	repository.Publish(harness.Package{Name: "demo", Version: "3"})
	probe.Store("ok")
	testwait.Until(t, "the probes to succeed", func() bool {
		return strings.Contains(s.user.Get("http://"+s.prometheus.Address+"/api/v1/query?query=max(probe_error_ratio)").Body, `,"0"]`)
	})
	rollout.Follow("Resume").Press("Resume").AwaitState("Succeeded").Expect("2 of 2 hosts succeeded", "error rate: passed")
	expectVersions("2 2")
	job().ExpectNo("The job is held")

	job().Press("Preview").AwaitState("Would change")
	lacking().Await("demo 3", "2 hosts")
}
