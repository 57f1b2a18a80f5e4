package playbooks

import (
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestVariablesOfSettings: variables that are honored have their effect, and each of the others
// gives one warning in a run and in a check.
func TestVariablesOfSettings(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "2")
	l.File("ansible.cfg", "[defaults]\nasync_dir = ~/jobs\n")
	l.File("group_vars/all.yml", "ansible_ssh_verbosity: 2\n")
	l.File("where.sh", "#!/bin/sh\necho \"$0\"\n")
	l.File("library/old.py", `from ansible.module_utils.basic import AnsibleModule
m = AnsibleModule({})
m.deprecate("an old way", version="9.9")
m.exit_json(tmp=m.tmpdir, facility=m._syslog_facility)
`)
	out, code := l.Playbook(`- hosts: all
  gather_facts: false
  vars: {ansible_remote_tmp: ~/scratch/tmp}
  tasks:
    - {script: where.sh, register: script}
    - {script: where.sh, register: unusable, vars: {ansible_remote_tmp: /dev/null/tmp}}
    - {old: {}, register: module, run_once: true, vars: {ansible_syslog_facility: LOG_LOCAL3, ansible_deprecation_warnings: false}}
    - {command: "true", async: 60, poll: 0, register: job}
    - {command: "true", async: 60, poll: 1, run_once: true}
    - {raw: ls -A ~/scratch/tmp, register: left}
    - set_fact: {ansible_paramiko_use_rsa_sha2_algorithms: false}
    - assert:
        that:
          - "'/scratch/tmp/ansible-tmp-' in script.stdout"
          - "'/staging/' in unusable.stdout"
          - "'/scratch/tmp/ansible-tmp-' in module.tmp"
          - module.facility == 'LOG_LOCAL3'
          - "'/jobs/' in job.results_file"
          - left.stdout == ''
`)
	l.Want(out, code, 0)
	checked, code := l.Run(time.Minute, "volant", "check", l.Home+"/site.yml")
	l.Want(checked, code, 0)
	for _, text := range []string{out, checked} {
		for _, name := range []string{"ansible_ssh_verbosity", "ansible_paramiko_use_rsa_sha2_algorithms"} {
			if strings.Count(text, "The variable "+name+" has no effect") != 1 {
				t.Errorf("expected one warning about %s:\n%s", name, text)
			}
		}
	}
	if strings.Contains(out, "an old way") {
		t.Errorf("expected no deprecation warning:\n%s", out)
	}
}
