package plans

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

func TestPublicRoles(t *testing.T) {
	harness.ReleaseTier(t)
	root := harness.Root(t)
	roles := filepath.Join(root, ".cache", "roles")
	if out, err := exec.CommandContext(t.Context(), filepath.Join(root, "bench", "roles.sh"), roles).CombinedOutput(); err != nil {
		t.Skipf("the public roles cannot be fetched: %s", out)
	}
	s := &site{Lab: harness.NewLab(t, "systemd", "1")}
	s.File("ansible.cfg", "[defaults]\ninventory = "+s.Inventory()+"\nroles_path = "+roles+"\n")
	plan := "plan " + filepath.Join(root, "bench", "roles.yml") + " --out site.plan"
	changed := func(out string) string { return strings.Fields(harness.Recap(out)["h1"])[1] }

	s.volant(plan, 0, "may change")
	s.volant("apply site.plan --revert-on-lockout 5m", 0)
	if out, code := s.Exec("h1", "systemctl is-active nginx && git --version"); code != 0 {
		t.Fatalf("expected nginx to run and git to be installed, got %s", out)
	}
	s.volant("apply site.plan", 6, staleText)

	s.volant(plan+" --detailed-exitcode", 0, "No changes.")
	if out := s.volant("apply site.plan", 0); changed(out) != "changed=0" {
		t.Fatalf("expected no change on a converged host, got:\n%s", out)
	}

	const variable = " -e nginx_worker_connections=999"
	s.volant(plan+variable+" --detailed-exitcode", 2, "worker_connections")
	if out := s.volant("apply site.plan"+variable, 0); changed(out) != "changed=2" {
		t.Fatalf("expected the template and its handler to change, got:\n%s", out)
	}
}
