package diff

import (
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

func TestCopyShortcutsFollowTheSettings(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	for _, name := range []string{"a", "b", "c"} {
		l.File("tree/"+name, name)
	}
	site := l.File("site.yml", "- hosts: h1\n  gather_facts: false\n  tasks:\n  - copy: {src: tree/, dest: '{{ playbook_dir }}/copy'}\n")
	for setting, want := range map[string]string{"VOLANT_FAST_PATHS=on": " 2 sub-tasks", "VOLANT_FAST_PATHS=off": " 6 sub-tasks", "VOLANT_NATIVE_MODULES=off": " 6 sub-tasks"} {
		out, code := l.RunEnv(append(l.Env, setting), time.Minute, "volant", "playbook", "-i", l.Inventory(), site, "--profile")
		l.Want(out, code, 0)
		if !strings.Contains(out, want) {
			t.Errorf("%s: expected%s:\n%s", setting, want, out)
		}
	}
}
