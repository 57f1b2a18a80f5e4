package extensions

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestExecutionEnvironment builds the content of an AWX execution environment and uses it as AWX
// does: it sends the project to `ansible-runner worker`, which returns the events. They must match
// those of ansible-core.
func TestExecutionEnvironment(t *testing.T) {
	core := harness.Reference(t)
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	venv := filepath.Join(dir, "venv")
	python := filepath.Join(core, "bin", "python3")
	harness.Must(t, nil, python, "-m", "venv", "--without-pip", venv)
	const packages = "import sysconfig; print(sysconfig.get_path('purelib'))"
	from, to := harness.Must(t, nil, python, "-c", packages), harness.Must(t, nil, filepath.Join(venv, "bin", "python3"), "-c", packages)
	harness.Must(t, nil, "cp", "-a", strings.TrimSpace(from)+"/.", strings.TrimSpace(to))
	python = filepath.Join(venv, "bin", "python3")
	// pip downloads nothing if the reference environment has the package.
	harness.Must(t, nil, python, "-m", "pip", "install", "-q", "--disable-pip-version-check", "--root-user-action=ignore", "ansible-runner==2.4.1")
	arch := strings.TrimSpace(harness.Must(t, nil, "go", "env", "GOARCH"))
	wheel := strings.TrimSpace(harness.Must(t, nil, python, filepath.Join(harness.Root(t), "scripts/dist/volant_wheel.py"), filepath.Join(bin, "volant"), arch, "0.1.0", dir))
	harness.Must(t, nil, python, "-m", "pip", "install", "-q", "--no-index", "--disable-pip-version-check", "--root-user-action=ignore", filepath.Join(dir, wheel))
	harness.Must(t, nil, filepath.Join(venv, "bin", "volant"), "shims", filepath.Join(dir, "names"))

	project := filepath.Join(dir, "job")
	for _, name := range []string{"project/site.yml", "project/more.yml", "inventory/hosts"} {
		text, err := os.ReadFile(filepath.Join("testdata/runner", filepath.Base(name)))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(filepath.Dir(filepath.Join(project, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(project, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "VOLANT_") || strings.HasPrefix(v, "ANSIBLE_") || strings.HasPrefix(v, "XDG_")
	})
	// The recorded events have colors, which ansible-core shows only on a terminal of a known type.
	env = append(env, "TERM=xterm", "HOME="+dir, "PATH="+filepath.Join(dir, "names")+":"+filepath.Join(venv, "bin")+":"+os.Getenv("PATH"))
	cmd := exec.CommandContext(t.Context(), "bash", "-ec", `set -o pipefail; runner="python3 -m ansible_runner"
$runner transmit job -p site.yml | $runner worker --private-data-dir there | $runner process job`)
	cmd.Dir, cmd.Env, cmd.WaitDelay = dir, env, 5*time.Second
	out, _ := cmd.CombinedOutput() // a host fails
	if status, err := os.ReadFile(filepath.Join(project, "artifacts/status")); err != nil || string(status) != "failed" {
		t.Fatalf("status %q, %v:\n%s", status, err, out)
	}
	if records, _ := filepath.Glob(filepath.Join(dir, ".local/state/volant/records/*")); len(records) == 0 {
		t.Fatal("it was not this program that ran the playbook")
	}
	files, err := filepath.Glob(filepath.Join(project, "artifacts/job_events/*.json"))
	if err != nil {
		t.Fatal(err)
	}
	lines := make([]string, len(files))
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		var e struct{ Counter int }
		if err := json.Unmarshal(text, &e); err != nil || e.Counter < 1 || e.Counter > len(files) {
			t.Fatal(err, string(text))
		}
		lines[e.Counter-1] = strings.TrimSpace(string(text)) + "\n"
	}
	theirs, err := os.ReadFile("testdata/runner/events.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	want := runnerEvents(t, string(theirs))
	got := runnerEvents(t, strings.ReplaceAll(strings.Join(lines, ""), filepath.Join(dir, "there/project")+"/", ""))
	for i := range max(len(want), len(got)) {
		if i >= len(want) || i >= len(got) || want[i] != got[i] {
			t.Fatalf("event %d of %d and %d, with ansible-core and here:\n%s\n%s", i, len(want), len(got),
				strings.Join(want[min(i, len(want)):min(i+1, len(want))], ""), strings.Join(got[min(i, len(got)):min(i+1, len(got))], ""))
		}
	}
}
