package upgrade

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/wire"
)

// inSandbox reports whether the test runs in testdata/sandbox.sh. If it does not, inSandbox runs
// it again there, and takes over the result. Archived data has the paths, the user, the ports and
// the machine ID of that sandbox.
func inSandbox(t *testing.T) bool {
	t.Helper()
	if os.Getenv("VOLANT_TEST_CHILD") == "sandbox" {
		return true
	}

	harness.Reference(t)
	testneed.Programs(t, "unshare", "ip", "git")
	probe := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--net", "--pid", "--fork", "--mount-proc", "true")
	if out, err := probe.CombinedOutput(); err != nil {
		t.Skipf("needs user namespaces, which some systems allow only to root: %v: %s", err, out)
	}
	t.Parallel()

	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	out, err := exec.CommandContext(t.Context(), "testdata/sandbox.sh", bin, "VOLANT_TEST_CHILD=sandbox",
		self, "-test.v", "-test.run=^"+t.Name()+"$").CombinedOutput()
	switch {
	case err != nil:
		t.Fatalf("the test failed in its sandbox: %v\n%s", err, out)
	case !strings.Contains(string(out), "--- PASS: "+t.Name()+" "):
		t.Skipf("the test was skipped in its sandbox:\n%s", out)
	}
	t.Logf("%s", out)

	return false
}

// archive is the unpacked data of one release. Commands run in its directory, Home.
type archive struct {
	*harness.Lab
	version string
}

// eachArchive runs a subtest for each release since the oldest one. It unpacks the archive
// NAME.tar.gz into /srv/NAME, where the release has written it, and starts its hosts.
func eachArchive(t *testing.T, name, oldest string, test func(a *archive)) {
	t.Helper()
	files, err := filepath.Glob("testdata/*/" + name + ".tar.gz")
	if err != nil || len(files) == 0 {
		t.Fatalf("expected archives named %s, got none (%v)", name, err)
	}

	for _, file := range files {
		version := filepath.Base(filepath.Dir(file))
		if wire.OlderRelease(version, oldest) {
			continue
		}

		t.Run(version, func(t *testing.T) {
			dir := "/srv/" + name
			l := &harness.Lab{T: t, Bin: "/srv/bin", Home: dir, Dir: dir + "/lab", Env: os.Environ()}
			a := &archive{Lab: l, version: version}
			a.unpack(file)
			test(a)
		})
	}
}

func (a *archive) unpack(file string) {
	a.T.Helper()
	a.must(os.Mkdir(a.Home, 0o755))
	a.T.Cleanup(func() { a.must(os.RemoveAll(a.Home)) })

	// tar keeps modes and times. The index knows records by their times.
	harness.Must(a.T, nil, "tar", "-C", a.Home, "-xpzf", file)
	if !harness.Exists(a.Dir) {
		return
	}

	// The age of undo data is that of its files, and no setting keeps it for ever.
	harness.Must(a.T, nil, "find", a.Dir, "-path", "*/undo/*", "-exec", "touch", "{}", "+")
	a.T.Cleanup(func() { a.run("volant-lab", 0, "down --dir "+a.Dir) })
	a.run("volant-lab", 0, "process up --dir "+a.Dir)
}

// since reports whether the archive is of that version or a later one.
func (a *archive) since(version string) bool { return !wire.OlderRelease(a.version, version) }

func (a *archive) must(err error) {
	a.T.Helper()
	if err != nil {
		a.T.Fatal(err)
	}
}

func (a *archive) path(name string) string { return filepath.Join(a.Home, name) }

func (a *archive) read(name string) string {
	a.T.Helper()
	return readReleased(a.T, a.Home, name)
}

func (a *archive) readJSON(name string, value any) {
	a.T.Helper()
	a.must(json.Unmarshal([]byte(a.read(name)), value))
}

func (a *archive) expectFile(name, want string) {
	a.T.Helper()
	if got := a.read(name); got != want {
		a.T.Errorf("expected %s to contain %q, got %q", name, want, got)
	}
}

// run runs a program with the words of args, and expects an exit code and texts in its output.
func (a *archive) run(program string, code int, args string, texts ...string) string {
	a.T.Helper()
	out, got := a.Run(time.Minute, program, strings.Fields(args)...)
	a.Want(out, got, code, texts...)
	return out
}

// volant is run for a command of volant that must succeed.
func (a *archive) volant(args string, texts ...string) string {
	a.T.Helper()
	return a.run("volant", 0, args, texts...)
}
