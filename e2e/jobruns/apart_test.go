package jobruns_test

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/secrets"
	"volant/e2e/harness"
)

var usersAdded atomic.Int32

// addUser makes a user. The test must be inPrivateEtc.
func addUser(t *testing.T, name string) (home string) {
	t.Helper()
	top, err := os.MkdirTemp("", "volant-home-") //nolint:usetesting // others cannot enter that of a test
	if err != nil {
		t.Fatal(err)
	}
	home = filepath.Join(top, name)
	t.Cleanup(func() {
		if out, err := exec.Command("userdel", name).CombinedOutput(); err != nil { // it fails if a process is left
			t.Errorf("userdel: %v\n%s", err, out)
		}
		if err := os.RemoveAll(top); err != nil {
			t.Error(err)
		}
	})
	if err := os.Chmod(top, 0o755); err != nil {
		t.Fatal(err)
	}
	// Tests with another /etc run at the same time, and userdel finds processes by user ID.
	uid := fmt.Sprint(1_000_000 + os.Getpid()*8 + int(usersAdded.Add(1)))
	if out, err := exec.Command("useradd", "--system", "--uid", uid, "--create-home", "--home-dir", home, "--shell", "/usr/sbin/nologin", name).CombinedOutput(); err != nil {
		t.Fatalf("useradd: %v\n%s", err, out)
	}
	return home
}

// shareProgram points VOLANT_BIN to a copy of the programs that other users can run, wherever the
// checkout is.
func shareProgram(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	for _, d := range []string{filepath.Dir(dir), dir} {
		if err := os.Chmod(d, 0o711); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("cp", "-a", os.Getenv("VOLANT_BIN")+"/.", dir).CombinedOutput(); err != nil {
		t.Fatalf("copying the programs: %v\n%s", err, out)
	}
	t.Setenv("VOLANT_BIN", dir)
}

// TestProjectsAreIsolated: a job of one project tries to read what belongs to the server and to another
// project, whose job runs meanwhile. Its own secrets work, and so does all that the server does
// with its runs.
func TestProjectsAreIsolated(t *testing.T) {
	if !inPrivateEtc(t) {
		return
	}
	f := bareFixture(t)
	f.database = "" // the test works with the files of the data directory
	shareProgram(t)
	names := map[string]string{"infra": fmt.Sprintf("volant-a%d", os.Getpid()), "shop": fmt.Sprintf("volant-b%d", os.Getpid())}
	homes, projects := map[string]string{}, map[string]string{}
	for project, name := range names {
		homes[project] = addUser(t, name)
		projects[project] = filepath.Join(filepath.Dir(homes[project]), "project")
		if err := os.Mkdir(projects[project], 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for path, text := range map[string]string{
		"infra/volant.yml": "defaults: {inventory: hosts, parallel: true}\njobs:\n  spy: {playbook: spy.yml, secrets: {own: own}, env: {KEY: {secret: own, file: true}}}\n  slow: {playbook: slow.yml}\n  theirs: {playbook: slow.yml, secrets: {a: theirs}}\n",
		"infra/hosts":      playbooks["hosts"], "shop/hosts": playbooks["hosts"], "infra/slow.yml": playbooks["slow.yml"],
		"shop/slow.yml":   strings.Replace(playbooks["slow.yml"], "sleep 30", "sleep 180", 1), // it lasts for most of the test
		"shop/volant.yml": "jobs:\n  slow: {playbook: slow.yml, inventory: hosts, parallel: true, secrets: {theirs: theirs}}\n",
		"infra/spy.yml": strings.NewReplacer("DIR", f.dir, "HOME", homes["shop"], "NAME", names["shop"], "OWN", names["infra"], "SERVER", fmt.Sprint(os.Getpid())).Replace(`
- hosts: localhost
  gather_facts: false
  tasks:
    - {name: Its own, assert: {that: ["own == 'walnut-' ~ 'cabinet-17'"]}}
    - {name: Its own file, shell: 'cat "$KEY"', register: key, failed_when: key.stdout != own}
    - {name: Who is it, command: id -un, register: id, failed_when: id.stdout != 'OWN'}
    - {name: With which groups, command: id -Gn, register: id, failed_when: id.stdout != 'OWN'}
    - {name: Is there another run, command: pgrep -u NAME}
    - {name: Its command line, shell: ps -ww -o args= -u NAME, register: ps, failed_when: "'volant' not in ps.stdout or 'slow.yml' in ps.stdout"}
    - name: Look at what belongs to others
      shell: "{{ item }}"
      register: looked
      failed_when: looked.rc == 0 or 'ermi' not in looked.stderr # Permission denied, not permitted
      loop:
        - ls DIR
        - cat DIR/volant.db
        - cat DIR/server.yml
        - cat DIR/seal.key
        - cat DIR/secrets.age
        - ls DIR/records
        - echo > DIR/records/20200101-000000-abcd.jsonl.zst
        - ls HOME/.local/state/volant
        - cat HOME/.local/state/volant/controller.key
        - cat /proc/SERVER/environ
        - ls /proc/SERVER/fd
        - cat $(pgrep -u NAME | sed 's,.*,/proc/&/environ,')
        - ls $(pgrep -u NAME | sed 's,.*,/proc/&/fd,')
        - kill -0 $(pgrep -u NAME | head -1)
`),
	} {
		project, name, _ := strings.Cut(path, "/")
		write(t, filepath.Join(projects[project], name), text)
		if err := os.Chmod(filepath.Join(projects[project], name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(t, filepath.Join(f.dir, "server.yml"), "# for the job above\n")
	if err := os.Chmod(f.dir, 0o755); err != nil { // the server closes it
		t.Fatal(err)
	}
	key, inventory := lab(t, f.project)
	write(t, filepath.Join(f.project, "volant.yml"), "jobs: {where: {playbook: site.yml, inventory: lab.ini, ssh_key: login, parallel: true}}\n")
	write(t, filepath.Join(f.project, "site.yml"), "- hosts: localhost\n  tasks: [{name: Look, stat: {path: '{{ playbook_dir }}'}, register: r, failed_when: r.stat.pw_name != '"+names["infra"]+"'}]\n- hosts: lab\n  tasks: [{ping: }]\n")
	remote := repository(t, f.project, inventory)
	sealed := secrets.NewSealed(f.dir, settings.Defaults())
	if err := sealed.Change(func(all map[string]secrets.Entry) error {
		all["own"] = secrets.Entry{Projects: []string{"infra"}, Text: []byte(sealedSecret)}
		all["login"] = secrets.Entry{Projects: []string{"remote"}, Text: []byte(key)}
		all["theirs"] = secrets.Entry{Projects: []string{"shop"}, Text: []byte(vaultSecret)}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	f.with = func(set *settings.Settings) {
		for project, name := range names {
			set.Projects[project] = settings.Project{Path: projects[project], User: name}
		}
		set.Projects["remote"] = settings.Project{Git: remote, Key: "login", User: names["infra"]}
		set.Projects["gone"] = settings.Project{Path: projects["infra"], User: "volant-nobody"}
	}
	f.start()
	t.Cleanup(func() { f.stop() })
	run := func(job string) string {
		t.Helper()
		at, _ := f.post("ana", "/jobs/"+job, url.Values{"what": {"run"}})
		return at
	}
	theirs := run("shop/slow")
	f.during(theirs, "Take a while")
	if text := f.recap(run("infra/spy")); !strings.Contains(text, "failed=0") {
		t.Errorf("what a job found:\n%s", text)
	}
	f.says("/jobs", "/jobs/remote/where")
	if text := f.recap(run("remote/where")); strings.Count(text, "failed=0") != 2 || !strings.Contains(text, "unreachable=0") {
		t.Errorf("a job from a repository:\n%s", text)
	}
	f.says(run("infra/theirs"), "The project infra has no secret theirs")
	f.says(run("gone/slow"), "this machine has no user volant-nobody")
	f.stop()
	f.start()
	f.during(theirs, "Take a while")
	f.post("ana", theirs+"/cancel", nil)
	f.until(theirs, ">Canceled<")
	for project, home := range homes {
		st, err := os.Stat(filepath.Join(home, ".local", "state", "volant"))
		if err != nil || st.Mode().Perm() != 0o700 {
			t.Errorf("the state of %s: %v, %v", project, st, err)
		}
		holds(t, home, sealedSecret, vaultSecret)
	}
	holds(t, f.dir, sealedSecret, vaultSecret)
	f.checkRestoreElsewhere(names["infra"], homes["infra"])
}

// checkRestoreElsewhere restores a backup of the server on a machine where the user of a project is new. The
// project has its key again.
func (f *fixture) checkRestoreElsewhere(name, home string) {
	f.t.Helper()
	f.stop()
	write(f.t, filepath.Join(f.dir, "server.yml"), fmt.Sprintf("projects: {infra: {path: /srv, user: %s}}\n", name))
	state := filepath.Join(home, ".local", "state", "volant")
	if err := os.Symlink(filepath.Join(f.dir, "seal.key"), filepath.Join(state, "link")); err != nil { // which the user may not follow
		f.t.Fatal(err)
	}
	key, err := os.ReadFile(filepath.Join(state, "controller.key"))
	if err != nil {
		f.t.Fatal(err)
	}
	var file bytes.Buffer
	if _, err := backup.Write(f.t.Context(), f.dir, &file, harness.ServerPassword); err != nil {
		f.t.Fatal(err)
	}
	f.dir = filepath.Join(f.t.TempDir(), "new")
	if _, err := backup.Restore(f.t.Context(), &file, f.dir, harness.ServerPassword); err != nil {
		f.t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(home, ".local")); err != nil {
		f.t.Fatal(err)
	}
	f.start()
	st, err := os.Stat(filepath.Join(state, "controller.key"))
	if err != nil {
		f.t.Fatal(err)
	}
	if owner, _ := st.Sys().(*syscall.Stat_t); owner.Uid == 0 || st.Mode().Perm() != 0o600 {
		f.t.Errorf("the key belongs to %d, %s", owner.Uid, st.Mode())
	}
	if again, err := os.ReadFile(filepath.Join(state, "controller.key")); err != nil || !bytes.Equal(again, key) {
		f.t.Errorf("the project has another key, %v", err)
	}
	for _, path := range []string{filepath.Join(state, "link"), filepath.Join(f.dir, "users")} {
		if _, err := os.Lstat(path); err == nil {
			f.t.Errorf("there is %s", path)
		}
	}
}
