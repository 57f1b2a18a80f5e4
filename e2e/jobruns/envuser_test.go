package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// processesOf returns the IDs of a user's processes.
func processesOf(user string) []string {
	out, _ := exec.Command("pgrep", "-u", user).Output() // it fails if there are none
	return strings.Fields(string(out))
}

// TestEnvOfAProjectUser expects env in listings, runs and ad hoc commands, and in no process that outlives them.
func TestEnvOfAProjectUser(t *testing.T) {
	harness.SystemTier(t)
	if !inPrivateEtc(t) {
		return
	}
	f := bareFixture(t)
	shareProgram(t)
	user, secrets := fmt.Sprintf("volant-e%d", os.Getpid()), t.TempDir()
	project := filepath.Dir(addUser(t, user)) + "/project"
	t.Cleanup(func() {
		for _, pid := range processesOf(user) {
			if n, err := strconv.Atoi(pid); err == nil {
				_ = syscall.Kill(n, syscall.SIGTERM) // it may just have ended
			}
		}
		testwait.Until(t, "the end of the pool", func() bool { return len(processesOf(user)) == 0 })
	})
	if err := os.Mkdir(project, 0o755); err != nil {
		t.Fatal(err)
	}
	key, inventory := lab(t, f.project)
	write(t, filepath.Join(secrets, "login"), key)
	write(t, filepath.Join(secrets, "cloud"), cloudSecret)
	const access = "inventory: [lab.ini, hosts.sh], ssh_key: login, env: {CLOUD: {secret: cloud}, KEY: {secret: cloud, file: true}}"
	for name, text := range map[string]string{
		"lab.ini":     inventory + "\n[lab:vars]\nvolant_ssh=openssh\nvolant_agent_listen=none\n",
		"ansible.cfg": "[volant]\nkeep_connections = 5m\n",
		"site.yml":    "- hosts: all\n  gather_facts: false\n  tasks: [{ping: }]\n",
		"volant.yml":  "jobs: {site: {playbook: site.yml, approve: leads, " + access + "}}\nadhoc: {groups: [leads], " + access + "}\n",
		"hosts.sh": `#!/bin/sh
[ -n "$CLOUD" ] && [ "$CLOUD" = "$(cat "$KEY")" ] || exit 1
echo '{"cloud": {"hosts": ["of-'$(id -un)'"], "vars": {"ansible_connection": "local"}}, "_meta": {"hostvars": {}}}'
`,
	} {
		mode := os.FileMode(0o644)
		if name == "hosts.sh" {
			mode = 0o755
		}
		if err := os.WriteFile(filepath.Join(project, name), []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	f.with = func(set *settings.Settings) {
		set.Projects["infra"] = settings.Project{Path: project, User: user}
		set.Secrets = map[string]settings.Secret{}
		for _, name := range []string{"login", "cloud"} {
			set.Secrets[name] = settings.Secret{File: filepath.Join(secrets, name), Projects: []string{"infra"}}
		}
	}
	f.start()
	t.Cleanup(func() { f.stop() })
	_, page := f.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	f.join("ben", harness.ServerInvitation(page))

	at, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	f.says(at, "of-"+user)
	_, page = f.get("ben", at)
	form, _ := harness.ServerApprovalForm(page)
	f.post("ben", at+"/approve", form)
	if text := f.recap(at); strings.Count(text, "ok=1") != 2 {
		t.Errorf("expected two hosts to succeed:\n%s", text)
	}
	out, err := f.remoteCommand()("adhoc", "infra/cloud", "-m", "shell", "-a", "echo got $CLOUD").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "got ********") {
		t.Errorf("expected the masked secret from the command, got %v:\n%s", err, out)
	}

	var left string
	if !testwait.Poll(testwait.Timeout, func() bool {
		left = ""
		for _, pid := range processesOf(user) {
			command, _ := os.ReadFile("/proc/" + pid + "/cmdline") // it may just have ended
			environ, _ := os.ReadFile("/proc/" + pid + "/environ")
			files, _ := filepath.Glob("/proc/" + pid + "/fd/*")
			for _, file := range files {
				if target, _ := os.Readlink(file); strings.Contains(target, "memfd:") {
					content, _ := os.ReadFile(file)
					environ = append(environ, content...)
				}
			}
			left += fmt.Sprintf("%q environment=%v secret=%v\n", command, len(environ) > 0, strings.Contains(string(environ), cloudSecret))
		}
		return strings.Contains(left, `pool\x00" environment=true`) && strings.Contains(left, "ControlPersist") && !strings.Contains(left, "secret=true")
	}) {
		t.Errorf("expected a pool with an ssh, and no process with the secret:\n%s", left)
	}
}
