// Package compare tests volant compare with real installations of ansible-core.
package compare

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/inspect/compare"
	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

const localHosts = "[web]\nw1\nw2\n[all:vars]\nansible_connection=local\nansible_python_interpreter=/usr/bin/python3\n"

// runCompare compares site.yml with the ansible-playbook of a virtual environment.
func runCompare(l *harness.Lab, core string, args ...string) (string, int) {
	l.T.Helper()
	args = append([]string{"compare", "--ansible", filepath.Join(core, "bin", "ansible-playbook"), "site.yml"}, args...)
	return l.Run(2*time.Minute, "volant", args...)
}

// report is runCompare with the JSON format.
func report(l *harness.Lab, core string, wantCode int, args ...string) (r compare.Report, out string) {
	l.T.Helper()
	out, code := runCompare(l, core, append(args, "--format", "json")...)
	l.Want(out, code, wantCode)
	if err := json.NewDecoder(strings.NewReader(out[strings.Index(out, "\n{\n")+1:])).Decode(&r); err != nil {
		l.T.Fatalf("expected a JSON report: %v\n%s", err, out)
	}
	return r, out
}

// afterStop counts the results that are not compared only because an engine may stop earlier.
func afterStop(r compare.Report) int {
	count := 0
	for _, gap := range r.NotCompared {
		if strings.HasPrefix(gap.Reason, "The check runs match") {
			count++
		}
	}
	return count
}

// library matches the package of ansible-core in a virtual environment.
const library = "lib/python3*/site-packages/ansible/"

// copyCore returns a virtual environment whose files are links to those of the reference.
func copyCore(t *testing.T) string {
	t.Helper()
	core := filepath.Join(t.TempDir(), "core")
	harness.Must(t, nil, "cp", "-as", harness.Reference(t)+"/.", core)
	replaceIn(t, core, "bin/ansible-playbook", "#!", "#!"+core+"/bin/python\n#", 1)
	return core
}

// replaceIn replaces n occurrences of a text in one file of such a copy.
func replaceIn(t *testing.T, core, pattern, old, replacement string, n int) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(core, pattern))
	if len(paths) != 1 {
		t.Fatalf("expected one file %s, got %v", pattern, paths)
	}
	text, err := os.ReadFile(paths[0])
	if err != nil || !strings.Contains(string(text), old) {
		t.Fatalf("expected %q in %s: %v", old, paths[0], err)
	}
	if err := os.Remove(paths[0]); err != nil { // or the link would be followed
		t.Fatal(err)
	}
	if err := os.WriteFile(paths[0], []byte(strings.Replace(string(text), old, replacement, n)), 0o700); err != nil {
		t.Fatal(err)
	}
}
