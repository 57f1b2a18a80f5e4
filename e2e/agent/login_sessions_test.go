package agent

import (
	"os"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestSessionsAreCurrent: tasks see what a new login and a new become command would. The
// playbooks assert what ansible-core 2.19 gives.
func TestSessionsAreCurrent(t *testing.T) {
	l := harness.ParallelHost(t)
	if err := os.CopyFS(l.Home, os.DirFS("testdata/sessions")); err != nil {
		t.Fatal(err)
	}
	run := func(args ...string) {
		t.Helper()
		out, code := l.Run(3*time.Minute, "volant", append([]string{"playbook", "-i", l.Inventory()}, args...)...)
		l.Want(out, code, 0, "failed=0", "unreachable=0")
	}
	run("become.yml")
	run("login.yml", "-e", `{"first": "none 0022 "}`)
	// The first of these runs logs in again, since ~/.bashrc has changed. The second does not.
	for _, tool := range []string{"c", "d"} {
		out, code := l.Exec("h1", "echo 'export TOOL="+tool+" PATH=/opt/"+tool+":$PATH; umask 077' >/home/deploy/.tools")
		l.Want(out, code, 0)
		run("login.yml", "-e", `{"first": "`+tool+` 0077 /opt/`+tool+`:"}`)
	}
}
