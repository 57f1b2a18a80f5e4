package undo

import (
	"testing"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/wire"
)

// TestUndoStopsForDataAndCredentials has cases in which a service would run, but without its data.
func TestUndoStopsForDataAndCredentials(t *testing.T) {
	l := harness.ParallelHost(t)
	for _, c := range []struct {
		name string
		run  func(*harness.Lab)
	}{
		{"settings that choose the data", undoStorageSettings},
		{"a password that a command changed too", undoDatabasePassword},
		{"users who have left", undoOffboarding},
		{"a file that has come into use", undoUsedFile},
		{"a new user who has a process", undoBusyUser},
		{"a file that its old owner has written", undoOwnerOfWrittenFile},
	} {
		t.Run(c.name, func(t *testing.T) {
			own := *l
			own.T = t
			c.run(&own)
		})
	}
}

func undoStorageSettings(l *harness.Lab) {
	onSystemdHost(l, `mkdir -p /var/lib/cache/journal && cd /var/lib/cache && echo 1 | tee old.rdb new.rdb journal/journal.1.aof
printf 'dir /var/lib/cache\ndbfilename old.rdb\njournal no\nencrypt_tables no\ntimeout 1\n' >/etc/cache.conf
printf '[Service]\nWorkingDirectory=/var/lib/cache\nExecStart=/bin/sh -c "exec sleep 1d 3>>journal/journal.1.aof"\n' >/etc/systemd/system/cache.service
mkdir /etc/systemd/system/cache.service.d; systemctl start cache`)
	wantResult(l, applyAsRoot(l, "lineinfile: {path: /etc/cache.conf, regexp: ^timeout, line: timeout 2}",
		`copy: {dest: /etc/systemd/system/cache.service.d/a.conf, content: "[Service]\nReadWritePaths=/var/lib/cache\n"}`), record.HostUndone)

	run := applyAsRoot(l, "lineinfile: {path: /etc/cache.conf, regexp: ^dbfilename, line: dbfilename new.rdb}")
	onSystemdHost(l, "echo 2 >>/var/lib/cache/new.rdb")
	wantLeftAlone(l, run, wire.CauseNewerData)
	wantResult(l, run, record.HostUndone, "--override")
	onSystemdHost(l, "grep old.rdb /etc/cache.conf && grep 2 /var/lib/cache/new.rdb")
}

func undoDatabasePassword(l *harness.Lab) {
	onSystemdHost(l, "echo password=old >/etc/client.cnf")
	run := applyAsRoot(l, "shell: echo new >/srv/database-password", "copy: {dest: /etc/client.cnf, content: password=new}")
	wantLeftAlone(l, run, wire.CauseCredential)
	wantResult(l, run, record.HostPartlyUndone, "--override")
	onSystemdHost(l, "grep new /etc/client.cnf")
	wantResult(l, run, record.HostPartlyUndone, "--restore-credentials")
	onSystemdHost(l, "grep old /etc/client.cnf")
}

func undoOffboarding(l *harness.Lab) {
	onSystemdHost(l, "useradd -m -s /bin/bash -G sudo leaver && cp -r ~deploy/.ssh ~leaver")
	run := applyAsRoot(l, "command: mv /home/leaver/.ssh /home/leaver/.ssh.off", "user: {name: leaver, shell: /usr/sbin/nologin, groups: ''}")

	wantLeftAlone(l, run, wire.CauseCredential)
	wantResult(l, run, record.HostPartlyUndone, "--override")
	onSystemdHost(l, `test "$(id -Gn leaver)" = leaver && grep '^leaver:.*nologin' /etc/passwd`)

	onSystemdHost(l, "useradd -G sudo denied")
	run = applyAsRoot(l, "lineinfile: {path: /etc/ssh/sshd_config, line: DenyUsers denied}", "user: {name: denied, groups: ''}")
	wantLeftAlone(l, run, wire.CauseCredential)
	wantResult(l, run, record.HostPartlyUndone, "--override")
	onSystemdHost(l, `test "$(id -Gn denied)" = denied && grep 'DenyUsers denied' /etc/ssh/sshd_config`)
}
