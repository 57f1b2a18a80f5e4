package union

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFindCoreBehindWrapper(t *testing.T) {
	venv := t.TempDir()
	pkg, python := filepath.Join(venv, "lib/python3.13/site-packages/ansible"), filepath.Join(venv, "bin/python3")
	files(t, venv, map[string]string{
		"lib/python3.13/site-packages/ansible/release.py":            "__version__ = '2.19.1'\n",
		"lib/python3.13/site-packages/ansible/module_utils/basic.py": "",
		"bin/ansible": "#!" + python + "\n",
	})
	for name, script := range map[string]string{
		"wrapper":       "#!/bin/sh\n# not /usr/bin/ansible\nexec " + venv + "/bin/ansible \"$@\"\n",
		"pip long path": "#!/bin/sh\n'''exec' \"" + python + "\" \"$0\" \"$@\"\n' '''\n",
		"shim":          "#!/bin/sh\necho '  ansible python module location = " + pkg + "'\necho '  python version = 3.13.5 (main) [GCC] (" + python + ")'\n",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "ansible"), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
		if c, err := FindCore(Places{PATH: []string{dir}}); err != nil || c.Path != pkg || c.Python != python {
			t.Errorf("%s: got %+v, %v; want %s with %s", name, c, err, pkg, python)
		}
	}
}

// TestAskedProcessDoesNotAsk covers a wrapper on PATH that starts Volant again.
func TestAskedProcessDoesNotAsk(t *testing.T) {
	dir := t.TempDir()
	wrapper, seen := filepath.Join(dir, "ansible-playbook"), filepath.Join(dir, "seen")
	if err := os.WriteFile(wrapper, []byte("#!/bin/sh\nprintf %s \"$VOLANT_ANSIBLE_CORE\" >>"+seen+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	askWrapper(wrapper, wrapper)
	given, err := os.ReadFile(seen)
	if err != nil {
		t.Fatal(err)
	}

	t.Setenv("VOLANT_ANSIBLE_CORE", string(given))
	askWrapper(wrapper, wrapper)
	if now, _ := os.ReadFile(seen); len(given) == 0 || string(now) != string(given) {
		t.Errorf("expected the wrapper to run once, but it wrote %q", now)
	}
}
