package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/cli/helpcmd"
	"volant/controller/engine/run"
)

func TestMeant(t *testing.T) {
	for word, want := range map[string]string{
		"playbok": "playbook", "invnetory": "inventory", "chek": "check", "plyabook": "playbook", "vautl": "vault", "adhocs": "adhoc",
		"frobnicate": "", "x": "", "": "", strings.Repeat("check", 100): "",
	} {
		hint := "; see volant --help"
		if want != "" {
			hint = ", did you mean \"" + want + "\"?"
		}
		if got := helpcmd.Unknown(commands, []string{word}).Error(); !strings.HasSuffix(got, hint) {
			t.Errorf("%q: %q, want the end %q", word, got, hint)
		}
	}
}

// own runs a command under Volant's own name and returns what it shows on
// standard error.
func own(t *testing.T, dir, command string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	return ownWith(t, nil, dir, command, args...)
}

// ownWith is own with an environment.
func ownWith(t *testing.T, env map[string]string, dir, command string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	var out, errs bytes.Buffer
	p := &cli.Process{
		App: newApp(), Name: "volant " + command, Command: command, Stdout: &out, Stderr: &errs, Dir: dir, Home: dir,
		Getenv: func(name string) (string, bool) { v, ok := env[name]; return v, ok },
	}
	code = p.Finish(context.Background(), commands[command].Run(context.Background(), p, args))
	return out.String(), errs.String(), code
}

// TestOwnRefusals: what a command line called by Volant's own name is refused
// with says what helps.
func TestOwnRefusals(t *testing.T) {
	for _, c := range []struct{ line, want string }{
		{"playbook --chek p.yml", `[ERROR]: no such option: --chek, did you mean "--check"?`},
		{"playbook --metrics-fil=x p.yml", `[ERROR]: no such option: --metrics-fil, did you mean "--metrics-file"?`},
		{"playbook --frobnicate p.yml", "[ERROR]: no such option: --frobnicate; see volant playbook --help\n"},
		{"playbook --unsupported= p.yml", "[ERROR]: --unsupported: invalid choice: '' (choose from 'refuse', 'warn')"},
		{"playbook --unsupported=x p.yml", "[ERROR]: --unsupported: invalid choice: 'x' (choose from 'refuse', 'warn')"},
		{"playbook --resume last -i x other.yml --check", "--resume uses the playbooks of the original run; do not specify a playbook."},
		{"playbook --resume=last other.yml", "--resume uses the playbooks of the original run; do not specify a playbook."},
		{"playbook --resume last --chek", `[ERROR]: no such option: --chek, did you mean "--check"?`},
		{"playbook --resume last --check", "There is no interrupted run to resume."},
	} {
		words := strings.Fields(c.line)
		if _, got, code := own(t, t.TempDir(), words[0], words[1:]...); !strings.Contains(got, c.want) || code == 0 {
			t.Errorf("%s: %d %s\nwant %s", c.line, code, got, c.want)
		}
	}
}

// TestUnexpected: what ansible-core calls a bug of its own has its exit code.
func TestUnexpected(t *testing.T) {
	for play, want := range map[string]string{
		"serial: abc": "[ERROR]: Unexpected Exception, this is probably a bug: invalid literal for int() with base 10: 'abc'\n",
		"vars_prompt: [{name: a, private: maybe}]": "[ERROR]: Unexpected Exception, this is probably a bug: The value 'maybe' is not a valid boolean.",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "p.yml"), []byte("- hosts: localhost\n  gather_facts: no\n  "+play+"\n  tasks: [{debug: }]\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Chdir(dir)
		if _, errs, code := own(t, dir, "playbook", "--unsupported=warn", "p.yml"); code != run.CodeUnexpected || !strings.Contains(errs, want) {
			t.Errorf("%s: %d %s\nwant %s", play, code, errs, want)
		}
	}
}

// TestCheckNeedsThePassword: what cannot be decrypted for want of a password is
// said with how to give it.
func TestCheckNeedsThePassword(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"site.yml": "- hosts: all\n  vars_files: [secret.yml]\n  tasks: [{import_tasks: secret.yml}]\n",
		"secret.yml": "$ANSIBLE_VAULT;1.1;AES256\n35386164323238663866663630393963373232373465393330326132623737386230393435383234\n" +
			"3035663935343939646237626434663462363264653135660a386162613766313963346632326262\n38633533666532343331313863643564373038363235623461656564393063623465333035343733\n" +
			"3862303237313765310a336461363339333665663633665353065383934353032373534656364323433\n66376233363465636430353364326434306436303766373261333166323061336362\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, errs, code := own(t, dir, "check", dir)
	if want := "Give the password with --vault-password-file"; !strings.Contains(got, want) || code != run.CodeParser {
		t.Errorf("%d %s%s\nwant %s", code, got, errs, want)
	}
}

func TestPlaybookRecognizesAPlan(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "site.plan"), []byte("volant plan 1\n\xff"), 0o600); err != nil {
		t.Fatal(err)
	}

	const want = "site.plan is a plan, not a playbook"
	if _, got, code := own(t, dir, "playbook", "site.plan"); !strings.Contains(got, want) || code != 4 {
		t.Errorf("got exit code %d and %q, want 4 and %q", code, got, want)
	}
}
