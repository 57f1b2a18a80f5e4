package undo

import (
	"strings"
	"testing"

	"volant/e2e/harness"
)

// shopService exits with 0 after two seconds unless its program accepts its configuration.
// The service front needs it, and the others come and go by themselves.
const shopService = `cd /etc/systemd/system
cat >/usr/local/bin/shop <<'E'
#!/bin/sh
grep -q ^format /etc/shop.conf || { sleep 2; exit 0; }
cp /etc/shop.conf /run/loaded
exec sleep 1d
E
chmod +x /usr/local/bin/shop
echo format1 >/etc/shop.conf
printf '[Service]\nExecStart=/usr/local/bin/shop\n' >shop.service
printf '[Unit]\nBindsTo=shop.service\n[Service]\nExecStart=/bin/sleep 1d\n' >front.service
printf '[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/bin/sleep 2\nRestart=always\n' >worker.service
systemctl start shop front worker
systemd-run --on-active=1 --on-unit-inactive=2 --timer-property=AccuracySec=1 sleep 2
until [ "$(systemctl show -P NRestarts worker)" -gt 0 ]; do sleep 0.5; done`

const cachePackage = `mkdir -p /tmp/p/DEBIAN /tmp/p/usr/lib/systemd/system
printf 'Package: cache\nVersion: 1\nArchitecture: all\nMaintainer: lab\nDescription: lab\n' >/tmp/p/DEBIAN/control
printf '[Service]\nUser=cache\nExecStart=/bin/sleep 1d\n' >/tmp/p/usr/lib/systemd/system/cache.service
printf '#!/bin/sh\nsystemctl start cache\n' >/tmp/p/DEBIAN/postinst
chmod +x /tmp/p/DEBIAN/postinst
dpkg-deb -b /tmp/p /tmp/cache.deb`

// asPackaged gives the program an old time, as a package does. An undo restarts no service onto a
// program that somebody has edited.
const asPackaged = "\ntouch -d 2020-01-01 /usr/local/bin/shop"

// killUndoOnce has the next start of shop kill the process that holds the lock of root's store.
const killUndoOnce = `touch /run/kill
sed -i '2i rm /run/kill && kill -9 $(find /proc/[0-9]*/fd -lname /var/lib/volant-agent/undo/lock | cut -d/ -f3)' /usr/local/bin/shop` + asPackaged

const (
	upgradeShop   = "sed -i 's/^grep -q ^format /grep -q ^format2 /' /usr/local/bin/shop" + asPackaged
	downgradeShop = "sed -i s/format2/format/ /usr/local/bin/shop" + asPackaged
	configureShop = `copy: {dest: /etc/shop.conf, content: "format2\n"}`
	restartShop   = "service: {name: shop, state: restarted}"
)

func applyAsRoot(l *harness.Lab, tasks ...string) string {
	l.T.Helper()
	return applyPlay(l, "- hosts: all\n  gather_facts: false\n  become: true\n  tasks:\n    - "+strings.Join(tasks, "\n    - ")+"\n")
}

// wantShop expects that the services run, and that shop has loaded the configuration on disk.
func wantShop(l *harness.Lab, format string) {
	l.T.Helper()
	got, _ := l.Exec("h1", "echo $(systemctl is-active shop front; cat /etc/shop.conf /run/loaded)")
	if want := "active active " + format + " " + format; strings.TrimSpace(got) != want {
		l.T.Fatalf("expected the services, the file and what is loaded to be %q, got %q", want, got)
	}
}

func TestUndoThatBreaksAServiceIsPutBack(t *testing.T) {
	l := harness.ParallelHost(t)
	onSystemdHost(l, shopService)
	onSystemdHost(l, cachePackage)
	run := applyAsRoot(l, "user: {name: cache}", "apt: {deb: /tmp/cache.deb}", "user: {name: daemon, groups: cache, append: true}",
		`copy: {dest: /etc/sudoers.d/cache, content: "cache ALL=(ALL) ALL\n", mode: "0440"}`,
		"{copy: {dest: /home/cache/data, content: x}, become_user: cache}", configureShop, restartShop)

	onSystemdHost(l, upgradeShop)
	t.Log(wantVolant(l, "undo "+run, 2, "failed: h1", "put back", "runs again"))
	wantShop(l, "format2")
	onSystemdHost(l, "systemctl is-active cache && id daemon | grep cache && test -s /home/cache/data && ! test -e /etc/sudoers.d/cache")

	onSystemdHost(l, downgradeShop)
	t.Log(wantVolant(l, "undo "+run, 0))
	wantShop(l, "format1")
	onSystemdHost(l, "! systemctl is-active cache && ! id cache && ! dpkg -s cache")

	run = applyAsRoot(l, configureShop, restartShop)
	onSystemdHost(l, upgradeShop+"\n"+killUndoOnce)
	if out, code := volant(l, "undo", run); code == 0 || strings.Contains(out, "put back") {
		t.Fatalf("expected the undo to be interrupted, got exit code %d:\n%s", code, out)
	}
	l.Eventually("h1", "systemctl show -P ActiveState shop", "inactive")
	t.Log(wantVolant(l, "undo "+run, 2, "put back", "runs again"))
	wantShop(l, "format2")
}

// The files of sshd are never put back, so it still has to load them after a failed undo.
func TestRestartOfSSHDStaysDueAfterAPutBack(t *testing.T) {
	l := harness.ParallelHost(t)
	const draft = "/etc/ssh/sshd_config.d/99-draft.conf"
	run := applyAsRoot(l, `copy: {dest: /etc/ssh/sshd_config.d/10-tries.conf, content: "MaxAuthTries 4\n"}`, "service: {name: ssh, state: restarted}")
	l.MustExec("h1", "echo 'Unknown yes' >"+draft)

	for range 2 {
		wantVolant(l, "undo "+run, 2, "failed: h1", "sshd -t failed")
	}
	l.MustExec("h1", "rm "+draft)
	wantVolant(l, "undo "+run, 0, "restarted     service ssh", "Hosts: 1 undone.")
}

func TestUndoneMeansThatServicesRunWithTheOldFiles(t *testing.T) {
	l := harness.ParallelHost(t)
	onSystemdHost(l, shopService)

	run := applyAsRoot(l, configureShop)
	onSystemdHost(l, "systemctl restart shop")
	t.Log(wantVolant(l, "undo --check "+run, 0, "service shop"))
	wantVolant(l, "undo "+run, 0, "service shop")
	wantShop(l, "format1")

	run = applyAsRoot(l, "copy: {dest: /etc/shop.conf, content: bad}", restartShop)
	l.Eventually("h1", "systemctl show -P ActiveState shop", "inactive")
	t.Log(wantVolant(l, "undo "+run, 0))
	wantShop(l, "format1")

	run = applyAsRoot(l, "command: systemctl stop shop", configureShop, "service: {name: shop, state: started}", "command: systemctl start front")
	wantVolant(l, "undo "+run, 2, "partly undone", "restarted")
	wantShop(l, "format1")

	run = applyAsRoot(l, "lineinfile: {path: /etc/shop.conf, line: more}", restartShop)
	onSystemdHost(l, "systemctl stop shop")
	t.Log(wantVolant(l, "undo "+run, 2, "failed: h1", "still down"))
	onSystemdHost(l, "! systemctl is-active shop")
}

func TestRunOfThePreviousReleaseIsPutBack(t *testing.T) {
	previous := harness.PreviousRelease(t)
	l := harness.ParallelHost(t)
	onSystemdHost(l, shopService)
	run := applyAsRoot(l.With(previous), configureShop, restartShop)

	onSystemdHost(l, upgradeShop)
	wantVolant(l, "undo "+run, 2, "failed: h1", "put back", "runs again")
	wantShop(l, "format2")

	onSystemdHost(l, downgradeShop)
	wantVolant(l, "undo "+run, 0)
	wantShop(l, "format1")
}
