package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/freeport"
)

// takeDown makes a host unreachable, with further variables.
func (s *site) takeDown(host string, variables ...string) {
	closed := fmt.Sprintf("ansible_host: 127.0.0.1\nansible_port: %d\n", freeport.Address(s.T).Port)
	s.File("host_vars/"+host+".yml", closed+strings.Join(variables, "\n"))
}

// poolOf replaces the plays of the drain and undrain playbooks with one for each pattern.
func (s *site) poolOf(patterns ...string) {
	for _, step := range []string{"drain", "undrain"} {
		var plays string
		for _, pattern := range patterns {
			plays += "- hosts: " + pattern + "\n  tasks:\n" + logged(step)
		}
		s.File(step+".yml", plays)
	}
}

func TestLastHostInServiceIsNotDrained(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	const refusal = "draining app1 would leave no host in service: app2 is unreachable."
	s.File("serial.yml", "- hosts: all\n  serial: 1\n  tasks:\n"+logged("change"))
	s.takeDown("app2")
	for _, args := range []string{"site.yml", "site.yml --limit app1", "serial.yml"} {
		s.volant("playbook "+args+all, 1, refusal, "leave out --drain and --undrain")
		s.did("")
		s.verdicts("app1", "")
	}

	// A host of another pool is no substitute.
	s.poolOf("app", "db1")
	s.volant("playbook site.yml --limit app1"+all, 1, refusal)
	s.poolOf("all")
	s.takeDown("db1", "volant_agent: none")
	s.volant("playbook site.yml --limit app1"+all, 1, "app2, db1 are unreachable")

	s.File("host_vars/app2.yml", "")
	s.put("verify-fails-app2", "")
	s.volant("playbook site.yml --limit app2"+all, 2, "app2 is still drained")
	s.did("drain app2, change app2, verify app2")
	s.volant("playbook site.yml --limit app1"+all, 1, "db1 is unreachable, and app2 is still drained.")
	s.did("")

	// A host that is drained already can be repaired while no other one is up.
	s.takeDown("app1")
	s.remove("verify-fails-app2")
	s.volant("playbook site.yml --limit app2"+all, 0)
	s.did(secondTurn)
}

func TestOneOtherHostInServiceSuffices(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	const steps = "drain app1, change app1, verify app1, undrain app1"
	s.takeDown("app2")
	for _, pool := range []string{"all", "app1"} {
		s.poolOf(pool)
		out := s.volant("playbook site.yml --limit app1"+all, 0)
		s.did(steps)
		if strings.Contains(out, "UNREACHABLE") || len(harness.Recap(out)) != 1 {
			t.Errorf("expected no trace of the hosts outside the limit:\n%s", out)
		}
		if out := s.volant("runs show last", 0); strings.Contains(out, "app2") || strings.Contains(out, "db1") {
			t.Errorf("expected no host outside the limit in the record:\n%s", out)
		}
	}

	// A server says that of a new host, and of those that its other jobs have drained.
	s.poolOf("app")
	env := s.Env
	s.Env = append(slices.Clone(env), "VOLANT_OUT_OF_SERVICE=app1")
	s.volant("playbook site.yml --limit app1"+all, 0)
	s.did(steps)
	s.File("host_vars/app2.yml", "")
	s.volant("playbook site.yml --limit app2"+all, 1, "app1 is still drained", "volant rollback --no-drain")
	s.volant("playbook site.yml --limit app"+all, 0)
	s.did(steps + ", " + secondTurn)
}

func TestResumeAfterAskingAHostThatIsDown(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	s.poolOf("all")
	s.takeDown("app1")
	s.File("site.yml", "- hosts: app2\n  tasks:\n"+waits+logged("change"))
	out, code := s.Interrupted(s.isWaiting, strings.Fields("playbook site.yml"+all)...)
	s.Want(out, code, 99, "app2 is still drained")
	s.put("go", "")
	s.volant("playbook --resume last", 0)
	s.did(secondTurn)
}

func TestUndoKeepsAHostInService(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	const refusal = "draining app1 would leave no host in service: app2 is "
	s.File("release.yml", "- hosts: app\n  tasks:\n    - copy: {content: new, dest: '{{ root }}/{{ inventory_hostname }}.conf'}\n")
	s.File("drain.yml", "- hosts: app\n  connection: local\n  tasks:\n"+logged("drain"))
	s.put("verify-fails-app2", "")
	s.volant("playbook release.yml --limit app1"+all, 0)
	undo := "undo " + s.report().ID
	s.remove("log")

	s.takeDown("app2")
	s.volant(undo, 2, refusal+"unreachable", "--no-drain")
	s.did("")

	s.File("host_vars/app2.yml", "")
	s.volant("playbook site.yml --limit app2"+all, 2, "app2 is still drained")
	s.remove("log")
	s.volant(undo, 2, refusal+"still drained")
	s.did("")

	// The login of this drain play reaches no host, so it proves nothing about app2.
	s.remove("verify-fails-app2")
	s.volant("playbook site.yml --limit app2"+all, 0)
	s.remove("log")
	noLogin := fmt.Sprintf("  vars: {ansible_host: 127.0.0.1, ansible_port: %d}\n", freeport.Address(t).Port)
	s.File("drain.yml", "- hosts: app\n  connection: local\n"+noLogin+"  tasks:\n"+logged("drain"))
	s.volant(undo, 0, "Hosts: 1 undone.")
	s.did("drain app1, verify app1, verify app1, undrain app1")
}
