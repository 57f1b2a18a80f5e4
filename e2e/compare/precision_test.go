package compare

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// precisePlaybook is like evidencePlaybook. Its tasks must be neither excused nor reported without
// a cause.
const precisePlaybook = `- hosts: all
  gather_facts: false
  vars: {n: "{{ 1 + 1 }}", word: text, defaults: {first: a, second: b}}
  tasks:
    - {name: fails under both engines in its action, fail: , run_once: true}
    - {name: fails under both engines in its arguments, add_host: {name: "{{ missing }}"}}
    - {name: fails under both engines in its action, fail: , any_errors_fatal: true, loop: [1], when: inventory_hostname == 'w1'}
    - {name: label of its loop, debug: , loop: [1], loop_control: {label: "{{ missing }}"}}
    - {name: label of its loop, debug: , loop: [1], loop_control: {label: "{{ missing }}"}, when: false}
    - {name: label of its loop, command: id, loop: [1], loop_control: {label: "{{ missing }}"}, check_mode: false}
    - {name: Check mode skips, command: id, register: result}
    - {name: same, set_fact: {"{{ item.key }}": "{{ item.value }}"}, with_dict: "{{ defaults }}", when: "not q('varnames', '^' ~ item.key ~ '$')"}
    - {name: same, debug: {msg: "{{ first }}"}}
    - {name: did not run, set_fact: {"{{ item }}_port": 1}, loop: [web], when: result.stdout == 'never'}
    - {name: did not run, debug: , when: web_port is defined}
    - {name: runs match, debug: {msg: "{{ word }} {{ second }}"}}
    - {name: arguments.msg, debug: {msg: "{{ hostvars[inventory_hostname] | dict2items | length > 0 and ONLY }}"}}
    - {name: did not run, set_fact: {"name_{{ result.stdout }}": 1}}
    - {name: may set any variable, debug: {msg: "{{ word }}"}}
    - {name: label of its loop, include_tasks: empty.yml, loop: [1], loop_control: {label: "{{ missing }}"}}
`

func wantPrecision(t *testing.T, core, onlyVolant string) {
	t.Helper()
	files := map[string]string{"hosts": localHosts, "site.yml": strings.ReplaceAll(precisePlaybook, "ONLY", onlyVolant), "empty.yml": "[]\n"}
	l := harness.ProjectWith(t, files)
	l.Env = append(l.Env, "VOLANT_ANSIBLE_CORE="+core)
	r, out := report(l, core, 1, "-i", "hosts", "--limit", "all")
	wantNamedVerdicts(t, r, files)
	if len(r.Differences) != 2 || r.Results != 2*14+2 {
		t.Errorf("expected that both hosts reach each task, and have one difference:\n%s", out)
	}
}

func TestTasksAreNeitherExcusedNorReportedWithoutCause(t *testing.T) {
	t.Parallel()
	wantPrecision(t, plantedFilter(t), "('/a/b' | basename) == 'b'")
}

func TestTasksAreNeitherExcusedNorReportedWithoutCauseWithOldestCore(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	wantPrecision(t, testneed.OldCore(t), "n == 2")
}

func TestModulesDoNotCreateTheirFilesWithoutAnAgent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	files := map[string]string{"hosts": localHosts, "fstab": "", "site.yml": `- hosts: all
  gather_facts: false
  tasks:
    - {name: can change this host, ansible.posix.mount: {path: /srv/none, state: absent, fstab: ` + dir + `/fstab}}
    - {name: same, ansible.posix.mount: {path: /srv/none, state: absent, fstab: "{{ playbook_dir }}/fstab"}}
`}
	l := harness.ProjectWith(t, files)
	// With this setting, ansible-core's executor runs Volant's tasks.
	l.Env = append(l.Env, "ANSIBLE_KEEP_REMOTE_FILES=1", "ANSIBLE_REMOTE_TMP="+t.TempDir(), "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	r, _ := report(l, harness.Reference(t), 3, "-i", "hosts")
	wantNamedVerdicts(t, r, files)
	if harness.Exists(filepath.Join(dir, "fstab")) {
		t.Error("expected that the missing fstab is not created")
	}
}

func TestDifferencesThatTheHostDecidesAreNotTheSame(t *testing.T) {
	l := harness.ParallelHost(t)
	l.MustExec("h1", `rm -f /etc/fstab; mkdir -m 777 /srv/shared; cd /srv/shared; echo a >others; chmod 666 others; ln -s others keys
echo a >own; chown nobody own
printf '[Unit]\nStartLimitBurst=1\nStartLimitIntervalSec=1h\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n' >/run/systemd/system/limited.service
systemctl daemon-reload; systemctl start limited; systemctl restart limited; systemctl restart limited
systemctl show -p Result limited | grep start-limit-hit`)
	files := map[string]string{"site.yml": `- hosts: all
  gather_facts: false
  become: true
  tasks:
    - {name: same, lineinfile: {path: /srv/shared/own, line: b}, become_user: nobody}
    - {name: same, lineinfile: {path: /srv/shared/others, line: b, mode: "0666"}, become_user: nobody}
    - {name: same, lineinfile: {path: /srv/shared/own, line: b}}
    - {name: file of another user, lineinfile: {path: /srv/shared/others, line: b}, become_user: nobody}
    - {name: start limit, systemd_service: {name: limited, state: started}}
    - {name: symbolic link, ansible.posix.authorized_key: {user: nobody, path: /srv/shared/keys, key: ssh-ed25519 AAAA}}
    - {name: can change this host, ansible.posix.mount: {path: /srv/none, state: absent}}
`}
	l.File("site.yml", files["site.yml"])
	l.Env = append(l.Env, "VOLANT_ANSIBLE_CORE="+harness.Reference(t), "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"), "ANSIBLE_PIPELINING=true")
	r, _ := report(l, harness.Reference(t), 3, "-i", l.Inventory())
	wantNamedVerdicts(t, r, files)
	l.MustExec("h1", "test ! -e /etc/fstab")
}

func TestFailedWhenHidesNoAssertionThatDiffers(t *testing.T) {
	core := testneed.OldCore(t)
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{"hosts": localHosts, "site.yml": `- hosts: w1
  gather_facts: false
  vars: {word: text, n: "{{ 1 }}"}
  tasks:
    - {name: same, assert: {that: word == 'text'}}
    - {name: same, assert: {that: word == 'other'}, failed_when: false}
    - {name: rejected, assert: {that: word}, failed_when: false}
    - {name: typed, assert: {that: n is string}, failed_when: false}
`})
	l.Env = append(l.Env, "VOLANT_CORE_BEHAVIOR=2.19")
	r, out := report(l, core, 1, "-i", "hosts")

	var differing []string
	for _, d := range r.Differences {
		differing = append(differing, d.Task)
	}
	if want := []string{"rejected", "typed"}; !slices.Equal(differing, want) {
		t.Errorf("expected differences in %q, got %q:\n%s", want, differing, out)
	}
}
