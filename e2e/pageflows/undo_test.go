package pageflows

import (
	"strings"
	"testing"

	"volant/e2e/harness"
)

// installServices adds three services. Each copies its configuration when it starts.
const installServices = `set -e
rm -f /etc/apt/sources.list
echo old >/etc/shop.conf
for name in shop worker legacy; do
  printf '[Service]\nExecStartPre=cp /etc/shop.conf /run/%s.loaded\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n' $name >/etc/systemd/system/$name.service
done
systemctl enable --quiet --now shop legacy
apt-get -qq update`

const release = `- hosts: all
  gather_facts: false
  become: true
  tasks:
    - apt: {name: exporter}
    - copy: {content: "new\n", dest: /etc/shop.conf}
      notify: Restart shop
    - service: {name: worker, state: started, enabled: true}
    - service: {name: legacy, state: stopped, enabled: false}
  handlers:
    - name: Restart shop
      service: {name: shop, state: restarted}
`

const removal = "- hosts: all\n  gather_facts: false\n  become: true\n  tasks: [apt: {name: exporter, state: absent}]\n"

// printState prints the packages, the configuration that shop runs with, and the services.
const printState = `{ cd /usr/share; ls -d exporter library 2>/dev/null; cat /run/shop.loaded
for name in shop worker legacy; do echo $name:$(systemctl is-active $name),$(systemctl is-enabled $name); done; } | xargs`

const (
	beforeRelease = "old shop:active,enabled worker:inactive,disabled legacy:active,enabled"
	afterRelease  = "exporter library new shop:active,enabled worker:active,enabled legacy:inactive,disabled"
)

func TestUndoOfPackagesAndServices(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "systemd", "2")
	l.AptRepository("h1", "h2").Publish(
		harness.Package{Name: "exporter", Version: "1", Requires: []string{"library"}},
		harness.Package{Name: "library", Version: "1"},
	)
	l.MustExec("h1", installServices)
	l.MustExec("h2", installServices)
	expectHosts := func(h1, h2 string) {
		t.Helper()
		l.Within("h1", printState, h1, 0)
		l.Within("h2", printState, h2, 0)
	}
	expectHosts(beforeRelease, beforeRelease)
	s := newSite(l, release, "diff: true", "")

	tab := s.job(s.admin).Press("Run").AwaitState("Changed")
	expectHosts(afterRelease, afterRelease)
	items := []string{"package exporter", "package library", "file /etc/shop.conf", "worker stopped → running", "legacy running → stopped"}
	tab.Follow("Changes").Expect(items...)

	tab.Follow("Undo").Press("Preview").AwaitState("Would change").Expect("Would be undone: 2 hosts").Expect(items...).Expect("Would be restarted service shop")
	expectHosts(afterRelease, afterRelease)

	// A host that changes after the preview keeps its packages and services too.
	l.MustExec("h2", "echo edited >/etc/shop.conf")
	tab.Follow("Continue to undo").Press("Undo").AwaitState("Partly undone").Expect("Left alone: 1 host", "Changed since: file /etc/shop.conf")
	expectHosts(beforeRelease, afterRelease)
	s.job(s.admin).Await("The job is held on h1.", "2 hosts, 1 changed, 1 not exact")

	tab.Follow("Override").Press("Override and undo").AwaitState("Changed").Expect("Undone: 2 hosts")
	expectHosts(beforeRelease, beforeRelease)

	s.job(s.admin).Await("The job is held on h1, h2.").Press("Release").ExpectNo("The job is held").Press("Run").AwaitState("Changed")
	expectHosts(afterRelease, afterRelease)

	// No undo installs a package again, and the preview says so.
	l.File("project/site.yml", removal)
	tab = s.job(s.admin).Press("Run").AwaitState("Changed")
	tab.Follow("Undo").Press("Preview").AwaitState("Would be left alone").Expect("removed packages are not installed again")
	withoutExporter := strings.TrimPrefix(afterRelease, "exporter ")
	expectHosts(withoutExporter, withoutExporter)
}
