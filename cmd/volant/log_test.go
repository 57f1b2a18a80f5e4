package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/cli/playbookcmd"
)

// TestLogOfCommands: what a pager would show (a vault's text, documentation,
// settings) is not for the log; listings and results are, as with ansible-core.
func TestLogOfCommands(t *testing.T) {
	const play = "- hosts: localhost\n  gather_facts: no\n  tasks: [{name: first task, debug: {msg: x}}]\n"
	for _, tt := range []struct {
		command, shown string
		logged         bool
	}{
		{"vault view --vault-password-file pw secret.yml", "topsecret: 42", false},
		{"config dump", "DEFAULT_FORKS", false},
		{"config list", "DEFAULT_FORKS", false},
		{"config view", "nocows", false},
		{"config validate", "All configurations seem valid!", true},
		{"doc -t keyword hosts", "hosts", false},
		{"inventory -i h1, --list", "h1", true},
		{"playbook --syntax-check p.yml", "playbook: p.yml", true},
		{"playbook --list-tasks p.yml", "first task", true},
		{"adhoc -i h1, all --list-hosts", "h1", true},
	} {
		t.Run(tt.command, func(t *testing.T) {
			dir := t.TempDir()
			for name, text := range map[string]string{
				"ansible.cfg": "[defaults]\nnocows = 1\nlog_path = log\n", "pw": "one\n", "secret.yml": "topsecret: 42\n", "p.yml": play,
			} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if _, errs, code := runAt(t, dir, "vault", "encrypt", "--vault-password-file", "pw", "secret.yml"); code != 0 {
				t.Fatal(errs)
			}
			if err := os.Remove(filepath.Join(dir, "log")); err != nil && !os.IsNotExist(err) {
				t.Fatal(err)
			}
			env := []string{"VOLANT_ANSIBLE_CORE=" + os.Getenv("VOLANT_ANSIBLE_CORE")}
			out, code := program(t, dir, "", env, "volant", strings.Fields(tt.command)...)
			if strings.Contains(out, "ansible-core") && code != 0 && os.Getenv("VOLANT_ANSIBLE_CORE") == "" {
				t.Skip("no ansible-core: set VOLANT_ANSIBLE_CORE")
			}
			if code != 0 || !strings.Contains(out, tt.shown) {
				t.Errorf("%s: %d %q", tt.command, code, out)
			}
			log, err := os.ReadFile(filepath.Join(dir, "log"))
			if err != nil && !os.IsNotExist(err) {
				t.Fatal(err)
			}
			if logged := strings.Contains(string(log), tt.shown); logged != tt.logged {
				t.Errorf("%s: in the log: %v, want %v\n%s", tt.command, logged, tt.logged, log)
			}
		})
	}
}

// TestErrorsAsConfigured: the error that ends a command has the colours and the
// log of everything else.
func TestErrorsAsConfigured(t *testing.T) {
	for setting, want := range map[string]string{"0": "\x1b[0;31m[ERROR]: the playbook: nosuch.yml could not be found\x1b[0m\n", "1": "[ERROR]: the playbook: nosuch.yml could not be found\n"} {
		dir := t.TempDir()
		var errs bytes.Buffer
		p := &cli.Process{
			App: newApp(), Name: "ansible-playbook", Command: "playbook", Stdout: &bytes.Buffer{}, Stderr: &errs, Dir: dir, Home: dir, Color: true,
			Getenv: func(n string) (string, bool) {
				v, ok := map[string]string{"ANSIBLE_NOCOLOR": setting, "ANSIBLE_LOG_PATH": filepath.Join(dir, "log")}[n]
				return v, ok
			},
		}
		p.Finish(t.Context(), playbookcmd.Command.Run(t.Context(), p, []string{"nosuch.yml"}))
		if errs.String() != want {
			t.Errorf("shown %q, want %q", errs.String(), want)
		}
		if log, err := os.ReadFile(filepath.Join(dir, "log")); err != nil || !bytes.Contains(log, []byte("could not be found")) {
			t.Errorf("logged %q, %v", log, err)
		}
	}
}
