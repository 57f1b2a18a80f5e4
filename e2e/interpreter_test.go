package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/internal/testneed"
)

func (l *lab) interpreterPlay(name string) (string, int) {
	play, err := filepath.Abs("testdata/interpreter/" + name)
	if err != nil {
		l.t.Fatal(err)
	}
	return l.run(5*time.Minute, "volant", "playbook", "-i", l.inventory(), "--profile", "-e", "dir="+l.t.TempDir(), play)
}

func TestModulesStartThroughShellAndInterpreter(t *testing.T) {
	l := newLab(t, "process", "1")
	out, code := l.interpreterPlay("site.yml")
	l.want(out, code, 0, "new process: the interpreter is a wrapper", "new process: PYTHONHOME is set")
}

func TestWrapperDropsPrivileges(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	testneed.Programs(t, "setpriv")
	l := newLab(t, "process", "1")
	out, code := l.interpreterPlay("root.yml")
	l.want(out, code, 0)
}
