package jobruns_test

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/testwait"
)

const (
	cloudSecret   = "granite-teapot-41"
	clusterToken  = "meadow-lantern-73"
	proxyPassword = "pebble@orchard"
)

const envSite = `- hosts: all
  gather_facts: false
  vars: {tower_inventory_name: own}
  tasks:
    - assert:
        that:
          - lookup('env', 'REGION') == '{' ~ '{ 1 }' ~ '}' and lookup('env', 'CLOUD') | length == 17
          - lookup('file', lookup('env', 'SETTINGS')) == 'plain text'
          - lookup('pipe', 'stat -Lc %a "$KUBECONFIG"') == '600'
          - awx_job_id == lookup('env', 'VOLANT_REQUEST') | int and tower_job_id == awx_job_id
          - awx_user_name == 'ana' and awx_job_launch_type == 'manual' and awx_job_type == 'run' and awx_schedule_name is undefined
          - tower_inventory_name == 'own' and hostvars[inventory_hostname].awx_job_id == awx_job_id and 'awx_job_id' in q('varnames', '^awx_')
          - awx_inventory_name == 'hosts.sh' and volant_run_url.endswith('/requests/' ~ awx_job_id)
    - debug: {msg: "job {{ awx_job_template_name }} has {{ lookup('env', 'KUBECONFIG') }} of {{ lookup('pipe', 'echo $PPID') }}."}
    - {name: Wait for the server, shell: 'while [ -e volant.yml ] && [ ! -e started ]; do sleep 0.05; done; sh -c "cat $KUBECONFIG"; echo $CLOUD $ftp_proxy', register: out}
    - debug: {msg: "{{ out.stdout }} {{ (lookup('file', lookup('env', 'KUBECONFIG')) | from_yaml).user.token }} {{ out.stdout | urldecode | split('@l') | first | split(':') | last }}"}
    - assert: {that: "out.stdout_lines[0] == 'user:' and out.stdout_lines[2] | split | first == lookup('env', 'CLOUD')"}
`

func envFixture(t *testing.T) *fixture {
	t.Helper()
	f, dir := bareFixture(t), t.TempDir()
	write(t, filepath.Join(dir, "cloud"), cloudSecret+"\n")
	write(t, filepath.Join(dir, "kube"), "user:\n  token: "+clusterToken+"\n")
	f.write(map[string]string{"site.yml": envSite, "volant.yml": `
defaults:
  playbook: site.yml
  inventory: hosts.sh
  env: {REGION: "{{ 1 }}", CLOUD: {secret: cloud}, KUBECONFIG: {secret: kube, file: true}, SETTINGS: {value: plain text, file: true}}
jobs:
  deploy-everything: {}
  guarded: {approve: leads}
  hostless: {env: {FAIL: 1}}
  foreign: {env: {CLOUD: {secret: foreign}}}
  broken: {env: {FAIL: 1, ANSIBLE_INVENTORY_UNPARSED_FAILED: true}}
`, "hosts.sh": `#!/bin/sh
[ -n "$CLOUD" ] && [ -z "$FAIL" ] && grep -q token "$KUBECONFIG" || { echo "rejected $CLOUD" >&2; cat "$KUBECONFIG" >&2; exit 1; }
echo '{"all": {"hosts": ["cloud1"]}, "_meta": {"hostvars": {"cloud1": {"ansible_connection": "local"}}}}'
`})
	if err := os.Chmod(filepath.Join(f.project, "hosts.sh"), 0o700); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	f.environ = []string{"ftp_proxy=http://ana:" + url.QueryEscape(proxyPassword) + "@localhost"} // nothing uses FTP
	f.with = func(set *settings.Settings) {
		set.Projects["other"] = settings.Project{Path: t.TempDir()}
		set.Secrets = map[string]settings.Secret{
			"cloud":   {File: filepath.Join(dir, "cloud"), Projects: []string{"infra"}},
			"kube":    {File: filepath.Join(dir, "kube"), Projects: []string{"infra"}},
			"foreign": {File: filepath.Join(dir, "cloud"), Projects: []string{"other"}},
		}
	}
	f.start()
	t.Cleanup(func() { f.stop() })
	return f
}

// startEnvRun starts a run that waits for the file "started". It returns its page, its kubeconfig and its process.
func (f *fixture) startEnvRun() (at, path, pid string) {
	f.t.Helper()
	at, _ = f.post("ana", "/jobs/infra/deploy-everything", url.Values{"what": {"run"}})
	text := f.says("/runs/"+f.during(at, "Wait for the server")+"/text", "job deploy-everything has")
	found := regexp.MustCompile(`has (/\S+) of (\d+)\.`).FindStringSubmatch(text)
	if content, err := os.ReadFile(found[1]); string(content) != "user:\n  token: "+clusterToken+"\n" {
		f.t.Fatalf("expected the secret in %s, got %q, %v", found[1], content, err)
	}
	return at, found[1], found[2]
}

func awaitRemoval(t *testing.T, path string) {
	t.Helper()
	testwait.Until(t, "the removal of "+path, func() bool { _, err := os.Stat(path); return err != nil })
}

func TestEnvReachesTheRunAcrossARestartAndIsMasked(t *testing.T) {
	f := envFixture(t)
	at, path, _ := f.startEnvRun()
	f.stop()
	f.start()
	write(t, filepath.Join(f.project, "started"), "")
	text := f.recap(at)
	if !strings.Contains(text, "ok=5") || !strings.Contains(text, "failed=0") {
		t.Errorf("expected five tasks to succeed:\n%s", text)
	}
	awaitRemoval(t, path)

	at, _ = f.post("ana", "/jobs/infra/guarded", url.Values{"what": {"run"}})
	f.says(at, "Environment variable KUBECONFIG", "a file with the secret kube")
	at, _ = f.post("ana", "/jobs/infra/foreign", url.Values{"what": {"run"}})
	f.says(at, "has no secret foreign")
	at, _ = f.post("ana", "/jobs/infra/broken", url.Values{"what": {"run"}})
	text += f.says(at, "No inventory was parsed", "rejected ********")
	at, _ = f.post("ana", "/jobs/infra/hostless", url.Values{"what": {"run"}})
	text += f.says(at, "Cannot read the inventory", "rejected ********")
	_, body := f.post("ana", "/ask", url.Values{"job": {"infra/broken"}, "question": {"kernel"}})
	text += body
	if !strings.Contains(body, "rejected ********") {
		t.Errorf("expected the masked error of the inventory script:\n%s", body)
	}
	f.stop()
	write(t, filepath.Join(f.dir, "shown"), f.log.String()+text)
	for _, dir := range []string{f.dir, f.home} {
		holds(t, dir, cloudSecret, clusterToken, proxyPassword, url.QueryEscape(proxyPassword))
	}
}

func TestEnvFileEndsWithAKilledRun(t *testing.T) {
	f := envFixture(t)
	_, path, pid := f.startEnvRun()
	defer write(t, filepath.Join(f.project, "started"), "")
	n, err := strconv.Atoi(pid)
	if err != nil || n == os.Getpid() {
		t.Fatalf("expected the process of the run, got %s", pid)
	}
	if err := syscall.Kill(n, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	awaitRemoval(t, path)
}
