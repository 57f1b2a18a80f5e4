package e2e

import (
	"strings"
	"testing"
	"time"
)

func TestCopyShortcutsFollowTheSettings(t *testing.T) {
	t.Parallel()
	l := newLab(t, "process", "1")
	for _, name := range []string{"a", "b", "c"} {
		l.file("tree/"+name, name)
	}
	site := l.file("site.yml", "- hosts: h1\n  gather_facts: false\n  tasks:\n  - copy: {src: tree/, dest: '{{ playbook_dir }}/copy'}\n")
	for setting, want := range map[string]string{"VOLANT_FAST_PATHS=on": " 2 sub-tasks", "VOLANT_FAST_PATHS=off": " 6 sub-tasks", "VOLANT_NATIVE_MODULES=off": " 6 sub-tasks"} {
		out, code := l.runEnv(append(l.env, setting), time.Minute, "volant", "playbook", "-i", l.inventory(), site, "--profile")
		l.want(out, code, 0)
		if !strings.Contains(out, want) {
			t.Errorf("%s: expected%s:\n%s", setting, want, out)
		}
	}
}
