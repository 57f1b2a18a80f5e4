package extensions

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// TestKeepRemoteFiles checks which tasks leave their module file, and that the others still run.
func TestKeepRemoteFiles(t *testing.T) {
	testneed.Programs(t, "ssh")
	python := filepath.Join(harness.Reference(t), "bin", "python3")
	l := harness.NewLab(t, "process", "1")
	tmp := filepath.Join(l.Home, "kept")
	l.File("ansible.cfg", "[ssh_connection]\nssh_args = -o ControlMaster=no\nusetty = false\ntransfer_method = piped\n")
	site := l.File("site.yml", `
- hosts: h1
  gather_facts: false
  tasks:
    - {raw: echo sleep, register: remote}
    - meta: reset_connection
    - delegate_to: localhost
      vars: {ansible_remote_tmp: `+tmp+`, ansible_python_interpreter: `+python+`}
      block:
        - {tempfile: {path: `+l.Home+`}, register: local}
        - debug: {msg: "{{ lookup('file', local.path) }}"}
        - command: echo {{ remote.stdout }}
        - {ping: , vars: {volant_agent: resident}}
        - {stat: {path: /}, ignore_errors: true, vars: {ansible_python_interpreter: /no/python}}
`)
	env := append(slices.Clone(l.Env), "ANSIBLE_KEEP_REMOTE_FILES=1")
	out, code := l.RunEnv(env, time.Minute, "volant", "playbook", "-vvv", "-i", l.Inventory(), site)
	l.Want(out, code, 0, "SSH: EXEC ssh", "sending connection check", "/AnsiballZ_tempfile.py",
		"a local task uses text from a managed host", "volant_agent selects the agent", "the Python interpreter was not found", "EXEC ansible.builtin.stat")
	kept, _ := filepath.Glob(filepath.Join(tmp, "*", "AnsiballZ_tempfile.py"))
	if len(kept) != 1 || strings.Contains(out, "AnsiballZ_ping.py") {
		t.Fatalf("kept %q, want one file of tempfile and none of ping:\n%s", kept, out)
	}
	harness.Must(t, os.Environ(), python, kept[0], "explode")
}
