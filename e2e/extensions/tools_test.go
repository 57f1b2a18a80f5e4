package extensions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// TestPackerRunsKeepNoFiles is the quick part of TestRealToolsPacker in e2e/guides.
func TestPackerRunsKeepNoFiles(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	l.File("site.yml", "- hosts: h1,localhost\n  gather_facts: false\n  tasks: [{command: id}]\n")
	home := t.TempDir()
	run := func(script string) string {
		t.Helper()
		out, code := l.Run(time.Minute, "/bin/bash", "-ec", "unset VOLANT_STATE_DIR ${!XDG_@}; export HOME="+home+" TMPDIR="+home+"\n"+script)
		l.Want(out, code, 0)
		return out
	}
	playbook := l.Bin + "/volant playbook site.yml -i " + l.Inventory()

	for _, command := range []string{
		playbook + ` -e 'packer_build_name="shop" packer_builder_type=null'`,
		"PACKER_BUILDER_TYPE=qemu " + playbook,
	} {
		run(command)
		if left := run("find ~ " + l.Dir + " -path '" + home + "/*' -o -name 'volant-agent*'"); left != "" {
			t.Errorf("%s has left:\n%s", command, left)
		}
	}

	run("VOLANT_STATE_DIR=~/state VOLANT_AGENT=resident " + playbook + " -e packer_builder_type=null")
	if kept := run("ls ~/state; find " + l.Dir + " -name agent.json"); !strings.Contains(kept, "records") || !strings.Contains(kept, "agent.json") {
		t.Errorf("expected the user's settings to keep a record and an agent, got:\n%s", kept)
	}
}

// TestShimsSpeakAsTheInstalledCore checks what ansible-lint reads: the version, and a syntax error
// in the form of that version.
func TestShimsSpeakAsTheInstalledCore(t *testing.T) {
	old := testneed.OldCore(t)
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{"bad.yml": "- hosts: all\n  task: []\n"})
	out, code := l.Run(time.Minute, "volant", "shims", "shims")
	l.Want(out, code, 0)
	shims := filepath.Join(l.Home, "shims")
	path := func(core string) string { return "PATH=" + shims + ":" + core + "/bin:" + os.Getenv("PATH") }

	l.Env = append(l.Env, path(old))
	out, code = l.Run(time.Minute, shims+"/ansible", "--version")
	l.Want(out, code, 0, "ansible [core 2.16.", "core behavior = 2.19")
	out, code = l.Run(time.Minute, shims+"/ansible-playbook", "--syntax-check", "bad.yml")
	l.Want(out, code, 4, "ERROR! 'task' is not a valid attribute")
	out, code = l.Run(time.Minute, "volant", "playbook", "--syntax-check", "bad.yml")
	l.Want(out, code, 4, "[ERROR]: 'task' is not a valid attribute")

	l.Env = append(l.Env, path(harness.Reference(t)), "VOLANT_CORE_BEHAVIOR=auto")
	out, code = l.Run(time.Minute, shims+"/ansible-playbook", "--syntax-check", "-vv", "bad.yml")
	l.Want(out, code, 4, "volant version = ", "[ERROR]: 'task' is not a valid attribute")
}
