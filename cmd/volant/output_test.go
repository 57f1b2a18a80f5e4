package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/internal/testkit/testwait"
)

// TestOutputs: every file that a command can be told to write is written to where
// it is a link, a pipe, a device or standard output, and never replaced.
func TestOutputs(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	file := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file("p.yml", "- hosts: localhost\n  gather_facts: no\n  tasks: [{debug: }, {fail: {msg: on purpose}}]\n")
	file("password", "secret\n")
	file("plain", "text\n")
	if _, errs, code := own(t, dir, "vault", "encrypt", "--vault-password-file=password", "--output=sealed", "plain"); code != 0 {
		t.Fatal(errs)
	}
	for _, c := range []struct {
		name, holds string
		env, path   string   // the variable that names the file, else
		args        []string // with FILE
	}{
		{"inventory", `"_meta"`, "", "", []string{"inventory", "-i", "h1,", "--list", "--output=FILE"}},
		{"vault encrypt", "$ANSIBLE_VAULT;", "", "", []string{"vault", "encrypt", "--vault-password-file=password", "--output=FILE", "plain"}},
		{"vault decrypt", "text\n", "", "", []string{"vault", "decrypt", "--vault-password-file=password", "--output=FILE", "sealed"}},
		{"vault encrypt_string", "$ANSIBLE_VAULT;", "", "", []string{"vault", "encrypt_string", "--vault-password-file=password", "--output=FILE", "text"}},
		{"metrics of a playbook", "volant_run_success{", "", "", []string{"playbook", "--unsupported=warn", "--metrics-file=FILE", "p.yml"}},
		{"metrics of a task", "volant_run_success{", "", "", []string{"adhoc", "-m", "debug", "--metrics-file=FILE", "localhost"}},
		{"metrics that are configured", "volant_run_success{", "VOLANT_METRICS_FILE", "FILE", []string{"adhoc", "-m", "debug", "localhost"}},
		{"log", "ansible INFO| localhost", "ANSIBLE_LOG_PATH", "FILE", []string{"adhoc", "-m", "debug", "localhost"}},
		{"lines of JSON", `"event": "playbook_start"`, "VOLANT_JSONL_FILE", "FILE", []string{"playbook", "--unsupported=warn", "p.yml"}},
		{"retry file", "localhost\n", "ANSIBLE_RETRY_FILES_SAVE_PATH", "DIR", []string{"playbook", "--unsupported=warn", "p.yml"}},
		{"tree", `"Hello world!"`, "", "", []string{"adhoc", "-m", "debug", "--tree=DIR", "localhost"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			to := t.TempDir()
			run := func(path string) (stdout string) {
				t.Helper()
				place := func(s string) string {
					return strings.ReplaceAll(strings.ReplaceAll(s, "FILE", path), "DIR", filepath.Dir(path))
				}
				env := map[string]string{"ANSIBLE_CALLBACKS_ENABLED": "", "ANSIBLE_RETRY_FILES_ENABLED": "true", "ANSIBLE_RETRY_FILES_SAVE_PATH": to}
				if c.env != "" {
					env[c.env] = place(c.path)
				}
				if c.env == "VOLANT_JSONL_FILE" {
					env["ANSIBLE_CALLBACKS_ENABLED"] = "volant.jsonl"
				}
				args := slices.Clone(c.args)
				for i, a := range args {
					args[i] = place(a)
				}
				stdout, errs, _ := ownWith(t, env, dir, args[0], args[1:]...)
				if strings.Contains(errs, path) {
					t.Error(errs)
				}
				return stdout
			}
			name, inDir := "out.prom", slices.Contains(append(c.args, c.path), "DIR") || slices.Contains(c.args, "--tree=DIR")
			if inDir {
				name = map[bool]string{true: "localhost", false: "p.retry"}[c.name == "tree"]
			}
			path := filepath.Join(to, name)

			real := filepath.Join(t.TempDir(), "real")
			for _, before := range []string{"", "old\n"} { // a link to nothing, and to a file
				if before != "" {
					file(real, before)
				}
				_ = os.Remove(path)
				if err := os.Symlink(real, path); err != nil {
					t.Fatal(err)
				}
				run(path)
				stays(t, path, fs.ModeSymlink)
				if got, err := os.ReadFile(real); err != nil || !strings.Contains(string(got), c.holds) {
					t.Errorf("behind the link: %q, %v", got, err)
				}
			}

			_ = os.Remove(path)
			if err := syscall.Mkfifo(path, 0o600); err != nil {
				t.Fatal(err)
			}
			read := make(chan bool, 1)
			go func() { // ends when the pipe is closed: a log is open until the process ends
				f, err := os.Open(path)
				if err != nil {
					t.Error(err)
				}
				var got []byte
				piece, seen := make([]byte, 4096), false
				for err == nil {
					var n int
					n, err = f.Read(piece)
					if got = append(got, piece[:n]...); !seen && strings.Contains(string(got), c.holds) {
						seen = true
						read <- true
					}
				}
				if !seen {
					read <- false
				}
			}()
			run(path)
			stays(t, path, fs.ModeNamedPipe)
			select {
			case ok := <-read:
				if !ok {
					t.Error("what came through the pipe is not it")
				}
			case <-time.After(testwait.Timeout):
				t.Error("nothing came through the pipe")
			}

			if inDir {
				return
			}
			run("/dev/null")
			stays(t, "/dev/null", fs.ModeDevice|fs.ModeCharDevice)
			if got := run("/dev/stdout"); !strings.Contains(got, c.holds) {
				t.Errorf("standard output: %q", got)
			}
		})
	}
}

// stays checks that a file is still of its kind.
func stays(t *testing.T, path string, kind fs.FileMode) {
	t.Helper()
	if st, err := os.Lstat(path); err != nil || st.Mode().Type() != kind {
		t.Fatalf("%s was replaced: %v, %v", path, st, err)
	}
}
