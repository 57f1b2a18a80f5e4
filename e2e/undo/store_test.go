package undo

import (
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestStoresOfAllUsers follows the stores of a login, root and another become user from a run to the uninstall.
func TestStoresOfAllUsers(t *testing.T) {
	l := harness.ParallelHost(t)
	const play = `
- hosts: all
  gather_facts: false
  vars: {ansible_user: deploy}
  tasks:
    - copy: {dest: "/srv/shared/{{ item }}", content: "{{ text }}"}
      become: "{{ item != 'deploy' }}"
      become_user: "{{ item }}"
      loop: [deploy, root, ops]
`
	const stores = " /home/deploy/.local/share/volant-agent/undo /var/lib/volant-agent/undo /var/tmp/volant-undo-* "
	onSystemdHost(l, "mkdir -m 1777 /srv/shared; for u in deploy root ops; do echo deleted-secret >/srv/shared/$u; chown $u: /srv/shared/$u; done")
	run := applyPlay(l, play, "-e", "text=one")
	if got := strings.Fields(onSystemdHost(l, "stat -c %U:%a"+stores+"; grep -rl deleted-secret"+stores+"|| true")); strings.Join(got, " ") != "deploy:700 root:700 ops:700" {
		t.Errorf("expected three private stores without readable content, got %q", got)
	}
	const endWorkers = `for p in /proc/[0-9]*; do if tr '\0' ' ' <$p/cmdline | grep -q '^[^ ]*volant-agent[^ ]* worker --ends'; then kill -USR1 ${p#/proc/}; fi; done 2>/dev/null; true`
	onSystemdHost(l, endWorkers)
	const otherLogin = " -e ansible_user=root"
	wantVolant(l, "adhoc all -a id -b --become-user ops -i "+l.Inventory()+otherLogin, 0)
	// The stores stay for an agent that does not run.
	onSystemdHost(l, "systemctl stop user@$(id -u deploy); pkill -u deploy -f ' [s]erve --home' || true")
	l.Eventually("h1", "pgrep -u deploy -f ' [s]erve --home' || echo stopped", "stopped")
	wantVolant(l, "agent uninstall -i "+l.Inventory()+otherLogin, 0, "removed")
	wantVolant(l, "undo "+run, 0, "undone: h1")

	l.File("ansible.cfg", "[volant]\nundo_max_age = 8s\n")
	run = applyPlay(l, play, "-e", "text=two")
	onSystemdHost(l, endWorkers)
	testwait.Within(t, time.Minute, "the run to expire from each store", func() bool {
		return strings.Count(onSystemdHost(l, "find"+stores+`-name "$(printf '%s\0h1' `+run+` | sha256sum | cut -c-32).*"`), ".expired") == 3
	})
	wantVolant(l, "undo "+run, 2, "expired")

	wantVolant(l, "agent uninstall -i "+l.Inventory(), 0)
	if left := onSystemdHost(l, "ls -d"+stores+"2>/dev/null || true"); left != "" {
		t.Errorf("expected the uninstall to remove every store, got %s", left)
	}
}

func TestCommandHandlerRunsAgainOnRequest(t *testing.T) {
	l, root := trackedLab(t, "1")
	putFile(t, root+"/conf", "old\n")
	loaded := t.TempDir() + "/loaded"
	run := applyPlay(l, `
- hosts: all
  tasks:
    - copy: {dest: `+root+`/conf, content: "new\n"}
      notify: load
  handlers:
    - name: load
      shell: cat $CONF >>`+loaded+`
      environment: {CONF: `+root+`/conf}
`)
	wantVolant(l, "undo "+run, 2, "--run-handlers")
	wantFile(t, loaded, "new\n")
	volant(l, "undo", run, "--run-handlers")
	wantFile(t, loaded, "new\nold\n")
}
