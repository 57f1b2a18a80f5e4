package agent

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestKeepBecome: with keep_become, a later run uses the same session of the real sudo, but only
// while its password is right and the rules allow it.
func TestKeepBecome(t *testing.T) {
	l := harness.ParallelHost(t)
	// session returns output that is new with each call of sudo.
	session := func(keep string, wantCode int, args ...string) string {
		t.Helper()
		args = append([]string{"adhoc", "all", "-i", filepath.Join(l.Dir, "inventory-ops.ini"), "-b", "-a", "printenv SUDO_COMMAND"}, args...)
		out, code := l.RunEnv(append(l.Env, "VOLANT_KEEP_BECOME="+keep), time.Minute, "volant", args...)
		l.Want(out, code, wantCode)
		_, mark, _ := strings.Cut(out, "BECOME-SUCCESS-")
		mark, _, _ = strings.Cut(mark, " ")
		return mark
	}
	if first := session("no", 0); first == session("no", 0) {
		t.Errorf("the session %q outlived its run", first)
	}
	if first := session("5m", 0); first != session("5m", 0) {
		t.Errorf("the session %q was not kept", first)
	}
	session("2h", 1)
	session("5m", 2, "-e", "ansible_become_password=wrong")
	for _, step := range []struct {
		command  string
		wantCode int
	}{
		{"chmod 750 /etc/sudoers.d; touch /opt/rules; echo '@include /opt/rules' > /etc/sudoers.d/zz", 0},
		{"echo 'ops ALL=(ALL) !ALL' > /opt/rules", 2},
		{": > /opt/rules", 0},
		{"echo 'ops ALL=(ALL) !ALL' > /etc/sudoers.d/zz", 2},
		{": > /etc/sudoers.d/zz", 0},
		{"echo ops:another | chpasswd", 2},
	} {
		t.Log(step.command)
		out, code := l.Exec("h1", step.command)
		l.Want(out, code, 0)
		session("5m", step.wantCode)
	}
}
