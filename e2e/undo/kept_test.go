package undo

import (
	"os"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/wire"
)

// TestUndoStopsForWhatIsInUse has cases in which every service would keep running after a harmful
// undo.
func TestUndoStopsForWhatIsInUse(t *testing.T) {
	l := harness.ParallelHost(t)
	l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	for _, c := range []struct {
		name string
		run  func(*harness.Lab)
	}{
		{"mounts that would hide files", undoMounts},
		{"the release that is served", undoServedRelease},
		{"the owner of written data", undoChangedOwner},
		{"a new user is locked", undoUserWhoStays},
		{"the remaining login", undoPasswordLogin}, // last, since it changes sshd
	} {
		t.Run(c.name, func(t *testing.T) {
			own := *l
			own.T = t
			c.run(&own)
		})
	}
}

func undoMounts(l *harness.Lab) {
	const mount = "\n  - ansible.posix.mount: {path: /srv/uploads, src: /mnt/volume, fstype: none, opts: bind, state: mounted}"
	onSystemdHost(l, "mkdir /mnt/volume /srv/uploads && echo old >/mnt/volume/old")
	wantResult(l, applyPlay(l, asRoot(mount)), record.HostUndone)

	run := applyPlay(l, asRoot(mount))
	onSystemdHost(l, "echo new >/srv/uploads/new")
	wantLeftAlone(l, run, wire.CauseNewerData)
	onSystemdHost(l, "test -f /srv/uploads/new && grep uploads /etc/fstab")

	run = applyPlay(l, asRoot("\n  - ansible.posix.mount: {path: /srv/uploads, state: unmounted}"))
	onSystemdHost(l, "echo below >/srv/uploads/below")
	wantLeftAlone(l, run, wire.CauseNewerData)
	onSystemdHost(l, "test -f /srv/uploads/below")
	wantResult(l, run, record.HostUndone, "--override")
	onSystemdHost(l, "test -f /srv/uploads/new && umount /srv/uploads && test -f /srv/uploads/below")

	run = applyPlay(l, asRoot("\n  - copy: {dest: /srv/pages/, src: /etc/hosts}"))
	onSystemdHost(l, "mount --bind /srv/pages /srv/uploads")
	wantLeftAlone(l, run, wire.CauseDependency)
	onSystemdHost(l, "test -f /srv/uploads/hosts")
}

func undoServedRelease(l *harness.Lab) {
	onSystemdHost(l, `mkdir -p /srv/store/releases/1 && ln -s releases/1 /srv/store/current && echo V=1 >/etc/web.env
printf '[Service]\nEnvironmentFile=/etc/web.env\nWorkingDirectory=/srv/store/current\nExecStart=/bin/sleep 1d\n' >/etc/systemd/system/shop.service
systemctl start shop`)
	deploy := func(version, link string) string {
		return applyPlay(l, asRoot(`
  - file: {path: "/srv/store/releases/{{ v }}", state: directory}
  - copy: {dest: "/srv/store/releases/{{ v }}/index", content: page}
  - copy: {dest: /etc/web.env, content: "V={{ v }}\n"}
  - `+link+`
  - service: {name: shop, state: restarted}`), "-e", "v="+version)
	}

	run := deploy("2", "file: {path: /srv/store/current, src: releases/2, state: link}")
	onSystemdHost(l, "echo DEBUG=1 >>/etc/web.env")
	wantLeftAlone(l, run, wire.CauseChangedSince)
	onSystemdHost(l, "test $(readlink /srv/store/current) = releases/2")
	wantResult(l, run, record.HostUndone, "--override")
	onSystemdHost(l, "test $(readlink /srv/store/current) = releases/1 && test $(cat /etc/web.env) = V=1")

	// The link is an effect of a command, and needs the new release.
	run = deploy("3", "shell: cd /srv/store && ln -sfn releases/3 current")
	wantLeftAlone(l, run, wire.CauseDependency)
	onSystemdHost(l, "test -f /srv/store/current/index && systemctl is-active shop")
}

func undoChangedOwner(l *harness.Lab) {
	onSystemdHost(l, `mkdir /srv/books && echo 1 >/srv/books/rows && chown -R daemon /srv/books
printf '[Service]\nUser=daemon\nExecStart=/bin/sleep 1d\n' >/etc/systemd/system/ledger.service; systemctl start ledger`)
	run := applyPlay(l, asRoot(`
  - user: {name: clerk, groups: "adm,sudo", password: $6$salt$hash}
  - file: {path: /srv/books, owner: clerk, recurse: true}
  - lineinfile: {path: /etc/systemd/system/ledger.service, regexp: ^User=, line: User=clerk}
  - systemd: {name: ledger, state: restarted, daemon_reload: true}`))
	onSystemdHost(l, "su clerk -c 'echo 2 >/srv/books/more'")

	wantLeftAlone(l, run, wire.CauseNewerData)
	onSystemdHost(l, "test $(systemctl show -P User ledger) = clerk && su clerk -c 'touch /srv/books/rows'")
}

func undoUserWhoStays(l *harness.Lab) {
	run := applyPlay(l, asRoot("\n  - user: {name: guest, groups: 'adm,sudo', password: $6$salt$hash}"))
	onSystemdHost(l, "runuser -u guest touch /home/guest/.bash_history")

	if actions := wantResult(l, run, record.HostUndone); !strings.Contains(actions, "user guest: restored locked") {
		l.T.Errorf("expected the user to be locked, got:\n%s", actions)
	}
	onSystemdHost(l, `test "$(id -Gn guest)" = guest && grep '^guest:!.*:1:$' /etc/shadow`)

	onSystemdHost(l, "rm /home/guest/.bash_history")
	wantResult(l, run, record.HostUndone)
	onSystemdHost(l, "! id guest")
}

func undoPasswordLogin(l *harness.Lab) {
	onSystemdHost(l, `install -D -m 600 ~deploy/.ssh/authorized_keys /root/.ssh/authorized_keys
printf 'PasswordAuthentication no\nPermitRootLogin prohibit-password\n' >/etc/ssh/sshd_config.d/00-login.conf`)
	run := applyPlay(l, asRoot(`
  - user: {name: root, password: $6$salt$hash}
  - copy: {dest: /etc/ssh/sshd_config.d/00-login.conf, content: "PasswordAuthentication yes\nPermitRootLogin yes\n"}
  - file: {path: /root/.ssh/authorized_keys, state: absent}`))

	wantLeftAlone(l, run, wire.CauseCredential)
	wantResult(l, run, record.HostPartlyUndone, "--override")
	onSystemdHost(l, "test $(grep -c yes /etc/ssh/sshd_config.d/00-login.conf) = 2 && grep '^root:.6.salt' /etc/shadow")
}
