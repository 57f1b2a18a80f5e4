package browser

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/testneed"
)

var runningHosts = flag.String("inventory", "", "an inventory of running hosts h1 and h2, with systemd and sudo, to use instead of a lab")

// hosts starts two hosts, with systemd if that is allowed, and returns a function that runs a
// command on one as root.
func hosts(t *testing.T) (inventory string, systemd bool, on func(host, command string)) {
	t.Helper()
	bin := os.Getenv("VOLANT_BIN")
	if _, err := os.Stat(filepath.Join(bin, "volant-lab")); bin == "" || err != nil {
		t.Skip("VOLANT_BIN names no directory with volant and volant-lab")
	}
	if given := *runningHosts; given != "" {
		state := t.TempDir()
		return given, true, func(host, command string) {
			t.Helper()
			cmd := exec.Command(filepath.Join(bin, "volant"), "adhoc", "-i", given, "-b", host, "-m", "shell", "-a", command)
			cmd.Env = append(os.Environ(), "VOLANT_STATE_DIR="+state)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%s on %s: %v: %s", command, host, err, out)
			}
		}
	}
	dir, kind := filepath.Join(t.TempDir(), "lab"), "process"
	if systemd = testneed.InSystemTier(); systemd {
		kind = "systemd"
	}
	lab := func(args ...string) {
		t.Helper()
		if out, err := exec.Command(filepath.Join(bin, "volant-lab"), args...).CombinedOutput(); err != nil {
			t.Fatalf("volant-lab %v: %v: %s", args, err, out)
		}
	}
	t.Cleanup(func() { lab("down", "--dir", dir) })
	lab(kind, "up", "--hosts", "2", "--dir", dir)
	return filepath.Join(dir, "inventory.ini"), systemd, func(host, command string) {
		t.Helper()
		lab("exec", "--dir", dir, host, command)
	}
}

// TestDriftMended changes one host of a fleet that is in sync, finds out who did it, and remediates
// only that host.
func TestDriftMended(t *testing.T) {
	inventory, systemd, on := hosts(t)
	list, err := os.ReadFile(inventory)
	if err != nil {
		t.Fatal(err)
	}
	project := t.TempDir()
	greeting := filepath.Join(t.TempDir(), "greeting")
	for name, text := range map[string]string{
		"site.yml":    "- hosts: all\n  gather_facts: false\n  become: " + strconv.FormatBool(systemd) + "\n  tasks:\n    - {name: Greet, template: {src: greeting.j2, dest: '" + greeting + "-{{ inventory_hostname }}', mode: '0644'}}\n",
		"greeting.j2": "hello world\n",
		"volant.yml":  "jobs:\n  site: {playbook: site.yml, inventory: hosts}\n",
		"hosts":       string(list),
	} {
		if err := os.WriteFile(filepath.Join(project, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	on("h1", "mkdir -p "+filepath.Dir(greeting))
	on("h2", "mkdir -p "+filepath.Dir(greeting)+"; chmod 777 "+filepath.Dir(greeting))
	on("h1", "chmod 777 "+filepath.Dir(greeting))
	s := newSiteWith(t, 0, func(set *settings.Settings) {
		set.Projects = map[string]settings.Project{"infra": {Path: project}}
	})
	s.look(1280, "light")
	s.Login()
	job := func(button, says string) {
		t.Helper()
		s.Open("/jobs/infra/site")
		// Without a new reason, the request may count as a double click on the previous one.
		s.do(chromedp.SendKeys("form:has(button[value=run]) input[name=reason]", time.Now().Format(time.StampMilli)))
		s.click(button)
		s.says(says)
	}
	job("Run", "2 changed")
	job("Preview", "2 ok")
	s.Open("/")
	s.shows(".tiles a", "In sync 2", "Drifted 0", "Failed 0", "Unreachable 0")
	s.says("All hosts are in sync")
	s.click("History")
	s.says("No host was drifted, failed or unreachable in this period.")

	change := "sed -i s/hello/bye/ " + greeting + "-h1"
	if systemd {
		t.Cleanup(func() { on("h1", "userdel -r mallory 2> /dev/null; rm -f /etc/sudoers.d/mallory") })
		change = "useradd -m mallory; echo 'mallory ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/mallory; su - mallory -c 'sudo " + change + "'"
	}
	on("h1", change)
	job("Preview", "1 would change")
	s.Open("/")
	s.shows(".tiles a", "In sync 1", "Drifted 1", "Failed 0", "Unreachable 0")
	s.click("Needs attention")
	s.says("-bye world")
	t.Run("who changed it", func(t *testing.T) {
		if !systemd {
			testneed.SystemTier(t)
		}
		defer func(parent *testing.T) { s.t = parent }(s.t)
		s.t = t
		s.says("Changed by mallory")
		s.says("sudo sed -i s/hello/bye/")
	})
	s.click("Remediate on this host…")
	s.says("Remediate on h1")
	s.says("-bye world")
	limit, err := chromedp.Run(s.Ctx, chromedp.Evaluate[string]("document.querySelector('[name=selected]').value"))
	if err != nil || limit != "h1" {
		t.Errorf("the run that mends is on %q, %v", limit, err)
	}
	s.click("Run on 1 host")
	s.says("1 changed")
	s.Open("/")
	s.shows(".tiles a", "In sync 2", "Drifted 0", "Failed 0", "Unreachable 0")
	s.click("History")
	s.says("Highest counts: 1 drifted, 0 failed, 0 unreachable.")
	s.Open("/hosts/h1")
	s.shows("#status-changes .state", "In sync", "Drifted", "In sync")
	s.Open("/hosts/h2")
	s.shows("#status-changes .state", "In sync")

	// A change to the project is not drift.
	if err := os.WriteFile(filepath.Join(project, "greeting.j2"), []byte("good morning\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	job("Preview", "2 would change")
	s.Open("/")
	s.shows(".tiles a", "In sync 0", "Drifted 0", "Failed 0", "Unreachable 0", "Pending changes 2")
	s.click("Needs attention")
	s.says("Apply on these 2 hosts")

	s.Open("/ask")
	s.do(chromedp.SendKeys("input[name=question]", "file "+greeting+"-h1 contains hello"))
	s.click("Query")
	s.says("of 2 hosts match")

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.problems {
		t.Error(p)
	}
}
