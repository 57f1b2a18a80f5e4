package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli/pullcmd"
	"volant/controller/engine/run"
	"volant/hostagent/facts"
)

// program runs this program by a name, in a directory that is its home, too. input is its
// standard input.
func program(t *testing.T, dir, input string, env []string, name string, args ...string) (string, int) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self)
	cmd.Args = append([]string{name}, args...)
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(input)
	cmd.Env = append([]string{"HOME=" + dir, "PATH=" + os.Getenv("PATH"), "ANSIBLE_NOCOLOR=1"}, env...)
	out, err := cmd.CombinedOutput()
	var ended *exec.ExitError
	if err != nil && !errors.As(err, &ended) {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// TestPull fetches a repository that changes and runs its playbooks.
func TestPull(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	dir := t.TempDir()
	commit := func(file, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, "up", file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), "sh", "-c", "git init -q -b main . && git add . && git -c user.name=a -c user.email=a@b commit -qm x")
		cmd.Dir, cmd.Env = filepath.Join(dir, "up"), []string{"HOME=" + dir, "PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	play := func(task string) string {
		return "- hosts: all\n  gather_facts: false\n  tasks:\n  - " + task + "\n"
	}
	if err := os.Mkdir(filepath.Join(dir, "up"), 0o700); err != nil {
		t.Fatal(err)
	}
	full := pullcmd.ThisHost(t.Context(), facts.FullName).Full
	commit("hosts", "localhost\n")
	commit("ansible.cfg", "[defaults]\ninventory = hosts\n") // is that of the run
	commit("local.yml", play("debug: msg='local {{ x }}'"))
	steps := []struct {
		name   string
		before func()
		args   string
		code   int
		want   []string
		not    string
	}{
		{name: "first", want: []string{"Starting Ansible Pull at ", "localhost | CHANGED => {", `"msg": "local 1"`, "ok=1"}},
		{name: "nothing new", args: "-o", want: []string{"localhost | SUCCESS => {", "Repository has not changed, quitting: b'localhost | SUCCESS"}, not: "PLAY"},
		{name: "a playbook for this host", before: func() { commit(full+".yml", play("debug: msg='host {{ x }}'")) }, args: "-o", want: []string{"localhost | CHANGED", `"msg": "host 1"`}},
		{name: "a named playbook that fails", before: func() { commit("bad.yml", play("fail: msg=bad")) }, args: "bad.yml", code: 2, want: []string{"failed=1"}},
		{name: "a playbook that is missing", args: "local.yml none.yml", code: run.CodeOptions, want: []string{"/w/none.yml: File does not exist", "Could not find a playbook to run."}, not: "PLAY"},
		{name: "no repository", args: "-U file:///none", code: 2, want: []string{"localhost | FAILED! => {"}, not: "PLAY"},
		{name: "no repository, by force", args: "-U file:///none -f --purge local.yml", want: []string{"Unable to update repository. Continuing with (forced) run of playbook.", `"msg": "local 1"`}},
	}
	for _, s := range steps {
		if s.before != nil {
			s.before()
		}
		args := append([]string{"-U", "file://" + dir + "/up", "-d", "w", "-e", "x=1"}, strings.Fields(s.args)...)
		out, code := program(t, dir, "", nil, "ansible-pull", args...)
		if code != s.code || s.not != "" && strings.Contains(out, s.not) {
			t.Errorf("%s: exit %d, want %d, without %q\n%s", s.name, code, s.code, s.not, out)
		}
		for _, w := range s.want {
			if !strings.Contains(out, w) {
				t.Errorf("%s: does not say %q\n%s", s.name, w, out)
			}
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "w")); err == nil {
		t.Error("--purge leaves the directory")
	}
	for args, want := range map[string]string{
		"-d w": "URL for repository not specified, use -h for help", "-U x -s soon": "soon is not a number.", "-U x -d up/hosts": "/up/hosts is not a valid or accessible directory.",
		"-U x -m cvs": "Unsupported repo module cvs, choices are git,subversion,hg,bzr",
	} {
		if out, code := program(t, dir, "", nil, "ansible-pull", strings.Fields(args)...); code != run.CodeOptions || !strings.Contains(out, want) {
			t.Errorf("%s: exit %d\n%s", args, code, out)
		}
	}
}

// TestPassedOn: ansible-galaxy is ansible-core's, with its arguments and exit code.
func TestPassedOn(t *testing.T) {
	core := filepath.Dir(filepath.Dir(referencePython(t)))
	dir := t.TempDir()
	env := []string{"VOLANT_ANSIBLE_CORE=" + core}
	if out, code := program(t, dir, "", env, "ansible-galaxy", "role", "init", "--offline", "a_role"); code != 0 {
		t.Errorf("exit %d: %s", code, out)
	}
	if _, err := os.Stat(filepath.Join(dir, "a_role", "tasks", "main.yml")); err != nil {
		t.Error(err)
	}
	if out, code := program(t, dir, "", env, "ansible-galaxy", "role", "grow"); code != run.CodeUsage || !strings.Contains(out, "usage: ansible-galaxy role") {
		t.Errorf("exit %d: %s", code, out)
	}
	if out, code := program(t, dir, "", env, "volant", "galaxy", "collection", "install", "--help"); code != 0 || !strings.Contains(out, "usage: ansible-galaxy collection install") {
		t.Errorf("want the help of ansible-galaxy, got exit %d: %s", code, out)
	}
	if out, code := program(t, dir, "", env, "ansible-test", "--version"); code != 0 || !strings.HasPrefix(out, "ansible-test version 2.") {
		t.Errorf("exit %d: %s", code, out)
	}
}
