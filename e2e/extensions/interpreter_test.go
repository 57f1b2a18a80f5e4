package extensions

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

func interpreterPlay(l *harness.Lab, name string) (string, int) {
	play, err := filepath.Abs("testdata/interpreter/" + name)
	if err != nil {
		l.T.Fatal(err)
	}
	return l.Run(5*time.Minute, "volant", "playbook", "-i", l.Inventory(), "--profile", "-e", "dir="+l.T.TempDir(), play)
}

func TestModulesStartThroughShellAndInterpreter(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	out, code := interpreterPlay(l, "site.yml")
	l.Want(out, code, 0, "new process: the interpreter is a wrapper", "new process: PYTHONHOME is set")
}

func TestWrapperDropsPrivileges(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	testneed.Programs(t, "setpriv")
	l := harness.NewLab(t, "process", "1")
	out, code := interpreterPlay(l, "root.yml")
	l.Want(out, code, 0)
}

// TestVerboseInterpreter checks that -vvv names the interpreter of the host that a task is delegated to.
func TestVerboseInterpreter(t *testing.T) {
	l := harness.ProjectWith(t, map[string]string{
		"two.ini":  "a ansible_python_interpreter=/nonexistent\nb ansible_python_interpreter=python3\n",
		"site.yml": "- {hosts: a, gather_facts: false, tasks: [{ping: , delegate_to: b}]}\n",
	})
	out, code := l.Run(time.Minute, "volant", "playbook", "-i", "two.ini", "-c", "local", "-vvv", "site.yml")
	l.Want(out, code, 0, "<b> EXEC ansible.builtin.ping (", "), requested interpreter 'python3'")
}
