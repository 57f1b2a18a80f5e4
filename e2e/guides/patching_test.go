package guides

import (
	"flag"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"volant/e2e/harness"
)

var patching = flag.Bool("patching", false, "follow docs/patching.md, which needs a server and four systemd hosts")

// startBalancedShop runs a web server on h1 and h2 behind HAProxy on h4, and writes the playbooks
// that drain, verify and undrain them.
func (s *site) startBalancedShop() {
	s.t.Helper()
	backend := "listen app\n  bind :80\n"
	for host, name := range map[string]string{"h1": "app1", "h2": "app2"} {
		s.asRoot(host, `printf '[Service]\nExecStart=python3 -m http.server -d /srv 8080\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/shop.service
			systemctl enable -q --now shop`)
		address := s.lab.MustExec(host, "ip -4 -brief address show host0 | awk -F '[ /]+' '{print $3}'")
		backend += "  server " + name + " " + address + ":8080\n"
	}
	s.asRoot("h4", "apt-get -qq update && apt-get -qq install --no-install-recommends haproxy socat && echo '"+backend+"' >>/etc/haproxy/haproxy.cfg")

	const setState = `- hosts: app
  gather_facts: false
  become: true
  tasks:
    - command: {cmd: socat - /run/haproxy/admin.sock, stdin: "set server app/{{ inventory_hostname }} state %s"}
      delegate_to: lb1
`
	s.write("drain.yml", fmt.Sprintf(setState, "maint"))
	s.write("undrain.yml", fmt.Sprintf(setState, "ready"))
	s.write("verify.yml", "- hosts: app\n  gather_facts: false\n  tasks: [uri: {url: 'http://localhost:8080/'}]\n")
}

func TestPatchingGuide(t *testing.T) {
	if !*patching {
		t.Skip("runs with -patching")
	}
	s := newSite(t, newShop(t, "systemd", "app1", "app2", "db1", "lb1"))
	s.patience = 10 * time.Minute
	s.startBalancedShop()

	// These stand in for Debian's packages. The newer one replaces the library and asks to reboot.
	const oldVersion, newVersion = "3.5.9-1~deb13u1", "3.5.10-1~deb13u1"
	const upgrade = `for f in /usr/lib/*/libcrypto.so.3; do cp $f $f.new && mv $f.new $f; done; [ -z "$2" ] || touch /run/reboot-required`
	repository := s.lab.AptRepository("h1", "h2", "h3", "h4")
	repository.Suite = "stable-security"
	repository.Publish(harness.Package{Name: "openssl", Version: oldVersion}, harness.Package{Name: "openssl", Version: newVersion, Script: upgrade})
	for host, version := range map[string]string{"h1": oldVersion, "h2": oldVersion, "h3": oldVersion, "h4": newVersion} {
		s.asRoot(host, "rm /etc/apt/sources.list && apt-get -qq update && apt-get -qq --allow-downgrades install openssl="+version)
	}
	s.must("volant-lab reboot --dir " + s.lab.Dir + " h4")

	s.write("volant.yml", "defaults: {inventory: inventory, ssh_key: deploy}\njobs: {site: {playbook: site.yml}}\n")
	s.write("site.yml", "- hosts: app\n")
	s.createRepository()
	s.merge("server.yml", `projects: {shop: {git: "git@git.example.com:ops/shop.git", ref: main}}`)
	s.must("volant serve secret set deploy --projects shop < " + filepath.Join(s.lab.Dir, "keys", "id"))

	s.alias("/usr/share/doc/volant/examples", filepath.Join(harness.Root(t), "contrib"))
	s.alias("sat,sun 01:00-05:00 Europe/Berlin", "mon-sun 00:00-24:00 UTC")
	s.alias("bake: 10m", "bake: 1s")
	p := s.open("patching.md")
	p.after("updates", "openssl", "volant updates")
	p.rest()
}
