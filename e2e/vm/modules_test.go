package vm

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// moduleTests selects the tests of hostagent/modules whose modules write files or report labels.
const moduleTests = "^Test(SELinux.*|PrecedentsDoWhatTheModulesDo|" +
	"(File|Copy|Lineinfile|Blockinfile|Replace|Cron|GetURL|Unarchive|Stat|KnownHosts|PosixAuthorizedKey|PosixSysctl|PosixMount)IsThePythonModule)$"

// TestModules runs the differential tests about SELinux inside the virtual machine. With -vm.all,
// it adds those of the file modules, which compare labels too, and the newest ansible-core.
func TestModules(t *testing.T) {
	l := startLab(t, 0)
	const dir = "/usr/share/volant-tests" // unlike /tmp, it has default labels
	send := func(to, from string, names ...string) {
		t.Helper()
		script := `lab=$1 dir=$2 host=$3 to=$4 from=$5; shift 5
			tar -C "$from" --exclude __pycache__ -cf - "$@" | "$lab" exec --dir "$dir" "$host" "mkdir -p $to && tar -C $to -xf -"`
		args := []string{"-o", "pipefail", "-c", script, "bash", filepath.Join(l.Bin, "volant-lab"), l.Dir, harness.VM, to, from}
		out, code := l.Run(10*time.Minute, "/bin/bash", append(args, names...)...)
		l.Want(out, code, 0)
	}
	build := t.TempDir()
	harness.Must(t, nil, "go", "test", "-C", harness.Root(t), "-c", "-o", filepath.Join(build, "modules.test"), "./hostagent/modules")
	send(dir, build, "modules.test")
	send(dir, os.Getenv("VOLANT_TEST_COLLECTIONS"), "ansible_collections/ansible/posix/plugins")

	type comparison struct{ name, venv, tests string }
	comparisons := []comparison{{"reference", harness.Reference(t), "^TestSELinux"}}
	if *allModules {
		comparisons = []comparison{
			{"reference", harness.Reference(t), moduleTests},
			{"newest", filepath.Join(harness.Root(t), ".cache/newest"), "^TestSELinux(File|Writes|Stat|FileSystems)$"},
		}
	}
	for _, core := range comparisons {
		packages, err := filepath.Glob(filepath.Join(core.venv, "lib/python3*/site-packages"))
		if err != nil || len(packages) != 1 {
			t.Fatalf("expected the %s ansible-core in %q", core.name, core.venv)
		}
		send(dir+"/"+core.name, packages[0], "ansible/release.py", "ansible/module_utils", "ansible/modules")
		out, code := l.Run(time.Hour, "volant-lab", "exec", "--dir", l.Dir, harness.VM, "cd "+dir+
			" && TMPDIR=$PWD VOLANT_TEST_COLLECTIONS=$PWD VOLANT_ANSIBLE_CORE=$PWD/"+core.name+" ./modules.test -test.v -test.run '"+core.tests+"'")
		if code != 0 || strings.Contains(out, "--- SKIP") || !strings.Contains(out, "--- PASS: TestSELinuxFile ") {
			t.Errorf("expected every test to pass with the %s ansible-core; exit %d:\n%s", core.name, code, out)
		}
	}
}
