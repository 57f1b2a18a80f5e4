package undo

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/wire"
)

// asRoot returns a play with tasks, and handlers after them, that runs as root.
func asRoot(tasks string) string {
	return "- hosts: all\n  gather_facts: false\n  become: true\n  tasks:" + tasks
}

// wantResult undoes a run on h1, whose result must be state. The preview must list the same actions.
func wantResult(l *harness.Lab, run string, state record.UndoState, args ...string) string {
	l.T.Helper()
	code := 2
	if state == record.HostUndone {
		code = 0
	}
	actions := func(r record.Undone) (text string) {
		for _, it := range r.Items {
			if !it.Harmless && (it.Status != wire.UndoUnchanged || it.Action != "") {
				text += fmt.Sprintf("%s %s: %s %s %s\n", it.Change.Kind, it.Change.Name, it.Status, it.Action, it.Reason)
			}
		}
		return text
	}
	preview := undoResults(l, code, append([]string{run, "--check"}, args...)...)["h1"]
	done := undoResults(l, code, append([]string{run}, args...)...)["h1"]
	if done.State != state || actions(done) != actions(preview) {
		l.T.Errorf("expected the result %s and the actions of the preview:\n%s\ngot %s:\n%s", state, actions(preview), done.State, actions(done))
	}
	return actions(done)
}

func TestDatabaseSurvivesUndo(t *testing.T) {
	l := harness.ParallelHost(t)
	install := asRoot("\n  - apt: {name: postgresql, update_cache: true, install_recommends: false}")
	apply := func() string {
		before := runIDs(l)
		out, code := l.Run(15*time.Minute, "volant", "playbook", "-i", l.Inventory(), l.File("site.yml", install))
		l.Want(out, code, 0)
		l.Eventually("h1", "pg_isready -q && echo ready", "ready")
		return newRun(l, before)
	}
	run := apply()
	onSystemdHost(l, `runuser -u postgres -- psql -c "create table orders as select 'kept' as item"`)
	out, code := l.Run(10*time.Minute, "volant", "undo", run, "-v")
	l.Want(out, code, 0, "/var/lib/postgresql")
	onSystemdHost(l, "! test -e /usr/bin/pg_ctlcluster && ! grep -qsx postgres /proc/*/comm")
	apply()
	if got := onSystemdHost(l, `runuser -u postgres -- psql -Atc "table orders"`); !strings.Contains(got, "kept") {
		t.Errorf("expected the table to outlast the undo, got %q", got)
	}
}

// TestUndoKeepsAHostWorking has cases in which restoring each item alone would break the host.
func TestUndoKeepsAHostWorking(t *testing.T) {
	l := harness.ParallelHost(t)
	applyPlay(l, asRoot("\n  - apt: {name: systemd-timesyncd, update_cache: true}"))
	for _, c := range []struct {
		name string
		run  func(*harness.Lab)
	}{
		{"a package that replaced another", undoPackageSwap},
		{"the kernel's rules follow the files of ufw", undoUFW},
		{"an edited file", undoEditedSite},
		{"a failed restart stays due", undoFailedRestart},
		{"a rotated key keeps working", undoKeyRotation}, // last, since it changes the login
	} {
		t.Run(c.name, func(t *testing.T) {
			own := *l
			own.T = t
			c.run(&own)
		})
	}
}

func undoPackageSwap(l *harness.Lab) {
	run := applyPlay(l, asRoot(`
  - apt: {name: [chrony, tree]}
  - lineinfile: {path: /etc/chrony/chrony.conf, line: maxdistance 9}`))
	wantLeftAlone(l, run, wire.CauseIrreversible)
	wantResult(l, run, record.HostPartlyUndone, "--keep", "chrony", "--keep", "/etc/chrony", "--override")
	onSystemdHost(l, "test -x /usr/sbin/chronyd && grep -q 'maxdistance 9' /etc/chrony/chrony.conf && ! test -e /usr/bin/tree")
}

func undoUFW(l *harness.Lab) {
	const enable = "\n  - shell: ufw logging off && ufw allow 22 && ufw allow proto udp from any && ufw --force enable"
	const off = "! iptables -S | grep -e '-P INPUT DROP' -e '-A ufw'"
	applyPlay(l, asRoot("\n  - apt: {name: iptables}"))
	wantResult(l, applyPlay(l, asRoot("\n  - apt: {name: ufw}"+enable)), record.HostPartlyUndone, "--purge")
	onSystemdHost(l, off)
	applyPlay(l, asRoot("\n  - apt: {name: ufw}"))
	first := applyPlay(l, asRoot(enable))
	second := applyPlay(l, asRoot("\n  - command: ufw allow 8080"))
	wantResult(l, second, record.HostPartlyUndone)
	onSystemdHost(l, "iptables -S | grep -e '--dport 22 ' && ! iptables -S | grep 8080")
	wantResult(l, first, record.HostPartlyUndone)
	onSystemdHost(l, off)
}

// siteUnit is a service that starts only if the files named in its configuration exist.
const siteUnit = `printf '[Service]\nExecStartPre=/usr/bin/xargs -a /etc/site.conf ls\nExecStart=/bin/sleep 1d\n' >/etc/systemd/system/site.service
echo /etc/hosts >/etc/site.conf; systemctl daemon-reload; systemctl restart site`

const sitePlay = `
  - copy: {dest: /etc/ssl/%[1]s.pem, content: certificate}
  - copy: {dest: /etc/%[1]s.note, content: unrelated}
  - lineinfile: {path: /etc/site.conf, line: /etc/ssl/%[1]s.pem}
  - service: {name: site, state: restarted}`

const siteInvocation = "systemctl is-active site && systemctl show -P InvocationID site"

func undoEditedSite(l *harness.Lab) {
	onSystemdHost(l, siteUnit)
	run := applyPlay(l, asRoot(fmt.Sprintf(sitePlay, "shop")))
	started := onSystemdHost(l, "echo /etc/passwd >>/etc/site.conf; "+siteInvocation)
	wantLeftAlone(l, run, wire.CauseChangedSince)
	if onSystemdHost(l, siteInvocation) != started {
		l.T.Error("expected the service not to be restarted")
	}

	wantResult(l, run, record.HostUndone, "--override")
	if onSystemdHost(l, siteInvocation) == started {
		l.T.Error("expected the override to restart the service")
	}
	onSystemdHost(l, "! test -e /etc/ssl/shop.pem && test $(cat /etc/site.conf) = /etc/hosts")
}

func undoFailedRestart(l *harness.Lab) {
	onSystemdHost(l, siteUnit+"; touch /run/needed; echo /run/needed >>/etc/site.conf")
	run := applyPlay(l, asRoot(fmt.Sprintf(sitePlay, "blog")))
	onSystemdHost(l, "rm /run/needed")
	if got := undoResults(l, 2, run)["h1"]; got.State != record.HostUndoFailed {
		l.T.Errorf("expected the restart to fail, got %+v", got)
	}
	onSystemdHost(l, "touch /run/needed")
	wantResult(l, run, record.HostUndone)
	started := onSystemdHost(l, siteInvocation)
	wantResult(l, run, record.HostUndone)
	if onSystemdHost(l, siteInvocation) != started {
		l.T.Error("expected no restart after the one that succeeded")
	}
}

func undoKeyRotation(l *harness.Lab) {
	const keys = "cat ~deploy/.ssh/authorized_keys"
	key, old := filepath.Join(l.Home, "new-key"), onSystemdHost(l, keys)
	out, code := l.Run(time.Minute, "/usr/bin/ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
	l.Want(out, code, 0)
	l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	run := applyPlay(l, asRoot(`
  - ansible.posix.authorized_key: {user: deploy, key: "{{ lookup('file', 'new-key.pub') }}", exclusive: true}`))
	rotated, newKey := onSystemdHost(l, keys), "--extra-vars=ansible_ssh_private_key_file="+key
	wantLeftAlone(l, run, wire.CauseCredential, newKey)
	wantResult(l, run, record.HostPartlyUndone, newKey, "--override")
	if got := onSystemdHost(l, keys); got != rotated {
		l.T.Errorf("expected the new key to stay, got %q", got)
	}
	out, code = l.Run(2*time.Minute, filepath.Join(harness.Reference(l.T), "bin/ansible"), "all", "-i", l.Inventory(), "-m", "raw", "-a", "echo reachable",
		newKey, "--ssh-extra-args=-o ControlPath=none")
	l.Want(out, code, 0, "reachable")
	wantResult(l, run, record.HostUndone, newKey, "--restore-credentials")
	if got := onSystemdHost(l, keys); got != old {
		l.T.Errorf("expected --restore-credentials to bring the old key back, got %q", got)
	}
}
