package run

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/project/config"
	"volant/controller/project/inventory"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/testkit/shimtest"
)

// installFakeCore writes the files that identify an ansible-core whose commands start python.
func installFakeCore(t *testing.T, python string) {
	t.Helper()
	for name, content := range map[string]string{
		"bin/ansible":          "#!" + python + "\n",
		"bin/ansible-playbook": "#!" + python + "\n",
		"lib/python3.13/site-packages/ansible/release.py":            "__version__ = '2.19.1'\n",
		"lib/python3.13/site-packages/ansible/module_utils/basic.py": "",
	} {
		shimtest.Write(t, filepath.Join(python, "../..", name), content)
	}
}

// fakeEnvironment creates an environment with ansible-core, and returns its commands' Python.
func fakeEnvironment(t *testing.T, dir string) string {
	t.Helper()
	python := filepath.Join(dir, "bin/python")
	shimtest.Write(t, python, "")
	if err := os.Symlink("python", python+"3"); err != nil {
		t.Fatal(err)
	}
	installFakeCore(t, python)
	return python
}

func projectWithVariables(t *testing.T, home string, env map[string]string) *Project {
	t.Helper()
	getenv := func(name string) (string, bool) { return env[name], env[name] != "" }
	cfg, err := config.Load(config.Source{Getenv: getenv, Dir: home, Home: home})
	if err != nil {
		t.Fatal(err)
	}
	return &Project{Surroundings: Surroundings{Dir: home, Home: home, Getenv: getenv}, Config: cfg}
}

func TestLocalhostUsesThePythonOfTheUsersCore(t *testing.T) {
	home := t.TempDir()
	private := filepath.Join(home, ".local/share/volant/ansible-core")
	privatePython := fakeEnvironment(t, private)
	users := t.TempDir()
	usersPython := fakeEnvironment(t, users)
	locked := t.TempDir()
	fakeEnvironment(t, locked)
	first := filepath.Join(t.TempDir(), "python3")
	shimtest.Write(t, first, "")

	for name, test := range map[string]struct{ path, setting, lock, want string }{
		"ansible on PATH":       {path: users + "/bin", want: usersPython},
		"setting":               {setting: users, want: usersPython},
		"lock":                  {path: users + "/bin", lock: locked, want: locked + "/bin/python3"},
		"private copy":          {want: first},
		"selected private copy": {path: users + "/bin", setting: private, want: first},
		"private copy on PATH":  {path: private + "/bin", want: privatePython},
	} {
		project := projectWithVariables(t, home, map[string]string{
			"PATH":                filepath.Dir(first) + ":" + test.path,
			"VOLANT_ANSIBLE_CORE": test.setting,
		})
		project.EnvironmentDir = test.lock

		options := project.InventoryOptions(t.Context())
		options.Sink = usererr.Discard
		hosts, err := inventory.Load(t.Context(), []string{"web,"}, options)
		if err != nil {
			t.Fatal(err)
		}
		if got := value.Str(hosts.Seen("localhost").Vars.Lookup("ansible_python_interpreter")); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestCoreBehindAShimPrecedesThePrivateCopy(t *testing.T) {
	python, err := exec.CommandContext(t.Context(), "python3", "-S", "-c", "import sys; print(sys.executable)").Output()
	if err != nil {
		t.Fatalf("expected python3 on PATH: %v", err)
	}
	home := t.TempDir()
	fakeEnvironment(t, filepath.Join(home, ".local/share/volant/ansible-core"))

	for name, starts := range map[string]int{"pyenv": 1, "asdf": 2, "mise": 2} {
		manager := shimtest.New(t, name, strings.TrimSpace(string(python)))
		installFakeCore(t, manager.Python("one"))
		project := projectWithVariables(t, home, map[string]string{"PATH": manager.Shim("")})

		t.Setenv("PYENV_VERSION", "")
		if got := playbookPython(project); got != manager.Python("one") {
			t.Errorf("%s: got %s, want the selected version", name, got)
		}
		if got := currentCore(project).Environ; !slices.Contains(got, "PYENV_VERSION=one") {
			t.Errorf("%s: got %q, want the shim's variables", name, got)
		}
		if got := manager.Starts(); got != starts {
			t.Errorf("%s: got %d starts, want %d", name, got, starts)
		}

		t.Setenv("PYENV_VERSION", "two")
		if got := playbookPython(project); got != manager.Shim("python3") {
			t.Errorf("%s: got %s for a version without ansible-core, want python3 on PATH", name, got)
		}
	}
}
