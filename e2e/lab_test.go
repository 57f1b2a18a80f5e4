package e2e

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/internal/testwait"
)

// binaries builds the commands once and returns their directory.
var binaries = sync.OnceValues(func() (string, error) {
	if dir := os.Getenv("VOLANT_BIN"); dir != "" {
		if _, err := os.Stat(filepath.Join(dir, "volant")); err == nil {
			return filepath.Abs(dir)
		}
	}
	dir, err := os.MkdirTemp("", "volant-e2e-bin-")
	if err != nil {
		return "", err
	}
	for _, name := range []string{"volant", "volant-agent", "volant-lab"} {
		cmd := exec.Command("go", "build", "-o", filepath.Join(dir, name), "volant/cmd/"+name)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", errors.New(string(out))
		}
	}
	return dir, nil
})

func TestMain(m *testing.M) {
	code := m.Run()
	if dir, err := binaries(); err == nil && strings.Contains(filepath.Base(dir), "volant-e2e-bin-") {
		os.RemoveAll(dir)
	}
	os.Exit(code)
}

// lab is a set of hosts and a controller's own state.
type lab struct {
	t    *testing.T
	kind string
	bin  string
	dir  string // of the lab: inventory.ini, keys
	home string // of the controller: state, cache
	env  []string
	wrap []string // the command through which run starts programs, if any
}

// reference is the virtual environment of ansible-core; tests that run Python
// modules are skipped without it.
func reference(t *testing.T) string {
	t.Helper()
	dir := os.Getenv("VOLANT_ANSIBLE_CORE")
	if dir == "" {
		t.Skip("VOLANT_ANSIBLE_CORE names no ansible-core (make reference)")
	}
	if !exists(filepath.Join(dir, "bin", "ansible-playbook")) {
		t.Fatalf("expected ansible-core in VOLANT_ANSIBLE_CORE=%s", dir)
	}
	return dir
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// releaseTier skips a test that is too slow for the other tiers.
func releaseTier(t *testing.T) {
	t.Helper()
	if os.Getenv("VOLANT_TEST_RELEASE") != "1" {
		t.Skip("runs in make test-release")
	}
}

// systemTier skips a test that needs systemd hosts where there are none.
func systemTier(t *testing.T) {
	t.Helper()
	if os.Getenv("VOLANT_SYSTEMD_LAB") != "1" {
		t.Skip("runs in make test-system")
	}
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
}

// parallelHost starts one systemd host for a test that runs in parallel with others.
func parallelHost(t *testing.T) *lab {
	t.Helper()
	systemTier(t)
	t.Parallel()
	return newLab(t, "systemd", "1")
}

// remoteTmp keeps ansible-core out of the real home directory on hosts that are this machine.
// It looks up the default, ~/.ansible/tmp, in the user database.
const remoteTmp = "ANSIBLE_REMOTE_TMP=$HOME/.ansible/tmp"

// newLab starts n hosts of the kind and takes them down with the test.
func newLab(t *testing.T, kind string, n string) *lab {
	t.Helper()
	return wrappedLab(t, kind, n, nil)
}

// becomeLab is a process lab for tasks with become. Root's workers always use
// /var/lib/volant-agent, so root gets an empty /var/lib.
func becomeLab(t *testing.T, n string) *lab {
	t.Helper()
	if os.Getuid() != 0 {
		return newLab(t, "process", n)
	}
	wrap := []string{"unshare", "--mount", "sh", "-c", `mount -t tmpfs none /var/lib && exec "$@"`, "sh"}
	if out, err := exec.CommandContext(t.Context(), wrap[0], append(wrap[1:], "true")...).CombinedOutput(); err != nil {
		t.Skipf("a private /var/lib needs root with CAP_SYS_ADMIN: %v: %s", err, out)
	}
	return wrappedLab(t, "process", n, wrap)
}

func wrappedLab(t *testing.T, kind, n string, wrap []string) *lab {
	t.Helper()
	if testing.Short() {
		t.Skip("end-to-end tests are long")
	}
	if kind == "systemd" {
		systemTier(t)
	}
	core := reference(t)
	bin, err := binaries()
	if err != nil {
		t.Fatal(err)
	}
	l := &lab{t: t, kind: kind, bin: bin, dir: filepath.Join(t.TempDir(), "lab"), home: t.TempDir(), wrap: wrap}
	l.env = append(os.Environ(), "ANSIBLE_NOCOLOR=1", "VOLANT_ANSIBLE_CORE="+core, "HOME="+l.home,
		"VOLANT_STATE_DIR="+filepath.Join(l.home, "state"), "XDG_CACHE_HOME="+filepath.Join(l.home, "cache"), "XDG_STATE_HOME="+filepath.Join(l.home, "xdg"),
		"ANSIBLE_CONFIG="+filepath.Join(l.home, "ansible.cfg"))
	if kind == "process" {
		l.env = append(l.env, remoteTmp)
	}
	l.file("ansible.cfg", "[defaults]\n")
	t.Cleanup(func() {
		if out, code := l.run(time.Minute, "volant-lab", "down", "--dir", l.dir); code != 0 {
			t.Errorf("taking the lab down: %s", out)
		}
	})
	if out, code := l.runEnv(os.Environ(), 10*time.Minute, "volant-lab", kind, "up", "--hosts", n, "--dir", l.dir); code != 0 {
		t.Fatalf("starting the lab: %s", out)
	}
	return l
}

// patience is how many times longer than on a machine that does nothing else a
// command may take.
const patience = 3

// run runs one of our commands and returns everything it printed and its exit code.
func (l *lab) run(limit time.Duration, name string, args ...string) (string, int) {
	l.t.Helper()
	return l.runEnv(l.env, limit, name, args...)
}

func (l *lab) runEnv(env []string, limit time.Duration, name string, args ...string) (string, int) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience*limit)
	defer cancel()
	if !strings.Contains(name, "/") {
		name = filepath.Join(l.bin, name)
	}
	argv := slices.Concat(l.wrap, []string{name}, args)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = env
	cmd.Dir = l.home
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.WaitDelay = 5 * time.Second
	err := cmd.Run()
	var failed *exec.ExitError
	if err != nil && !errors.As(err, &failed) {
		l.t.Fatalf("%s %v: %v\n%s", name, args, err, out.String())
	}
	if ctx.Err() != nil {
		l.t.Fatalf("%s %v took longer than %v:\n%s", name, args, patience*limit, out.String())
	}
	return out.String(), cmd.ProcessState.ExitCode()
}

// interrupted runs volant and, once ready says so, interrupts it as Ctrl-C does.
func (l *lab) interrupted(ready func() bool, args ...string) (string, int) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(l.bin, "volant"), args...)
	cmd.Env, cmd.Dir = l.env, l.home
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		l.t.Fatal(err)
	}
	if !testwait.Poll(patience*time.Minute, ready) {
		cancel()
	}
	_ = cmd.Process.Signal(os.Interrupt)
	_ = cmd.Wait()
	if ctx.Err() != nil {
		l.t.Fatalf("still running minutes after it began:\n%s", out.String())
	}
	return out.String(), cmd.ProcessState.ExitCode()
}

// playbook writes text to a file and runs it on the lab.
func (l *lab) playbook(text string, args ...string) (string, int) {
	l.t.Helper()
	return l.run(3*time.Minute, "volant", append([]string{"playbook", "-i", l.inventory(), l.file("site.yml", text)}, args...)...)
}

func (l *lab) inventory() string { return filepath.Join(l.dir, "inventory.ini") }

func (l *lab) file(name, text string) string {
	l.t.Helper()
	path := filepath.Join(l.home, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		l.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		l.t.Fatal(err)
	}
	return path
}

// exec runs a command on a host, outside of SSH and of our agent.
func (l *lab) exec(host, cmd string) (string, int) {
	l.t.Helper()
	return l.run(time.Minute, "volant-lab", "exec", "--dir", l.dir, host, cmd)
}

// eventually waits until a command on a host prints want.
func (l *lab) eventually(host, cmd, want string, limit time.Duration) {
	l.t.Helper()
	var out string
	if !testwait.Poll(patience*limit, func() bool {
		out, _ = l.exec(host, cmd)
		return strings.TrimSpace(out) == want
	}) {
		l.t.Fatalf("expected %s on %s to print %q, got %q", cmd, host, want, out)
	}
}

var recapLine = regexp.MustCompile(`(?m)^(\S+)\s+: (ok=.*)$`)

// recap maps hosts to their counts.
func recap(out string) map[string]string {
	m := map[string]string{}
	for _, r := range recapLine.FindAllStringSubmatch(out, -1) {
		m[r[1]] = strings.Join(strings.Fields(r[2]), " ")
	}
	return m
}

func (l *lab) want(out string, code, wantCode int, texts ...string) {
	l.t.Helper()
	if code != wantCode {
		l.t.Fatalf("exit %d, want %d:\n%s", code, wantCode, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			l.t.Fatalf("missing %q in:\n%s", text, out)
		}
	}
}
