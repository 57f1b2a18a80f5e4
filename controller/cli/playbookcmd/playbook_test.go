package playbookcmd

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/engine/run"
)

// TestFilesAreNotedForRunsThatAreKept: only a run that can be resumed needs to
// know what its files were.
func TestFilesAreNotedForRunsThatAreKept(t *testing.T) {
	for line, want := range map[string]bool{
		"p.yml":                                true,
		"--check p.yml":                        true,
		"--syntax-check p.yml":                 false,
		"--list-hosts p.yml":                   false,
		"--list-tasks p.yml":                   false,
		"--list-tags p.yml":                    false,
		"p.yml VOLANT_KEEP_RUNS=0":             false,
		"--list-tags p.yml VOLANT_KEEP_RUNS=3": false,
	} {
		dir := t.TempDir()
		t.Chdir(dir)
		if err := os.WriteFile(filepath.Join(dir, "p.yml"), []byte("- hosts: localhost\n  gather_facts: no\n  tasks: [{debug: }]\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		line, setting, _ := strings.Cut(line, " VOLANT_KEEP_RUNS=")
		var out bytes.Buffer
		p := &cli.Process{
			App: testApp(), Name: "volant playbook", Command: "playbook", Stdout: &out, Stderr: &out, Dir: dir, Home: dir,
			Getenv: func(n string) (string, bool) {
				switch n {
				case "VOLANT_KEEP_RUNS":
					return setting, setting != ""
				case "VOLANT_UNSUPPORTED":
					return "warn", true
				}
				return "", false
			},
		}
		var opt playbookOptions
		if err := cli.Parse(p, &opt, "", strings.Fields(line)); err != nil {
			t.Fatal(err)
		}
		j, err := new(tracker).runner(p, 0)
		if err != nil {
			t.Fatal(err)
		}
		k := &run.Journal{}
		if err := j.playbooks(context.Background(), &opt, k); err != nil {
			t.Errorf("%s: %v\n%s", line, err, &out)
		}
		if got := j.Files.Seen != nil; got != want {
			t.Errorf("%s %s: files are noted: %v, want %v", line, setting, got, want)
		}
	}
}

// Without a terminal, questions are answered by lines of standard input, in the
// order asked; whoever ends it has said all.
func TestPasswordsFromStandardInput(t *testing.T) {
	for _, c := range []struct {
		name, input string
		args        []string
		env         map[string]string
		err         string
		conn, conf  string
	}{
		{"both", "one\ntwo\n", []string{"-k", "-K"}, nil, "Warning: Password input may be echoed.\nSSH password: \nWarning: Password input may be echoed.\nBECOME password[defaults to SSH password]: \n", "one", "two"},
		{"the first stands for the second", "one\n\n", []string{"-k", "-K"}, nil, "", "one", "one"},
		{"nothing", "", []string{"-k", "-K"}, nil, "Warning: Password input may be echoed.\nSSH password: ", "", ""},
		{"as configured", "one\n", nil, map[string]string{"ANSIBLE_ASK_PASS": "1"}, "Warning: Password input may be echoed.\nSSH password: \n", "one", ""},
		{"named by the method", "one\n", []string{"-K", "--become-method", "su"}, map[string]string{"ANSIBLE_AGNOSTIC_BECOME_PROMPT": "0"}, "Warning: Password input may be echoed.\nSU password: \n", "", "one"},
		{"a file that is standard input", " one \r\n", []string{"--connection-password-file", "-"}, nil, "", " one ", ""},
		{"a file", "", []string{"--become-password-file", "pw"}, nil, "", "", "of the file"},
		{"a program", "", []string{"--become-password-file", "pw.sh"}, nil, "", "", " printed"},
		{"a program that fails", "", []string{"--become-password-file", "bad.sh"}, nil, "[ERROR]: The password script DIR/bad.sh returned an error (rc=3): why\n", "", ""},
		{"no program", "", []string{"--become-password-file", "no.sh"}, nil, "[ERROR]: Problem occurred when trying to run the password script DIR/no.sh ([Errno 8] Exec format error: b'DIR/no.sh'). If this is not a script, remove the executable bit from the file.\n", "", ""},
		{"an empty file", "", []string{"--become-password-file", "empty"}, nil, "[ERROR]: Empty password was provided from file (DIR/empty)\n", "", ""},
		{"no file", "", []string{"--become-password-file", "gone"}, nil, "[ERROR]: The password file DIR/gone was not found\n", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, err := filepath.EvalSymlinks(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			for name, text := range map[string]string{
				"in": c.input, "pw": " of the file\n", "empty": "\n", "pw.sh": "#!/bin/sh\necho ' printed'\n",
				"bad.sh": "#!/bin/sh\necho why >&2; exit 3\n", "no.sh": "text",
			} {
				mode := os.FileMode(0o600)
				if strings.HasSuffix(name, ".sh") {
					mode = 0o700
				}
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), mode); err != nil {
					t.Fatal(err)
				}
			}
			in, err := os.Open(filepath.Join(dir, "in"))
			if err != nil {
				t.Fatal(err)
			}
			defer in.Close()
			var errs bytes.Buffer
			p := &cli.Process{
				App: testApp(), Name: "ansible", Command: "adhoc", Stdin: in, Stdout: io.Discard, Stderr: &errs, Dir: dir, Home: dir,
				Getenv: func(n string) (string, bool) { v, ok := c.env[n]; return v, ok },
			}
			var opt adhocOptions
			if err := cli.Parse(p, &opt, "", append(c.args, "all")); err != nil {
				t.Fatal(err)
			}
			j, err := new(tracker).runner(p, 0)
			if err != nil {
				t.Fatal(err)
			}
			l := cli.Login(opt.ConnectOptions, opt.BecomeOptions)
			if err := j.AskPasswords(t.Context(), &l, opt.ConnectOptions, opt.BecomeOptions); err != nil {
				p.Finish(t.Context(), err)
			}
			if l.Password != c.conn || l.BecomePassword != c.conf {
				t.Errorf("%q, %q", l.Password, l.BecomePassword)
			}
			if got := strings.ReplaceAll(errs.String(), dir, "DIR"); c.err != "" && got != c.err {
				t.Errorf("%q\nwant %q", got, c.err)
			}
		})
	}
}
