package ssh

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

// localeSite gathers facts in the host's locale and in those of tasks. It leaves out the facts that
// change by themselves or have the random order of a set, and writes the others to `report`.
const localeSite = `
- hosts: h1
  gather_facts: false
  vars:
    ansible_python_interpreter: /usr/bin/python3
    changing: date_time|env|interfaces|loadavg|mem|memory_mb|mounts|processor|swap|uptime_seconds|virtualization_tech
  tasks:
    # With the subset hardware, the locale of ansible-core's fact scripts varies from run to run.
    - setup: {fact_path: /nonexistent}
      register: login
    - setup: {gather_subset: min}
      become: true
      register: root
    - setup: {gather_subset: min}
      environment: "{{ item }}"
      loop:
        - {LC_TIME: ja_JP.UTF-8}
        - {LC_TIME: ja_JP.UTF-8, LC_ALL: C}
        - {LC_TIME: de_DE.ISO-8859-1, LANG: C.UTF-8}
        - {LC_PAPER: xx_XX.UTF-8}
        - {LANG: de_DE.ISO-8859-1}
      register: own
    - set_fact:
        report: "{{ report | default([]) + [{'day': f.ansible_date_time.weekday, 'env': env, 'facts': steady}] }}"
      vars:
        f: "{{ item.ansible_facts }}"
        env: "{{ f.ansible_env | dict2items | selectattr('key', 'match', 'LANG|LC_') | items2dict }}"
        steady: "{{ f | dict2items | rejectattr('key', 'match', 'ansible_(' ~ changing ~ ')') | items2dict }}"
      loop: "{{ [login, root] + own.results }}"
      no_log: true
    - package_facts:
    - service_facts:
    - copy:
        content: "{{ (report + [{'facts': {'bash': packages.bash, 'ssh': services['ssh.service']}}]) | to_json }}"
        dest: "{{ playbook_dir }}/report"
      delegate_to: localhost
      vars: {ansible_remote_tmp: $HOME/.ansible/tmp}
`

// TestFactsInOtherLocales compares facts with those of ansible-core on a host that speaks German.
func TestFactsInOtherLocales(t *testing.T) {
	l := harness.ParallelHost(t)
	l.Env = append(l.Env, "LC_ALL=C.UTF-8")
	l.File("ansible.cfg", "[ssh_connection]\npipelining = true\n")
	l.File("site.yml", localeSite)
	core, volant := bothPlaybookPrograms(t, l)

	onController(l, `mkdir locales
localedef -i de_DE -f UTF-8 locales/de_DE.utf8
localedef -i de_DE -f ISO-8859-1 locales/de_DE.iso88591
localedef -i ja_JP -f UTF-8 locales/ja_JP.utf8`)
	l.File("prepare.yml", `
- hosts: h1
  gather_facts: false
  become: true
  tasks:
    - copy: {src: locales/, dest: /usr/lib/locale}
    - copy: {content: "LANG=de_DE.UTF-8\n", dest: /etc/default/locale}
    - file: {path: /etc/ansible/facts.d, state: directory}
    - copy:
        content: |
          #!/bin/sh
          echo "[\"$(date -d @0 +%B)\", \"$(ls --help | head -1 | cut -c1-6)\"]"
        dest: /etc/ansible/facts.d/translated.fact
        mode: '0755'
`)
	onController(l, volant+" prepare.yml")

	type gathered struct {
		Day        string
		Env, Facts map[string]any
	}
	observe := func(program string) (report []gathered) {
		onController(l, program+" site.yml")
		if err := json.Unmarshal([]byte(onController(l, "cat report; rm report")), &report); err != nil {
			t.Fatal(err)
		}
		return report
	}
	today := func() string { return onController(l, "date -u +%F") }
	var want, got []gathered
	for day := ""; day != today(); { // once more if midnight has passed
		day = today()
		want, got = observe(core), observe(volant)
	}
	if day := want[0].Day; !strings.HasSuffix(day, "tag") && day != "Mittwoch" {
		t.Errorf("expected a German day from ansible-core, got %q", day)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-ansible-core +Volant:\n%s", diff)
	}
}
