// Package image tests the container image with podman and runc.
package image

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

func TestMain(m *testing.M) { harness.Main(m) }

// site has a task on the controller, a Python module, which needs ansible-core, and a file to transfer.
const site = `- hosts: all
  tasks:
    - command: id -u
      delegate_to: localhost
      register: controller
    - getent: {database: passwd, key: root}
    - copy: {content: "{{ word }} from {{ controller.stdout }}", dest: "{{ ansible_facts.env.HOME }}/greeting"}
`

const jobs = `defaults: {inventory: hosts, ssh_key: deploy}
jobs:
  first: {playbook: site.yml, vars: {word: first}}
  second: {playbook: site.yml, vars: {word: second}}
  endless: {playbook: endless.yml}
`

const endless = `- hosts: all
  gather_facts: false
  tasks:
    - shell: touch ~/started; sleep 600
      delegate_to: localhost
`

func TestImageRunsServerAndController(t *testing.T) {
	harness.SystemTier(t)
	p := loadImage(t)
	t.Run("the contents are complete and name no build machine", func(t *testing.T) { checkContents(p.in(t)) })
	t.Run("the health check follows the server", func(t *testing.T) { checkHealth(p.in(t)) })
	t.Run("jobs run before and after the container is replaced", func(t *testing.T) { checkServer(p.in(t)) })
	t.Run("a playbook runs with an arbitrary user ID", func(t *testing.T) { checkController(p.in(t)) })
}

func checkContents(p *podman) {
	t := p.t
	got := p.must(run("contents", "--rm", "--no-healthcheck", "--network=none", "--entrypoint=sh", image, "-ec", `
		id -u
		volant version | grep -o '^ansible-core: 2\.19\.'
		python3 -m venv --without-pip venv && ls /usr/share/python-wheels | grep -o ^pip
		TZ=Asia/Tokyo date +%Z
		test -r /usr/local/share/doc/volant/html/search/search_index.json
		test -s /etc/ssl/certs/ca-certificates.crt
		grep -o '^===== Go$' /usr/share/doc/volant/copyright
		grep -rhoE '[a-z]+://[^/]*|Acquire::.*' /etc/apt | sort -u
		find /usr -perm /6000 -type f`)...)
	const want = "10001\nansible-core: 2.19.\npip\nJST\n===== Go\nhttp://deb.debian.org"
	if got != want {
		t.Errorf("expected\n%s\ngot\n%s", want, got)
	}
	root := p.must("image", "mount", image) // a container has the runtime's copies of these files
	for _, name := range []string{"etc/hostname", "etc/hosts", "etc/resolv.conf"} {
		text, _ := os.ReadFile(filepath.Join(root, name)) // it may be absent
		if len(text) > 0 {
			t.Errorf("expected no content in /%s, got %q", name, text)
		}
	}
	p.must("image", "unmount", image)

	id := p.must("inspect", "--format", "{{.ID}}", image)
	if out := p.must("pull", "--quiet", "oci-archive:"+p.archive); out != id {
		t.Errorf("expected the image %s in the OCI layout of the archive, got %s", id, out)
	}
	p.must("pull", "docker-archive:"+p.archive) // restores the manifest from which podman takes the health check
}

func checkHealth(p *podman) {
	t := p.t
	server := p.serve("default", "health", "--network=none", image)
	p.expectHealth("default", true)
	p.must("exec", "default", "openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=volant.example.com", "-keyout", "key.pem", "-out", "cert.pem")
	p.feed("url: https://volant.example.com/ops\ntls: {certificate: /var/lib/volant/cert.pem, key: /var/lib/volant/key.pem}\n", "exec", "-i", "default", "tee", "server/server.yml")
	p.must("stop", "default")
	if err := server.Wait(); err != nil {
		t.Errorf("expected exit code 0 after SIGTERM, got %v", err)
	}

	p.serve("tls", "health", "--network=none", image, "serve", "--listen", "0.0.0.0:9443")
	p.expectHealth("tls", true)
	p.must("kill", "tls")

	p.must(run("health", "--name=idle", "--detach", "--network=none", "--health-start-period=0s", "--entrypoint=sleep", image, "600")...)
	p.expectHealth("idle", false)
}

// newProject returns a git repository with an inventory of the lab that names no file of this machine.
func newProject(l *harness.Lab) string {
	t := l.T
	t.Helper()
	git := gittest.New(t)
	hosts := regexp.MustCompile(`(?m)^ansible_ssh_(private_key_file|common_args)=.*\n`).ReplaceAllString(read(t, l.Inventory()), "")
	for name, text := range map[string]string{"volant.yml": jobs, "site.yml": site, "endless.yml": endless, "hosts": hosts} {
		if err := os.WriteFile(filepath.Join(git.Dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	git.Git("add", ".")
	git.Git("commit", "-q", "-m", "the project")
	harness.Must(t, nil, "chown", "-R", "10001", git.Dir) // git refuses another user's repository
	harness.Must(t, nil, "chmod", "-R", "a+rX", git.Dir)
	return git.Dir
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func checkServer(p *podman) {
	t := p.t
	l := harness.NewLab(t, "process", "1")
	options := []string{"--network=host", "--volume", newProject(l) + ":/srv/infra:ro", image}
	write := func(path, text string) {
		p.feed(text, run("server", "--rm", "-i", "--network=none", "--entrypoint=install", image, "-D", "-m", "600", "/dev/stdin", path)...)
	}
	write("server/server.yml", "listen: 127.0.0.1:0\nprojects: {infra: {git: /srv/infra}}\n")
	write(".ssh/known_hosts", read(t, filepath.Join(l.Dir, "keys/known_hosts")))
	server := p.serve("old", "server", options...)
	user := harness.ServerLogin(t, &http.Client{}, server.URL+server.FirstLink(), "ana")
	p.feed(read(t, filepath.Join(l.Dir, "keys/id")), "exec", "-i", "old", "volant", "serve", "secret", "set", "deploy", "--projects", "infra")

	type request struct {
		ID     int64
		Status string
		Run    string `json:"run_id"`
	}
	launch := func(job string) (q request) {
		t.Helper()
		var err error
		launched := testwait.Poll(testwait.Timeout, func() bool { // the server may still be fetching the project
			err = user.Call(server.URL+"/api/v2/jobs/infra/"+job+"/launch", "{}", &q)
			return err == nil
		})
		if !launched {
			t.Fatalf("expected the job %s to start, got %v\n%s", job, err, user.Get(server.URL+"/api/v2/projects").Body)
		}
		return q
	}
	expectOutcome := func(q request, want string) (log string) {
		t.Helper()
		url := fmt.Sprint(server.URL, "/api/v2/requests/", q.ID)
		finished := testwait.Poll(testwait.Timeout, func() bool { return user.Call(url, "", &q) == nil && q.Status == "finished" })
		if !finished {
			t.Fatalf("expected a finished request, got %s\n%s", user.Get(url).Body, user.Get(server.URL+"/api/v2/runs").Body)
		}
		var run struct{ Status string }
		err := user.Call(server.URL+"/api/v2/runs/"+q.Run, "", &run)
		log = user.Get(server.URL + "/api/v2/runs/" + q.Run + "/output").Body
		if err != nil || run.Status != want {
			t.Fatalf("expected the status %s, got %q, %v\n%s", want, run.Status, err, log)
		}
		return log
	}
	first := launch("first")
	expectOutcome(first, "changed")
	pins := p.must("exec", "old", "find", "server", "-path", "*/pins/*.json", "-exec", "cat", "{}", "+")
	if !strings.Contains(pins, `"address"`) || strings.Contains(pins, `"way"`) {
		t.Errorf("expected a connection over QUIC, got the pins\n%s", pins)
	}
	out, code := l.Exec("h1", "cat ~/greeting")
	l.Want(out, code, 0, "first from 10001")

	stopped := launch("endless")
	testwait.Until(t, "the job is running", func() bool {
		_, code := p.try("", "exec", "old", "test", "-e", "started")
		return code == 0
	})
	p.must("stop", "old")
	if err := server.Wait(); err != nil {
		t.Errorf("expected exit code 0 after SIGTERM, got %v", err)
	}
	p.must("rm", "old")

	// Kubernetes does this for fsGroup at each start.
	const fsGroup = "chgrp -hR 10001 . && chmod -R g+rwX . && find . -type d -exec chmod g+s {} +"
	p.must(run("server", "--rm", "--network=none", "--entrypoint=sh", image, "-c", fsGroup)...)
	server = p.serve("new", "server", options...)
	p.expectHealth("new", true)
	if modes := p.must("exec", "new", "stat", "-c", "%a", "server/seal.key", ".ssh/known_hosts"); modes != "600\n600" {
		t.Errorf("expected private files to have the mode 600 again, got %q", modes)
	}
	expectOutcome(first, "changed")
	expectOutcome(stopped, "interrupted")
	expectOutcome(launch("second"), "changed")
	out, code = l.Exec("h1", "cat ~/greeting")
	l.Want(out, code, 0, "second from 10001")
	write(".ssh/id_ed25519", read(t, filepath.Join(l.Dir, "keys/id"))) // only jobs get the secret
	out = p.must("exec", "--workdir=/srv/infra", "new", "volant", "agent", "keys", "-i", "hosts")
	if !strings.Contains(out, "UDP") || strings.Count(out, "SHA256:") != 1 {
		t.Errorf("expected an agent on UDP that knows one controller, got\n%s", out)
	}
}

// checkController runs as OpenShift does, and with OpenSSH's client, which needs an account for the user ID.
func checkController(p *podman) {
	t := p.t
	l := harness.NewLab(t, "process", "1")
	as := func(user string, args ...string) []string {
		return run("controller", append([]string{"--rm", "-i", "--no-healthcheck", "--network=host", "--passwd=false", "--user", user}, args...)...)
	}
	const user = "1000680000:0"
	for from, to := range map[string]string{"keys/id": ".ssh/id_ed25519", "keys/known_hosts": ".ssh/known_hosts"} {
		p.feed(read(t, filepath.Join(l.Dir, from)), as(user, "--entrypoint=install", image, "-D", "-m", "600", "/dev/stdin", to)...)
	}
	out, code := p.try("", as(user, "--volume", newProject(l)+":/project:ro", "--workdir=/project", "--env=VOLANT_SSH=openssh", image,
		"playbook", "-i", "hosts", "site.yml", "-e", "word=playbook")...)
	l.Want(out, code, 0, "failed=0")
	out, code = l.Exec("h1", "cat ~/greeting")
	l.Want(out, code, 0, "playbook from 1000680000")

	out, code = p.try("", as("65534:0", "--entrypoint=ssh", image, "-G", "h1")...)
	l.Want(out, code, 0, "userknownhostsfile /var/lib/volant/.ssh/known_hosts")

	out, code = p.try("", as("4711:4711", image, "version")...)
	l.Want(out, code, 1, "user 4711 cannot write to /var/lib/volant")
}
