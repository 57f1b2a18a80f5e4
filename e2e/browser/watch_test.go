package browser

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

const watchedPlaybook = `- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: Write the greeting, copy: {dest: /etc/greeting, content: "hello %s\n", mode: "0644"}}
    - {name: Create a private directory, file: {path: /etc/private, state: directory, mode: "0700"}}
    - {name: Write a private file, copy: {dest: /etc/private/key, content: "key\n", mode: "0600"}}
    - name: Write the unit
      copy:
        dest: /etc/systemd/system/demo.service
        content: "[Service]\nExecStart=/usr/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n"
        mode: "0644"
    - {name: Start the unit, service: {name: demo, state: started, enabled: true}}
    - {name: Install packages, apt: {name: [sudo, tree]}}
`

const watchedJobs = "jobs:\n  site: {playbook: site.yml, inventory: [hosts.ini, volant.enrolled], watch: %s, remediate: {grace: %s, max_repeats: 1}}\n"

// findingLimit is how long after a change its finding may appear.
const findingLimit = 5 * time.Second

// handChange is a command that causes drift, with the texts of its finding.
type handChange struct {
	name, command, revert string
	task, diff            string
	intact                string // succeeds while the host has no such drift
}

var handChanges = []handChange{
	{"edited file", "sed -i s/hello/bye/ /etc/greeting", "sed -i s/bye/hello/ /etc/greeting", "Write the greeting", "-bye world", "grep -q hello /etc/greeting"},
	{"stopped unit", "systemctl stop demo", "systemctl start demo", "Start the unit", "-demo: inactive", "systemctl is-active -q demo"},
	{"removed package", "apt-get -qq remove tree", "apt-get -qq install tree", "Install packages", "tree", "test -x /usr/bin/tree"},
}

// watchSite has the job infra/site on h1, to which the server connects, and on h2, whose agent is outbound.
type watchSite struct {
	*Site
	lab *harness.Lab
	b   *fleetBuilder
}

func newWatchSite(t *testing.T) *watchSite {
	t.Helper()
	program := browserProgram(t)
	lab := harness.NewLab(t, "systemd", "2")
	for _, host := range []string{"h1", "h2"} {
		lab.MustExec(host, "apt-get update -qq && apt-get install -qq --no-install-recommends curl && useradd -m kim && echo 'kim ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/kim")
	}
	inventory, err := os.ReadFile(lab.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	b, dir := &fleetBuilder{t: t, repo: gittest.New(t)}, t.TempDir()
	remote, data := filepath.Join(dir, "infra.git"), filepath.Join(dir, "server")
	b.repo.Git("init", "-q", "--bare", "-b", "main", remote)
	b.repo.Git("remote", "add", "origin", remote)
	b.commit("Watch the hosts", map[string]string{
		"hosts.ini": strings.Replace(string(inventory), "\nh2 ", "\n#h2 ", 1), "site.yml": fmt.Sprintf(watchedPlaybook, "there"), "volant.yml": fmt.Sprintf(watchedJobs, "true", "1h"),
	})
	relay := fmt.Sprintf("%s:%d", strings.Fields(lab.MustExec("h2", "getent hosts controller"))[0], freeport.Address(t).Port)
	text := fmt.Sprintf("listen: 127.0.0.1:0\nrelay: {listen: '%s', address: '%[1]s'}\nprojects: {infra: {git: %q}}\n", relay, remote)
	writeFiles(t, data, map[string]string{"server.yml": text})
	cmd := harness.ServerCommand(data) // only a program has the agents to hand out
	cmd.Env = harness.ServerEnviron(t.TempDir())
	served := harness.StartServer(t, cmd)
	b.url, b.ana = served.URL, harness.ServerLogin(t, &http.Client{}, served.URL+served.FirstLink(), "ana")

	out, code := lab.Run(time.Minute, "volant", "agent", "enroll", "--server-dir", data)
	lab.Want(out, code, 0, "| $sudo sh")
	for line := range strings.Lines(out) {
		if strings.Contains(line, "| $sudo sh") {
			lab.MustExec("h2", "systemctl stop ssh; "+line)
		}
	}
	b.sync()

	s := &Site{t: t, address: served.URL}
	s.browse(program)
	s.look(1400, "light")
	s.Open("/login")
	s.do(chromedp.SendKeys("input[name=name]", "ana"), chromedp.SetValue("input[name=password]", harness.ServerPassword), chromedp.Submit("input[name=password]"))
	s.says("Fleet")
	return &watchSite{s, lab, b}
}

// sudo runs a command as the user kim, and returns when it ended. Hosts have the clock of this machine.
func (w *watchSite) sudo(host, command string) time.Time {
	w.t.Helper()
	out := w.lab.MustExec(host, "su - kim -c 'sudo "+command+"' >&2 && date +%s%N")
	ended, err := strconv.ParseInt(out[strings.LastIndexByte(out, '\n')+1:], 10, 64)
	if err != nil {
		w.t.Fatalf("expected a time, got %q", out)
	}
	return time.Unix(0, ended)
}

// finds waits until the open page has one finding with all texts, and returns when it had.
func (w *watchSite) finds(texts ...string) time.Time {
	w.t.Helper()
	shown := w.await(fmt.Sprintf(`new Promise(done => {
		const texts = %q.split("\n"), end = Date.now() + 120000, timer = setInterval(() => {
			const found = [...document.querySelectorAll("#findings > li")].some(li => texts.every(text => li.innerText.includes(text)))
			if (found || Date.now() > end) { clearInterval(timer); done(found ? String(Date.now()) : document.body.innerText) }
		}, 20) })`, strings.Join(texts, "\n")))
	ms, err := strconv.ParseInt(shown, 10, 64)
	if err != nil {
		w.t.Fatalf("expected a finding with %q on the page:\n%s", texts, shown)
	}
	return time.UnixMilli(ms)
}

// runsBy counts the checks or the real runs of a requester.
func (w *watchSite) runsBy(user string, check bool) (n int) {
	for _, run := range w.b.runs() {
		if run.User == user && run.Check == check {
			n++
		}
	}
	return n
}

// settle waits until no run has started for longer than a change takes to start one.
func (w *watchSite) settle() {
	w.t.Helper()
	var last string
	var since time.Time
	testwait.Within(w.t, 3*time.Minute, "the runs to end", func() bool {
		var requests struct{ Items []struct{ Status string } }
		w.b.call("/api/v2/requests?limit=500", "", &requests)
		if now := fmt.Sprint(requests); now != last || strings.Contains(now, "running") || strings.Contains(now, "queued") {
			last, since = now, time.Now()
		}
		return time.Since(since) > 2*findingLimit
	})
}

// TestWatchAndRemediate follows manual changes to the open fleet page, and on to their remediation.
func TestWatchAndRemediate(t *testing.T) {
	harness.ReleaseTier(t)
	axe, w := axeSource(t), newWatchSite(t)
	w.b.run(`{}`, "changed")
	w.Open("/hosts/h1#watching")
	w.says("/etc/private/key")
	w.says("watch: {root: true}")
	w.reloadUntil("/jobs/infra/site#watching", "2 hosts watched")

	w.Open("/#tab-attention")
	w.script("window.loaded = true")
	w.b.commit("Greet the world", map[string]string{"site.yml": fmt.Sprintf(watchedPlaybook, "world")})
	w.b.run(`{}`, "changed")
	for _, host := range []string{"h1", "h2"} {
		w.sudo(host, "touch /etc/greeting")
		w.sudo(host, `sh -c "cp -p /etc/greeting /etc/greeting.new; mv /etc/greeting.new /etc/greeting"`)
	}
	w.settle()
	if w.runsBy("watch", true) > 0 {
		t.Errorf("expected no check after the job's own changes, a touch and a rename, got %+v", w.b.runs())
	}

	for _, c := range handChanges {
		for _, host := range []string{"h1", "h2"} {
			changed := w.sudo(host, c.command)
			delay := w.finds(c.task+" on "+host, c.diff, "Changed by kim", c.command).Sub(changed)
			w.finds(c.task, "Automatic remediation")
			reverted := w.sudo(host, c.revert)
			w.says("All hosts are in sync")
			t.Logf("%s on %s: shown after %.2f s, cleared after %.2f s", c.name, host, delay.Seconds(), time.Since(reverted).Seconds())
			if delay > harness.LatencyLimit(findingLimit) {
				t.Errorf("%s on %s: expected the finding within %v, got it after %v", c.name, host, findingLimit, delay)
			}
		}
	}

	edit := handChanges[0]
	w.lab.MustExec("h2", "systemctl stop volant-agent")
	w.sudo("h2", edit.command)
	w.lab.MustExec("h2", "systemctl start volant-agent")
	w.finds(edit.task+" on h2", edit.diff, "Changed by kim")
	w.sudo("h2", edit.revert)
	w.says("All hosts are in sync")
	if n := w.runsBy("remediation", false); n > 0 {
		t.Errorf("expected no remediation within the grace period, got %d", n)
	}

	w.settle()
	w.b.commit("Remediate sooner, and watch as root", map[string]string{"volant.yml": fmt.Sprintf(watchedJobs, "{root: true}", "5s")})
	w.b.run(`{}`, "succeeded")
	for _, c := range handChanges {
		for _, host := range []string{"h1", "h2"} {
			changed := w.sudo(host, c.command)
			w.finds(c.task + " on " + host)
			w.lab.Eventually(host, c.intact+" && echo restored", "restored")
			w.says("All hosts are in sync")
			t.Logf("%s on %s: remediated after %.2f s, with a grace period of 5 s", c.name, host, time.Since(changed).Seconds())
		}
	}
	w.settle()
	if w.runsBy("remediation", false) != 2*len(handChanges) {
		t.Errorf("expected one remediation for each change, got %+v", w.b.runs())
	}

	w.sudo("h1", "sed -i s/key/other/ /etc/private/key")
	w.finds("Write a private file on h1", "private file, digest", "Changed by kim")
	w.says("All hosts are in sync")

	w.settle()
	agent := w.lab.MustExec("h1", "pgrep -u deploy -f 'volant-agent.* [s]erve '") // it has no unit, so the server restarts it over SSH
	w.lab.MustExec("h1", "kill -STOP "+agent)
	w.sudo("h1", edit.command)
	w.lab.MustExec("h1", "kill -KILL "+agent)
	killed := time.Now()
	t.Logf("edited file on h1 without an agent: shown after %.2f s", w.finds(edit.task+" on h1", edit.diff, "Changed by kim").Sub(killed).Seconds())
	w.says("Automatic remediation has stopped")
	w.holds("the page not to be reloaded", "window.loaded")
	for _, path := range []string{"/hosts/h1", "/jobs/infra/site", "/"} {
		w.Open(path)
		w.says("The same drift keeps returning")
		w.checkPage(path, axe)
	}
	w.Open("/#stopped")
	w.click("Resume")
	w.lab.Eventually("h1", edit.intact+" && echo restored", "restored")
	w.says("All hosts are in sync")
	w.look(1400, "light") // a narrow window hides the user
	w.Open("/runs")
	w.says("remediation")
	w.says("drift checks are hidden")
	w.expectNoProblems()
}
