package health

import (
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
)

const (
	firstTurn  = "drain app1, change app1, change db1, verify app1, undrain app1"
	secondTurn = "drain app2, change app2, verify app2, undrain app2"
	passed     = "drain passed, baseline passed, verify passed, undrain passed"
)

func TestOneHostAtATime(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	out := s.volant("playbook site.yml"+all, 0, "PLAY [drain: app]", "PLAY [baseline: all]", "ok: [app1 -> db1")
	s.did(firstTurn + ", " + secondTurn)
	s.verdicts("app2", passed)
	s.verdicts("db1", "baseline passed")
	if recap := harness.Recap(out)["app1"]; !strings.Contains(recap, "changed=1 ") {
		t.Errorf("the recap of app1 is %s", recap)
	}
	report := s.report()
	if len(report.Changed) != 1 || report.Changed[0].Task != "change" || report.Drain != "drain.yml" || report.Verify != "verify.yml" {
		t.Errorf("the record has the changes %+v and the head %+v", report.Changed, report.Hosts)
	}
	s.volant("runs log last", 0, "PLAY [undrain: app]")

	s.volant("playbook site.yml --check"+all, 0)
	s.did("")

	s.File("site.yml", "- hosts: all\n  serial: 2\n  tasks:\n"+logged("skipped")+logged("change")+"      tags: wanted\n")
	s.volant("playbook site.yml --tags wanted"+all, 0)
	s.did("drain app1, drain app2, change app1, change app2, verify app1, verify app2, undrain app1, undrain app2, change db1")

	s.File("site.yml", "- hosts: app\n  tasks:\n"+logged("skipped")+logged("change"))
	s.volant("playbook site.yml --start-at-task change"+all, 0)
	s.did("drain app1, change app1, verify app1, undrain app1, " + secondTurn)

	s.File("site.yml", "- hosts: all\n  tasks:\n    - ping:\n")
	s.volant("playbook site.yml"+all, 0)
	s.did("verify app1, verify app2")
}

// A play without serial is written for one batch.
const oneBatch = `- hosts: all
  gather_facts: true
  gather_subset: ['!all']
  tasks:
    - name: migrate
      shell: echo migrate {{ inventory_hostname }} >> {{ root }}/log; echo 7
      run_once: true
      register: schema
      notify: announce
    - include_tasks: once.yml
      loop: [a, b]
    - name: seed
      shell: echo seed {{ inventory_hostname }} >> {{ root }}/log
      when: inventory_hostname == ansible_play_batch[0]
    - assert:
        that:
          - schema.stdout == '7'
          - last == 'b'
          - hostvars.app2.ansible_system == 'Linux'
          - ansible_play_hosts | length == 3
          - drain_result is undefined
      changed_when: true
      notify: announce
  handlers:
    - name: announce
      shell: echo announce {{ inventory_hostname }} >> {{ root }}/log
      run_once: true
`

func TestRunOnceRunsOnce(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	s.File("site.yml", oneBatch)
	s.File("once.yml", "- shell: echo {{ item }} >> {{ root }}/log\n  run_once: true\n- set_fact: {last: '{{ item }}'}\n  run_once: true\n")
	s.File("drain.yml", "- hosts: app\n  tasks:\n"+logged("drain")+"      register: drain_result\n")
	const steps = "drain app1, migrate app1, a, b, seed app1, announce app1, verify app1, undrain app1, drain app2, verify app2, undrain app2"
	s.volant("playbook site.yml"+all, 0, "does not run again for app2")
	s.did(steps)

	s.File("site.yml", strings.Replace(oneBatch, "schema.stdout == '7'", "schema is defined", 1)+"\n- hosts: app2\n  tasks:\n"+logged("change"))
	s.volant("plan site.yml --out site.plan", 0)
	out := s.volant("apply site.plan"+all, 0)
	if strings.Contains(out, "still due") {
		t.Errorf("a handler is left due:\n%s", out)
	}
	s.did(steps + ", " + secondTurn)
}

const copies = `- name: Applications
  hosts: app
  tasks:
    - copy: {content: new, dest: "{{ root }}/{{ inventory_hostname }}.conf"}
- name: Everything
  hosts: all
  tasks:
    - copy: {content: same, dest: "{{ root }}/shared"}
`

func TestApplyDrainsOnlyHostsThatChange(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	s.File("site.yml", copies)
	s.put("app1.conf", "new")
	s.put("shared", "same")
	s.put("verify-fails-app2", "")
	s.volant("plan site.yml --out site.plan", 0)
	s.volant("apply site.plan"+all, 2, "app2 is still drained")
	s.did("drain app2, verify app2")
	s.verdicts("app1", "", "app2")

	// The next plan has no change, but its apply returns the host to service.
	s.remove("verify-fails-app2")
	s.volant("plan site.yml --out site.plan", 0)
	out := s.volant("apply site.plan"+all, 0)
	s.did("drain app2, verify app2, undrain app2, verify app1")
	for host, recap := range harness.Recap(out) {
		if !strings.Contains(recap, "changed=0 ") {
			t.Errorf("the recap of %s is %s", host, recap)
		}
	}

	s.volant("plan site.yml --out site.plan", 0)
	s.volant("apply site.plan"+all, 0)
	s.did("verify app1, verify app2")
}

func TestBaselineAlone(t *testing.T) {
	s := newSite(t)
	if s == nil {
		return
	}
	s.volant("playbook site.yml", 0)
	s.verdicts("app1", "")

	s.Env = append(slices.Clone(s.Env), "VOLANT_BASELINE=1")
	s.volant("playbook site.yml", 0)
	s.verdicts("app1", "baseline passed")
	if line := s.report().Health[0]; line.Baseline == "" {
		t.Errorf("the record has no baseline: %+v", line)
	}
}
