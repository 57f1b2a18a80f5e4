package guides

import (
	"fmt"
	"regexp"
	"testing"

	"volant/internal/testkit/testneed"
)

// installShop installs and starts the application of the guides, as a package with the version in $1.
const installShop = `set -e
cd "$(mktemp -d)"
chmod 755 .
mkdir -p DEBIAN etc opt/shop usr/lib/systemd/system
printf 'Package: shop\nVersion: %s\nArchitecture: all\nMaintainer: Ana <ana@example.com>\nDescription: An example\n' "$1" > DEBIAN/control
printf 'workers = 2\ndb_password = old-Zq81-secret\n' > etc/shop.conf
printf '#!/bin/sh\ntest ! -e /run/database-down && echo 42\n' > opt/shop/migrate
chmod 755 opt/shop/migrate
printf '[Service]\nExecStart=sleep infinity\n' > usr/lib/systemd/system/shop.service
dpkg-deb -Znone --build . /tmp/shop.deb
dpkg --force-unsafe-io --install /tmp/shop.deb
systemctl start shop`

// newWebServers returns a shell with the systemd hosts web1, web2 and so on, which run these versions of the shop.
func newWebServers(t *testing.T, versions ...string) *shell {
	t.Helper()
	testneed.SystemTier(t)
	t.Parallel()
	var names []string
	for i := range versions {
		names = append(names, fmt.Sprint("web", i+1))
	}
	s := newShop(t, "systemd", names...)
	for i, version := range versions {
		s.asRoot(fmt.Sprint("h", i+1), "set -- "+version+"\n"+installShop)
	}
	return s
}

// asRoot runs a command on a host of the lab without Volant.
func (s *shell) asRoot(host, command string) {
	s.t.Helper()
	out, code := s.lab.Exec(host, command)
	s.lab.Want(out, code, 0)
}

func TestAskGuide(t *testing.T) {
	s := newWebServers(t, "1.0.4", "1.1.0")
	s.write("patch.yml", "- hosts: web\n  gather_facts: false\n  become: true\n  tasks: [{service: {name: shop, state: restarted}}]\n")
	s.open("reference/ask.md").rest()
}

func TestPlansGuide(t *testing.T) {
	s := newWebServers(t, "1.1.0", "1.1.0")
	s.write("group_vars/web.yml", "db_password: new-Kd57-secret\n")
	s.asRoot("h1", "useradd olduser")
	s.asRoot("h2", "useradd olduser")
	p := s.open("plans.md")
	p.until("volant apply")
	s.asRoot("h1", "sed -i 's/workers = 2/workers = 3/' /etc/shop.conf")
	p.through("volant apply", 6)
	s.asRoot("h1", "sed -i 's/workers = 3/workers = 2/' /etc/shop.conf")
	s.asRoot("h2", "touch /run/database-down")
	p.through("volant apply", 2)
	s.asRoot("h2", "rm /run/database-down")
	p.through("volant plan", 2)
	p.rest()
}

func TestUndoGuide(t *testing.T) {
	s := newWebServers(t, "1.1.0", "1.1.0")
	s.write("htpasswd", "ana:*\n")
	s.showAsAna("by %s.", "user           %s")
	s.vary(`freed \d+ bytes`)
	p := s.open("undo.md")
	runID := regexp.MustCompile(`\d{8}-\d{6}-\w{4}`)
	run := runID.FindString(p.through("volant runs changes", 0))
	s.asRoot("h2", "sed -i 's/workers = 2/workers = 16/' /etc/shop.conf")
	p.through("volant undo last", 2, "on 1 host? [y/N]", "y\n")
	s.alias(runID.FindString(p.text), run)
	p.rest()
}

func TestLockoutGuide(t *testing.T) {
	testneed.SystemTier(t)
	t.Parallel()
	s := newShop(t, "systemd", "web1")
	s.vary(`via ssh: .*`)
	p := s.open("lockout.md")
	p.through("volant playbook", 2)
	s.lab.Eventually("h1", "ls /var/lib/volant-lockout/verdicts-*/*.json > /dev/null && systemctl list-units --no-legend 'volant-agent-lockout-*' | wc -l", "0")
	p.rest()
}
