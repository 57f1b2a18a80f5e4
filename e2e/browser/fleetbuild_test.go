package browser

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/controller/server/web/api"
	"volant/controller/server/web/client"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

const fleetPlaybook = `- name: Base system
  hosts: all
  become: true
  roles: [PREFIXsecurity]
- name: Web servers
  hosts: web
  become: true
  roles: [PREFIXnginx]
  post_tasks:
    - name: Show the connection limit
      ansible.builtin.debug: {msg: "nginx accepts {{ nginx_worker_connections }} connections per worker"}
- name: Database servers
  hosts: db
  become: true
  roles: [PREFIXgit]
`

const fleetVars = `security_ssh_permit_root_login: prohibit-password
security_fail2ban_enabled: false
security_autoupdate_enabled: false
nginx_worker_connections: "%d"
git_packages: [%s]
`

const fleetJobs = `defaults: {playbook: site.yml, inventory: inventory/hosts.ini, notify: ops}
jobs:
  deploy:
    description: Roll out a release to the web servers
    limit: web
    approve: leads
    updates: true
    prompts: {version: {required: true}}
  site:
    description: Configure all hosts
`

const fleetSettings = `projects: {infra: {git: %q}}
groups: {leads: [ana, ben]}
teams: {platform: {users: [ana, ben]}}
notify: {ops: {webhook: {url: "CHAT"}}}
`

// fleetBuilder makes the history of a Fleet.
type fleetBuilder struct {
	t    *testing.T
	repo *gittest.Remote
	url  string
	ana  *harness.ServerClient
}

// buildFleet runs the project on three systemd hosts. It leaves the repository and the data directory in dir.
func buildFleet(t *testing.T, dir string) *Fleet {
	t.Helper()
	lab := harness.NewLab(t, "systemd", "3")
	b := &fleetBuilder{t: t, repo: gittest.New(t)}
	f := b.addRoles()
	inventory, err := os.ReadFile(lab.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	names := strings.NewReplacer("[lab]", "", "[lab:vars]", "[all:vars]", "\nh1 ", "\nweb1 ", "\nh2 ", "\nweb2 ", "\nh3 ", "\ndb1 ")
	hosts := names.Replace(string(inventory)) + "\n[db]\ndb1\n[web]\nweb1\nweb2\n"
	remote := filepath.Join(dir, "infra.git")
	b.repo.Git("init", "-q", "--bare", "-b", "main", remote)
	b.repo.Git("remote", "add", "origin", remote)
	b.commit("Configure web and database servers", map[string]string{
		"inventory/hosts.ini": hosts, "inventory/group_vars/all.yml": fmt.Sprintf(fleetVars, 1024, "git"), "volant.yml": fleetJobs,
	})
	writeFiles(t, dir, map[string]string{"server/server.yml": fmt.Sprintf(fleetSettings, remote)})
	served := serveFleet(t, filepath.Join(dir, "server"))
	b.url = served.URL
	b.ana = harness.ServerLogin(t, &http.Client{}, b.url+served.FirstLink, "ana")
	b.sync()

	f.First = b.run(`{}`, "changed")
	f.Converged = b.run(`{}`, "succeeded")
	f.CleanCheck = b.run(`{"check": true}`, "succeeded")
	b.commit("Raise worker limits and install git-backup", map[string]string{"inventory/group_vars/all.yml": fmt.Sprintf(fleetVars, 4096, "git, git-backup")})
	f.Failed = b.run(`{"reason": "Prepare for the sale"}`, "failed")
	web1 := regexp.MustCompile(`(?m)^web1 (.*)`).FindStringSubmatch(hosts)[1]
	b.commit("Add web3", map[string]string{"inventory/hosts.ini": hosts + "web3 " + web1 + " ansible_port=2\n"}) // a closed port of web1
	f.Unreachable = b.run(`{"limit": "web"}`, onlyUnreachable)

	lab.MustExec("h1", "useradd -m kim; echo 'kim ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/kim; su - kim -c 'sudo sed -i s/4096/512/ /etc/nginx/nginx.conf'")
	schedule := fleetJobs + "    schedules: [{name: drift, check: true, limit: web, zone: UTC, cron: %q}]\n"
	b.commit("Check for drift", map[string]string{"volant.yml": fmt.Sprintf(schedule, "@every 5s")})
	testwait.Within(t, 5*time.Minute, "two scheduled checks", func() bool { return len(b.runs()) >= 7 })
	b.commit("Check for drift once a year", map[string]string{"volant.yml": fmt.Sprintf(schedule, "0 3 1 1 *")}) // never during a test
	testwait.Within(t, 5*time.Minute, "the last check to finish", func() bool {
		var open struct{ Items []struct{} }
		for _, state := range []string{"queued", "running"} {
			b.call("/api/v2/requests?status="+state, "", &open)
			if len(open.Items) > 0 {
				return false
			}
		}
		return true
	})
	f.DriftCheck = b.runs()[0].ID

	invitation := b.post("/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	ben := harness.ServerLogin(t, &http.Client{}, b.url+harness.ServerInvitation(invitation), "ben")
	var pending struct{ ID int64 }
	if err := ben.Call(b.url+"/api/v2/jobs/infra/deploy/launch", `{"answers": {"version": "2.4.1"}, "reason": "Release 2.4.1"}`, &pending); err != nil {
		t.Fatal(err)
	}
	f.Pending = pending.ID
	b.post("/access/invitations", url.Values{"name": {"cy"}, "role": {"viewer"}})
	b.post("/account/tokens", url.Values{"name": {"Grafana"}, "scope": {"read"}})
	b.post("/access/callers", url.Values{"hosts": {"20"}, "days": {"7"}, "groups": {"laptops"}})
	return f
}

// addRoles copies the public roles of the benchmarks into the project. If Galaxy cannot be reached
// and .cache/roles lacks them, it uses testdata/roles, as the benchmarks use another playbook.
func (b *fleetBuilder) addRoles() *Fleet {
	root := harness.Root(b.t)
	roles, prefix := filepath.Join(root, ".cache", "roles"), "geerlingguy."
	f := &Fleet{
		ConfigTask: "geerlingguy.nginx : Copy nginx configuration in place.", FailedTask: "geerlingguy.git : Ensure git is installed (Debian).",
		FailedMessage: "No package matching 'git-backup' is available", PublicRoles: true,
	}
	if out, err := exec.Command(filepath.Join(root, "bench", "roles.sh"), roles).CombinedOutput(); err != nil {
		b.t.Logf("the public roles are not available, so testdata/roles stands in for them: %s", out)
		roles, prefix = filepath.Join("testdata", "roles"), ""
		f.ConfigTask, f.FailedTask, f.PublicRoles = "nginx : Write nginx.conf", "git : Install git", false
	}
	for _, name := range []string{"security", "nginx", "git"} {
		if err := os.CopyFS(filepath.Join(b.repo.Dir, "roles", prefix+name), os.DirFS(filepath.Join(roles, prefix+name))); err != nil {
			b.t.Fatal(err)
		}
	}
	writeFiles(b.t, b.repo.Dir, map[string]string{"site.yml": strings.ReplaceAll(fleetPlaybook, "PREFIX", prefix)})
	return f
}

// commit pushes files, and syncs the project if the server is running.
func (b *fleetBuilder) commit(subject string, files map[string]string) {
	writeFiles(b.t, b.repo.Dir, files)
	b.repo.Git("add", ".")
	b.repo.Git("commit", "-q", "-m", subject)
	b.repo.Git("push", "-q", "origin", "main")
	if b.ana != nil {
		b.sync()
	}
}

func (b *fleetBuilder) sync() {
	b.post("/jobs/infra", nil)
	commit := b.repo.Git("rev-parse", "HEAD")
	testwait.Until(b.t, "the project to be at "+commit, func() bool { return strings.Contains(b.ana.Get(b.url+"/api/v2/projects").Body, commit) })
}

func (b *fleetBuilder) post(path string, form url.Values) string {
	b.t.Helper()
	r := b.ana.PostForm(b.url+path, form)
	if err := r.Err(); err != nil {
		b.t.Fatal(err)
	}
	return r.Body
}

func (b *fleetBuilder) call(path, body string, result any) {
	b.t.Helper()
	if err := b.ana.Call(b.url+path, body, result); err != nil {
		b.t.Fatal(err)
	}
}

// runs returns the finished runs, latest first.
func (b *fleetBuilder) runs() (finished []api.Run) {
	var page api.Page[api.Run]
	b.call("/api/v2/runs", "", &page)
	for _, r := range page.Items {
		if r.Status != "running" {
			finished = append(finished, r)
		}
	}
	return finished
}

// onlyUnreachable stands for the status of a run that failed only on unreachable hosts.
const onlyUnreachable = "unreachable"

// run runs infra/site, expects a status, and returns the ID of the run.
func (b *fleetBuilder) run(options string, want api.RunStatus) string {
	b.t.Helper()
	var q client.Request
	b.call("/api/v2/jobs/infra/site/launch", options, &q)
	testwait.Within(b.t, 10*time.Minute, "the request to finish", func() bool {
		b.call(fmt.Sprint("/api/v2/requests/", q.ID), "", &q)
		return q.Ended()
	})
	if q.Run == "" {
		b.t.Fatalf("expected a run, got %+v", q)
	}
	var last []api.Run
	testwait.Until(b.t, "the run to be listed", func() bool { last = b.runs(); return len(last) > 0 && last[0].ID == q.Run })
	got := last[0].Status
	if last[0].Unreachable {
		got = onlyUnreachable
	}
	if got != want {
		b.t.Fatalf("expected the status %q, got %q:\n%s", want, got, harness.Tail(b.ana.Get(b.url+"/runs/"+q.Run+"/text").Body))
	}
	return q.Run
}
