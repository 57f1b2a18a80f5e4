package guides

import (
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// TestRolloutGuide follows docs/rollouts.md and then patches its hosts, under constant requests.
func TestRolloutGuide(t *testing.T) {
	const noHolds = `"items":\[\]`
	s := newStack(t)
	traffic := startCustomers(t, "http://"+s.addressOf("lb1")+"/")
	s.alias("[5m]", "[5s]")
	p := s.open("rollouts.md")

	p.through("volant playbook", 0)
	s.expectWorkers("8")
	traffic.expectServed(t, "a release")

	p.through("volant pipeline undo", 0)
	p.after("pipelines/"+s.request, `"status":"undone"`, "volant pipeline show")
	p.through("volant holds release", 0)
	p.after("holds", noHolds, "volant holds")
	s.expectWorkers("4")
	traffic.expectServed(t, "its undo")

	const process = "systemctl show -p InvocationID shop"
	for _, release := range []string{"a release that answers 500", "a release that crashes"} {
		before := s.lab.MustExec("h3", process)
		p.through("volant playbook", 2)
		if s.lab.MustExec("h3", process) != before {
			t.Errorf("%s: expected it not to reach app2", release)
		}
		s.expectWorkers("4")
		traffic.expectServed(t, release)
	}

	p.until("volant revisions")
	s.await("holds", noHolds)
	const release = "volant playbook --on default shop/site"
	s.must(release)
	s.must("echo 'workers = 6' > shop.conf && git commit -qam 'Add two workers' && git push -q && " + release)
	p.rest()
	s.expectWorkers("4")
	traffic.expectServed(t, "a release with a gate, and its rollback")

	s.patchWithReboots()
	traffic.expectServed(t, "patching")
}

// expectWorkers checks the release that both application hosts serve, and that neither is drained.
func (s *site) expectWorkers(n string) {
	s.t.Helper()
	for _, host := range []string{"app1", "app2"} {
		if got := s.must("curl -s --noproxy '*' http://" + s.addressOf(host)); got != "workers = "+n+"\n" {
			s.t.Errorf("expected %s to have %s workers, got %q", host, n, got)
		}
	}
	const stats = `python3 -c 'import socket; s = socket.socket(1); s.connect("/var/lib/haproxy/stats"); s.send(b"show stat\n"); print(s.makefile().read())'`
	// HAProxy says "UP 1/3" until enough of its checks have passed after a restart.
	s.lab.Eventually("h1", stats+" | grep ^shop,app | cut -d , -f 18", "UP\nUP")
}

// patchWithReboots rolls out a package that asks the application hosts to reboot.
func (s *site) patchWithReboots() {
	s.t.Helper()
	appHosts := []string{"h2", "h3"}
	repository := s.lab.AptRepository(appHosts...)
	repository.Publish(harness.Package{Name: "microcode", Version: "1"}, harness.Package{Name: "microcode", Version: "2", Script: "touch /run/reboot-required"})
	for _, host := range appHosts {
		s.lab.MustExec(host, "apt-get -qq update && apt-get -qq install microcode=1 && touch /run/before-the-reboot")
	}
	s.must("cp " + filepath.Join(harness.Root(s.t), "contrib/patch.yml") + " . && echo 'patch_packages: [microcode]' >> group_vars/app.yml")
	s.merge("volant.yml", `jobs: {patch: {playbook: patch.yml, limit: app, verify: verify.yml, drain: drain.yml, undrain: undrain.yml,
  rollout: {waves: [canary, 100%]}}}`)
	s.t.Log(s.must("git add . && git commit -qm 'Add the patch job' && git push -q && volant playbook --on default shop/patch"))
	for _, host := range appHosts {
		if got := s.lab.MustExec(host, "dpkg-query -W microcode; ls /run"); !strings.Contains(got, "microcode\t2") || strings.Contains(got, "before-the-reboot") {
			s.t.Errorf("expected %s to have the update and to have rebooted, got %q", host, got)
		}
	}
	s.expectWorkers("4")
}
