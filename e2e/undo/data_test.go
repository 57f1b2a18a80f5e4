package undo

import (
	"strings"
	"testing"

	"volant/controller/record"
	"volant/e2e/harness"
)

// TestUndoKeepsWhatFitsTheData has cases in which a service would run, but without its data.
func TestUndoKeepsWhatFitsTheData(t *testing.T) {
	l := harness.ParallelHost(t)
	for _, c := range []struct {
		name string
		run  func(*harness.Lab)
	}{
		{"settings that choose the data", undoStorageSettings},
		{"a replaced service", undoReplacedService},
		{"a password that a command changed too", undoDatabasePassword},
		{"users who have left", undoOffboarding},
		{"backends that have changed since", undoChangedBackend},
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

	for _, line := range []string{"dbfilename new.rdb", "journal yes", "encrypt_tables yes"} {
		option, _, _ := strings.Cut(line, " ")
		wantResult(l, applyAsRoot(l, "lineinfile: {path: /etc/cache.conf, regexp: ^"+option+", line: "+line+"}"), record.HostConflict)
	}
}

func undoReplacedService(l *harness.Lab) {
	const listens = "until grep -q ':1F90 0*:0000 0A' /proc/net/tcp; do sleep 0.1; done"
	onSystemdHost(l, `printf '[Service]\nExecStart=/usr/bin/python3 -m http.server -b 127.0.0.1 8080\n' >/etc/systemd/system/first.service
systemctl start first; `+listens)
	run := applyAsRoot(l, "systemd: {name: first, state: stopped}",
		"copy: {remote_src: true, src: /etc/systemd/system/first.service, dest: /etc/systemd/system/second.service}",
		"systemd: {name: second, state: started, daemon_reload: true}")
	onSystemdHost(l, "echo '# edited' >>/etc/systemd/system/second.service; "+listens)

	wantResult(l, run, record.HostConflict)
	onSystemdHost(l, `test "$(echo $(systemctl is-active first second))" = 'inactive active'`)
}

func undoDatabasePassword(l *harness.Lab) {
	onSystemdHost(l, "echo password=old >/etc/client.cnf")
	run := applyAsRoot(l, "shell: echo new >/srv/database-password", "copy: {dest: /etc/client.cnf, content: password=new}")
	wantResult(l, run, record.HostPartlyUndone)
	onSystemdHost(l, "grep new /etc/client.cnf")
}

func undoOffboarding(l *harness.Lab) {
	onSystemdHost(l, "useradd -m -s /bin/bash -G sudo leaver && cp -r ~deploy/.ssh ~leaver")
	run := applyAsRoot(l, "command: mv /home/leaver/.ssh /home/leaver/.ssh.off", "user: {name: leaver, shell: /usr/sbin/nologin, groups: ''}")

	wantResult(l, run, record.HostPartlyUndone)
	onSystemdHost(l, `test "$(id -Gn leaver)" = leaver && grep '^leaver:.*nologin' /etc/passwd`)

	onSystemdHost(l, "useradd -G sudo denied")
	run = applyAsRoot(l, "lineinfile: {path: /etc/ssh/sshd_config, line: DenyUsers denied}", "user: {name: denied, groups: ''}")
	wantResult(l, run, record.HostPartlyUndone)
	onSystemdHost(l, `test "$(id -Gn denied)" = denied && grep 'DenyUsers denied' /etc/ssh/sshd_config`)
}
