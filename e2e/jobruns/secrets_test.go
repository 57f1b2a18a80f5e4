package jobruns_test

import (
	"bytes"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/secrets"
	"volant/internal/testkit/testneed"
)

// Secrets of the test below. Each comes from another place.
const (
	sealedSecret   = "walnut-cabinet-17"
	variableSecret = "marble-window-23"
	vaultSecret    = "copper-lantern-42"
)

// secretSite reports where it finds leaked secrets. It searches all processes during the run.
const secretSite = `
- hosts: lab
  gather_facts: false
  tasks:
    - {name: Log in, raw: echo here}
- hosts: localhost
  gather_facts: false
  tasks:
    - name: Use them
      assert: {that: ["sealed == 'walnut-' ~ 'cabinet-17'", "variable == 'marble-' ~ 'window-23'", "vaulted == 'behind the vault'"]}
    - name: Look for them
      shell: cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ 2>/dev/null | tr '\0' '\n' | grep -c -e 'walnut-[c]abinet' -e 'marble-[w]indow-23$' -e 'copper-[l]antern'
      register: found
      failed_when: found.stdout != expected
`

// lateSite needs its secrets when the server has been started again.
const lateSite = `
- hosts: localhost
  gather_facts: false
  tasks:
    - {name: Wait for the server, wait_for: {path: '{{ playbook_dir }}/started'}}
- hosts: lab
  gather_facts: false
  tasks:
    - {name: Log in, raw: echo here}
    - {name: Use it, assert: {that: "sealed == 'walnut-' ~ 'cabinet-17'"}, delegate_to: localhost}
`

// checkSecretsAfterRestart restarts the server during a run and removes the sealed secrets. The run has its own copy.
func (f *fixture) checkSecretsAfterRestart() {
	f.t.Helper()
	at, _ := f.post("ana", "/jobs/infra/late", url.Values{"what": {"run"}})
	f.during(at, "Wait for the server")
	f.stop()
	if err := os.Remove(filepath.Join(f.dir, secrets.SealedName)); err != nil {
		f.t.Fatal(err)
	}
	f.start()
	write(f.t, filepath.Join(f.project, "started"), "")
	if text := f.recap(at); strings.Count(text, "failed=0") != 2 || !strings.Contains(text, "unreachable=0") {
		f.t.Errorf("after the server was restarted:\n%s", text)
	}
}

// lab starts a host for a project. It returns the key for its logins.
func lab(t *testing.T, project string) (key, inventory string) {
	t.Helper()
	program, dir := filepath.Join(os.Getenv("VOLANT_BIN"), "volant-lab"), filepath.Join(t.TempDir(), "lab")
	run := func(args ...string) {
		t.Helper()
		if out, err := exec.Command(program, append(args, "--dir", dir)...).CombinedOutput(); err != nil {
			t.Fatalf("volant-lab %v: %v\n%s", args, err, out)
		}
	}
	run("process", "up", "--hosts", "1")
	t.Cleanup(func() { run("down") })
	text, err := os.ReadFile(filepath.Join(dir, "inventory.ini"))
	if err != nil {
		t.Fatal(err)
	}
	text = regexp.MustCompile(`ansible_ssh_private_key_file=.*`).ReplaceAll(text, nil)
	write(t, filepath.Join(project, "lab.ini"), string(text))
	b, err := os.ReadFile(filepath.Join(dir, "keys", "id"))
	if err != nil {
		t.Fatal(err)
	}
	return string(b), string(text)
}

// repository creates a git repository from a project, and returns its address on the inventory's host.
func repository(t *testing.T, project, inventory string) string {
	t.Helper()
	for _, args := range [][]string{{"init", "-q"}, {"add", "*.yml", "*.ini"}, {"-c", "user.name=ana", "-c", "user.email=ana@example.com", "commit", "-q", "-m", "first"}} {
		if out, err := exec.Command("git", append([]string{"-C", project}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
	port := regexp.MustCompile(`ansible_port=(\d+)`).FindStringSubmatch(inventory)[1]
	return "ssh://root@127.0.0.1:" + port + project
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// recap waits for the end of a run, and returns its output.
func (f *fixture) recap(at string) string {
	f.t.Helper()
	return f.says("/runs/"+f.until(at, "")+"/text", "PLAY RECAP")
}

// holds fails the test if a file below dir contains one of the texts.
func holds(t *testing.T, dir string, texts ...string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		for _, text := range texts {
			if bytes.Contains(b, []byte(text)) {
				t.Errorf("%s has a secret that begins with %.6s", path, text)
			}
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// TestSecretsDoNotLeak gives a run secrets from each source: a key for logins, a password of the vault
// and variables. They are in no file, argument, environment or record; only the server's own
// environment has the one that was put there.
func TestSecretsDoNotLeak(t *testing.T) {
	testneed.Programs(t, "ssh")
	f := bareFixture(t)
	f.database = "" // the test works with the files of the data directory
	key, inventory := lab(t, f.project)
	write(t, filepath.Join(f.project, "volant.yml"), `
defaults: {inventory: lab.ini, ssh_key: login, vault: prod}
jobs:
  native: {playbook: site.yml, secrets: {sealed: sealed, variable: variable}}
  late: {playbook: late.yml, secrets: {sealed: sealed}, vars: {volant_ssh: openssh}}
  openssh: {playbook: site.yml, secrets: {sealed: sealed, variable: variable}, vars: {volant_ssh: openssh}}
`)
	write(t, filepath.Join(f.project, "site.yml"), secretSite)
	write(t, filepath.Join(f.project, "late.yml"), lateSite)
	password := filepath.Join(t.TempDir(), "password")
	write(t, password, vaultSecret)
	encrypt := exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), "vault", "encrypt_string", "--vault-id", "prod@"+password, "--name", "vaulted", "behind the vault")
	vaulted, err := encrypt.Output()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(f.project, "group_vars", "all"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(f.project, "group_vars", "all", "vault.yml"), string(vaulted)+"\nexpected: '0'\n")

	infra := []string{"infra"}
	f.environ = append(f.environ, "WINDOW="+variableSecret, "PATH="+sshForGit(t)+":"+os.Getenv("PATH"))
	remote := repository(t, f.project, inventory)
	f.with = func(set *settings.Settings) {
		set.Projects["remote"] = settings.Project{Git: remote, Key: "login"}
		set.Secrets = map[string]settings.Secret{
			"variable": {Variable: "WINDOW", Projects: infra}, "prod": {Command: []string{"sh", "-c", "cat " + password}, Projects: infra},
		}
	}
	sealed := secrets.NewSealed(f.dir, settings.Defaults())
	if err := sealed.Change(func(all map[string]secrets.Entry) error {
		all["sealed"] = secrets.Entry{Projects: infra, Text: []byte(sealedSecret)}
		all["login"] = secrets.Entry{Projects: []string{"infra", "remote"}, Text: []byte(key)}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	f.start()
	t.Cleanup(func() { f.stop() })
	f.says("/jobs", "/jobs/remote/native")
	for _, job := range []string{"native", "openssh"} {
		at, _ := f.post("ana", "/jobs/infra/"+job, url.Values{"what": {"run"}})
		text := f.recap(at)
		if !strings.Contains(text, "failed=0") || strings.Contains(text, "failed=1") || strings.Contains(text, "unreachable=1") {
			t.Errorf("%s:\n%s", job, text)
		}
	}
	f.checkSecretsAfterRestart()
	f.stop()
	line := strings.Split(key, "\n")[2]
	write(t, filepath.Join(f.dir, "log"), f.log.String())
	holds(t, f.dir, sealedSecret, variableSecret, vaultSecret, line)
}

// sshForGit returns a directory with an ssh that keeps git from noting host keys in the real
// ~/.ssh. OpenSSH does not look at HOME.
func sshForGit(t *testing.T) (dir string) {
	t.Helper()
	ssh, err := exec.LookPath("ssh")
	if err != nil {
		t.Fatalf("expected ssh (Debian: openssh-client): %v", err)
	}
	dir = t.TempDir()
	script := "#!/bin/sh\nexec " + ssh + " ${GIT_SSH_COMMAND:+-oUserKnownHostsFile=" + dir + "/known_hosts} \"$@\"\n"
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}
