package ssh

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

// bothPlaybookPrograms returns the command lines of ansible-playbook and of Volant for a lab.
func bothPlaybookPrograms(t *testing.T, l *harness.Lab) (core, volant string) {
	t.Helper()
	inventory := " -i " + l.Inventory()
	return harness.Reference(t) + "/bin/ansible-playbook" + inventory, filepath.Join(l.Bin, "volant") + " playbook" + inventory
}

// onController runs a shell command in the controller's home directory, and returns its output.
func onController(l *harness.Lab, command string) string {
	l.T.Helper()
	out, code := l.Run(5*time.Minute, "/bin/sh", "-ec", command)
	l.Want(harness.Tail(out), code, 0)
	return out
}

// describeFiles prints the type, mode, owner, links, age and content of the files in a directory.
func describeFiles(dir string) string {
	return `find ` + dir + ` -printf '%p %y %m %U:%G %l' \( -type f -printf ' links=%n' ! -newermt 2002-01-01 -printf ' old' -o -true \) -printf '\n' | sort; ` +
		`find ` + dir + ` -type f -exec cksum {} + | sort -k 3`
}

// TestTransfersAsWithOpenSSH compares what fetch, slurp, copy and script return and leave behind
// with what they do under ansible-core, which uses sftp and ssh.
func TestTransfersAsWithOpenSSH(t *testing.T) {
	l := harness.ParallelHost(t)
	if err := os.CopyFS(l.Home, os.DirFS("testdata/transfer")); err != nil {
		t.Fatal(err)
	}
	// That scripts have no terminal is a documented difference.
	l.File("ansible.cfg", "[ssh_connection]\nusetty = false\npipelining = true\n")
	l.Env = append(l.Env, "LC_ALL=C.UTF-8", "PLACE=place")

	observe := func(program string) []string {
		l.MustExec("h1", onController(l, "cat host.sh"))
		onController(l, "umask 002; sh controller.sh; "+program+" site.yml")
		onHost, code := l.Exec("h1", describeFiles("/srv/to"))
		l.Want(onHost, code, 0, "/srv/to/ops/preserved f 444")
		seen := onController(l, "cat report; rm report; "+describeFiles("got"))
		l.Want(seen, 0, 0, "got/login/new/0600 f 600", "user ops,")
		return strings.Split(seen+onHost, "\n")
	}
	core, volant := bothPlaybookPrograms(t, l)
	if diff := cmp.Diff(observe(core), observe(volant)); diff != "" {
		t.Errorf("-ansible-core +Volant:\n%s", diff)
	}
}
