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
	for setting, native := range map[string]bool{"VOLANT_FAST_PATHS=on": true, "VOLANT_FAST_PATHS=off": false, "VOLANT_NATIVE_MODULES=off": false} {
		out, code := l.runEnv(append(l.env, setting), time.Minute, "volant", "playbook", "-i", l.inventory(), site, "--profile")
		l.want(out, code, 0)
		if strings.Contains(out, "volant.tree") != native {
			t.Errorf("%s: expected a directory copied in one sub-task to be %v:\n%s", setting, native, out)
		}
	}
}
