package undo

import (
	"strings"
	"testing"

	"volant/e2e/harness"
)

func TestServiceThatAnUpgradeStartsIsStoppedAgain(t *testing.T) {
	l := harness.ParallelHost(t)
	onSystemdHost(l, `for s in standby active; do printf '[Service]\nExecStart=/bin/sleep 1d\n' >/etc/systemd/system/$s.service; done
		systemctl start active`)
	repository := l.AptRepository("h1")
	repository.Publish(harness.Package{Name: "cluster", Version: "1"})
	applyAsRoot(l, "apt: {name: cluster, update_cache: true}")

	for version, task := range map[string]string{"2": "apt: {name: cluster=2, allow_downgrade: true}", "3": "command: apt-get install -y --allow-downgrades cluster=3"} {
		repository.Publish(harness.Package{Name: "cluster", Version: version, Script: "systemctl restart standby active"})
		onSystemdHost(l, "apt-get update -qq")
		out, code := l.Playbook(asRoot("\n  - " + task))
		l.Want(out, code, 0, "h1: The scripts of a package started the service standby")
		if strings.Contains(out, "service active") {
			t.Errorf("expected no warning about the service that ran, got:\n%s", out)
		}

		wantVolant(l, "undo --override last", 2, "standby")
		onSystemdHost(l, "! systemctl is-active standby && systemctl is-active active")
	}
}

// The worker has no process when the task begins, and systemd restarts it during the task.
func TestRestartOfAWorkerIsNotAStartByAPackage(t *testing.T) {
	l := harness.ParallelHost(t)
	onSystemdHost(l, `cd /etc/systemd/system
		printf '[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=always\nRestartSec=2\n' >worker.service
		echo 'ExecStart=/bin/sh -c "test -e /run/work || exit 0; touch /run/working; exec sleep 1d"' >>worker.service
		systemctl start worker`)
	l.AptRepository("h1").Publish(harness.Package{Name: "slow", Version: "1", Script: "touch /run/work; until test -e /run/working; do sleep 0.1; done"})

	out, code := l.Playbook(asRoot("\n  - apt: {name: slow, update_cache: true}"))
	l.Want(out, code, 0)
	if out += wantVolant(l, "undo last", 0); strings.Contains(out, "service worker") {
		t.Errorf("expected no change of the worker, got:\n%s", out)
	}
}
