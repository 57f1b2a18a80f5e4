package health

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/freeport"
)

func TestRefusals(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	s.File("unknown.yml", "- hosts: app\n  tasks:\n    - no_such_module:\n")
	s.File("some.yml", "- hosts: app1\n  tasks: []\n")
	s.volant("playbook site.yml --drain drain.yml", 5, "--drain requires --undrain")
	s.volant("playbook site.yml --undrain undrain.yml", 5, "--undrain requires --drain")
	s.volant("playbook site.yml --verify missing.yml", 1, "verify playbook cannot run", "missing.yml could not be found")
	s.volant("playbook site.yml --drain drain.yml --undrain unknown.yml", 4, "undrain playbook cannot run", "no_such_module")
	s.volant("playbook site.yml --drain drain.yml --undrain some.yml", 1, "the undrain playbook does not: app2.")
	s.File("typo.yml", "- hosts: ap\n  tasks: []\n")
	s.volant("playbook site.yml --verify typo.yml", 1, "typo.yml select no host of the inventory")
	s.volant("playbook site.yml --syntax-check --verify unknown.yml", 4, "no_such_module")
	s.volant("plan site.yml --out site.plan", 0)
	s.volant("apply site.plan --verify missing.yml", 1, "missing.yml could not be found")
	s.did("")
}

func TestHostStaysDrained(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	for _, c := range []struct{ step, steps, verdicts string }{
		{"drain", "drain app1, change db1", "drain failed, undrain inconclusive"},
		{"change", "drain app1, change app1, change db1", "drain passed, undrain inconclusive"},
		{"verify", "drain app1, change app1, change db1, verify app1", "drain passed, baseline passed, verify failed, undrain inconclusive"},
		{"undrain", firstTurn, "drain passed, baseline passed, verify passed, undrain failed"},
	} {
		s.put(c.step+"-fails-app1", "")
		out := s.volant("playbook site.yml"+all, 2)
		s.did(c.steps)
		s.verdicts("app1", c.verdicts, "app1")
		_, end, _ := strings.Cut(out, "PLAY RECAP")
		if !strings.Contains(end, "app1 is still drained") || !strings.Contains(harness.Recap(out)["app1"], "failed=1 ") {
			t.Errorf("after a failed %s:\n%s", c.step, out)
		}
		if end := s.report().End; !end.Aborted || len(end.Unfinished) != 1 || end.Unfinished[0] != "app2" {
			t.Errorf("after a failed %s, the record ends with %+v", c.step, end)
		}
		s.remove(c.step + "-fails-app1")
	}
}

func TestDrainedHostComesFirst(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	s.put("verify-fails-app2", "")
	s.volant("playbook site.yml"+all, 2, "app2 is still drained")
	s.did(firstTurn + ", drain app2, change app2, verify app2")

	s.remove("verify-fails-app2")
	s.volant("playbook site.yml"+all, 0)
	s.did("drain app2, change app2, change db1, verify app2, undrain app2, drain app1, change app1, verify app1, undrain app1")
	s.volant("playbook site.yml"+all, 0)
	s.did(firstTurn + ", " + secondTurn)
}

func TestFailedVerifyStopsLaterBatches(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	s.File("site.yml", "- hosts: all\n  serial: 2\n  tasks:\n"+logged("change")+"- hosts: all\n  tasks:\n"+logged("later"))
	s.File("verify.yml", "- hosts: app\n  tasks:\n    - fail: {msg: hunter2-token}\n      no_log: true\n      when: inventory_hostname == 'app2'\n")
	s.volant("playbook site.yml --verify verify.yml", 2)
	s.did("change app1, change app2")
	s.verdicts("app1", "baseline passed, verify passed")
	s.verdicts("app2", "baseline passed, verify failed")
	if text := fmt.Sprint(s.report().Health); strings.Contains(text, "hunter2") {
		t.Errorf("the message of a task with no_log is in a verdict:\n%s", text)
	}
}

func TestUnreachableHost(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	closed := fmt.Sprintf("ansible_host: 127.0.0.1\nansible_port: %d\n", freeport.Address(t).Port)
	s.File("host_vars/app1.yml", closed)
	s.poolOf("all") // db1 stays in service
	s.File("site.yml", "- hosts: app\n  tasks:\n"+logged("change"))
	s.volant("playbook site.yml"+all, 4, "UNREACHABLE")
	s.did(secondTurn)
	s.verdicts("app1", "verify inconclusive")

	// The host is lost while it is drained.
	s.File("host_vars/app1.yml", "")
	s.File("verify.yml", "- hosts: app\n  vars:\n    "+strings.ReplaceAll(closed, "\n", "\n    ")+"\n  tasks:\n"+logged("verify"))
	s.volant("playbook site.yml"+all, 4, "app1 is still drained")
	s.did("drain app1, change app1")
	s.verdicts("app1", "drain passed, baseline passed, verify inconclusive, undrain inconclusive", "app1")
}

// waits is a task that holds app2 until the file "go" exists.
const waits = `    - shell: touch {{ root }}/waiting; until test -e {{ root }}/go; do sleep 0.05; done
      when: inventory_hostname == 'app2'
`

func (s *site) isWaiting() bool { return harness.Exists(filepath.Join(s.root, "waiting")) }

func TestInterruptAndResume(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	s.File("site.yml", "- hosts: all\n  tasks:\n"+logged("migrate")+"      run_once: true\n"+waits+logged("change"))
	out, code := s.Interrupted(s.isWaiting, strings.Fields("playbook site.yml"+all)...)
	s.Want(out, code, 99, "app2 is still drained")
	s.did("drain app1, migrate app1, change app1, change db1, verify app1, undrain app1, drain app2")
	s.verdicts("app2", "drain passed, undrain inconclusive", "app2")

	s.volant("runs show last", 0, "STILL DRAINED\n  app2\n")

	s.put("go", "")
	s.volant("playbook --resume last --verify drain.yml", 5, "do not specify them")
	s.volant("playbook --resume last", 0)
	s.did("change app2, verify app2, undrain app2")
	s.verdicts("app1", passed)
	s.verdicts("app2", "drain passed, undrain inconclusive, baseline passed, verify passed, undrain passed")
}
