package harness

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/internal/lazyregexp"
	"volant/internal/testkit/testwait"
)

// Lab is a set of hosts and a controller's own state.
type Lab struct {
	T    *testing.T
	kind string
	Bin  string
	Dir  string // of the lab: inventory.ini, keys
	Home string // of the controller: state, cache
	Env  []string
	wrap []string // the command through which Run starts programs, if any
}

// ParallelHost starts one systemd host for a test that runs in parallel with others.
func ParallelHost(t *testing.T) *Lab {
	t.Helper()
	SystemTier(t)
	t.Parallel()
	return NewLab(t, "systemd", "1")
}

// RemoteTmp keeps ansible-core out of the real home directory on hosts that are this machine.
// It looks up the default, ~/.ansible/tmp, in the user database.
const RemoteTmp = "ANSIBLE_REMOTE_TMP=$HOME/.ansible/tmp"

// NewLab starts n hosts of the kind and takes them down with the test.
func NewLab(t *testing.T, kind string, n string) *Lab {
	t.Helper()
	return WrappedLab(t, kind, n, nil)
}

// ProfileLab starts systemd hosts with a profile of volant-lab: default, redhat, hardened, ubuntu,
// minimal or testing.
func ProfileLab(t *testing.T, profile string, hosts int) *Lab {
	t.Helper()
	SystemTier(t)

	l := newController(t, "systemd", nil)
	l.up(10*time.Minute, "--profile", profile, "--hosts", strconv.Itoa(hosts))

	return l
}

// BecomeLab is a process lab for tasks with become. Root's workers always use
// /var/lib/volant-agent, so root gets an empty /var/lib.
func BecomeLab(t *testing.T, n string) *Lab {
	t.Helper()
	if os.Getuid() != 0 {
		return NewLab(t, "process", n)
	}
	wrap := []string{"unshare", "--mount", "sh", "-c", `mount -t tmpfs none /var/lib && exec "$@"`, "sh"}
	if out, err := exec.CommandContext(t.Context(), wrap[0], append(wrap[1:], "true")...).CombinedOutput(); err != nil {
		t.Skipf("a private /var/lib needs root with CAP_SYS_ADMIN: %v: %s", err, out)
	}
	return WrappedLab(t, "process", n, wrap)
}

// WrappedLab is NewLab with every program started through the command wrap.
func WrappedLab(t *testing.T, kind, n string, wrap []string) *Lab {
	t.Helper()
	if testing.Short() {
		t.Skip("end-to-end tests are long")
	}
	if kind == "systemd" {
		SystemTier(t)
	}
	l := newController(t, kind, wrap)
	l.up(10*time.Minute, "--hosts", n)
	return l
}

// newController returns a lab whose hosts are not started.
func newController(t *testing.T, kind string, wrap []string) *Lab {
	t.Helper()
	core := Reference(t)
	bin, err := Binaries()
	if err != nil {
		t.Fatal(err)
	}
	l := &Lab{T: t, kind: kind, Bin: bin, Dir: filepath.Join(t.TempDir(), "lab"), Home: OpenTempDir(t), wrap: wrap}
	l.Env = append(os.Environ(), "ANSIBLE_NOCOLOR=1", "VOLANT_ANSIBLE_CORE="+core, "HOME="+l.Home,
		"VOLANT_STATE_DIR="+filepath.Join(l.Home, "state"), "XDG_CACHE_HOME="+filepath.Join(l.Home, "cache"), "XDG_STATE_HOME="+filepath.Join(l.Home, "xdg"),
		"ANSIBLE_CONFIG="+filepath.Join(l.Home, "ansible.cfg"))
	if kind == "process" {
		l.Env = append(l.Env, RemoteTmp)
	}
	l.File("ansible.cfg", "[defaults]\n")
	return l
}

// up starts the hosts and takes them down with the test.
func (l *Lab) up(limit time.Duration, args ...string) {
	t := l.T
	t.Helper()
	t.Cleanup(func() {
		if out, code := l.Run(time.Minute, "volant-lab", "down", "--dir", l.Dir); code != 0 {
			t.Errorf("taking the lab down: %s", out)
		}
	})
	if out, code := l.RunEnv(os.Environ(), limit, "volant-lab", append([]string{l.kind, "up", "--dir", l.Dir}, args...)...); code != 0 {
		t.Fatalf("starting the lab: %s", out)
	}
}

// Patience is how many times longer a command may take than on an idle machine.
const Patience = 3

// Run runs one of our commands and returns everything it printed and its exit code.
func (l *Lab) Run(limit time.Duration, name string, args ...string) (string, int) {
	l.T.Helper()
	return l.RunEnv(l.Env, limit, name, args...)
}

// RunEnv is Run with another environment.
func (l *Lab) RunEnv(env []string, limit time.Duration, name string, args ...string) (string, int) {
	l.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience*limit)
	defer cancel()
	if !strings.Contains(name, "/") {
		name = filepath.Join(l.Bin, name)
	}
	argv := slices.Concat(l.wrap, []string{name}, args)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = env
	cmd.Dir = l.Home
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.WaitDelay = 5 * time.Second
	err := cmd.Run()
	var failed *exec.ExitError
	if err != nil && !errors.As(err, &failed) {
		l.T.Fatalf("%s %v: %v\n%s", name, args, err, out.String())
	}
	if ctx.Err() != nil {
		l.T.Fatalf("%s %v took longer than %v:\n%s", name, args, Patience*limit, out.String())
	}
	return out.String(), cmd.ProcessState.ExitCode()
}

// Interrupted runs volant and, once ready returns true, interrupts it as Ctrl-C does.
func (l *Lab) Interrupted(ready func() bool, args ...string) (string, int) {
	l.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(l.Bin, "volant"), args...)
	cmd.Env, cmd.Dir = l.Env, l.Home
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		l.T.Fatal(err)
	}
	if !testwait.Poll(Patience*time.Minute, ready) {
		cancel()
	}
	_ = cmd.Process.Signal(os.Interrupt)
	_ = cmd.Wait()
	if ctx.Err() != nil {
		l.T.Fatalf("still running minutes after it began:\n%s", out.String())
	}
	return out.String(), cmd.ProcessState.ExitCode()
}

// Playbook writes text to a file and runs it on the lab.
func (l *Lab) Playbook(text string, args ...string) (string, int) {
	l.T.Helper()
	return l.Run(3*time.Minute, "volant", append([]string{"playbook", "-i", l.Inventory(), l.File("site.yml", text)}, args...)...)
}

// Inventory returns the path of the inventory of the lab.
func (l *Lab) Inventory() string { return filepath.Join(l.Dir, "inventory.ini") }

// SharesMachine reports whether the hosts are processes, which see the services of other tests.
func (l *Lab) SharesMachine() bool { return l.kind == "process" }

// File writes a file below Home and returns its path.
func (l *Lab) File(name, text string) string {
	l.T.Helper()
	path := filepath.Join(l.Home, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		l.T.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		l.T.Fatal(err)
	}
	return path
}

// Exec runs a command on a host, outside of SSH and of our agent.
func (l *Lab) Exec(host, cmd string) (string, int) {
	l.T.Helper()
	return l.Run(time.Minute, "volant-lab", "exec", "--dir", l.Dir, host, cmd)
}

// Prioritize gives the processes of a systemd host, and those that they start, more CPU time than
// other tests. It is for work that the agent gives up after a few seconds.
func (l *Lab) Prioritize(host string) {
	l.T.Helper()
	l.MustExec(host, `for thread in /proc/[0-9]*/task/*; do renice -n -10 -p ${thread##*/} || [ ! -e $thread ] || exit; done`)
}

// Eventually waits until a command on a host prints want.
func (l *Lab) Eventually(host, cmd, want string) {
	l.T.Helper()
	l.Within(host, cmd, want, time.Minute)
}

// Within is Eventually for a slow host, or with a limit of 0 for a single attempt.
func (l *Lab) Within(host, cmd, want string, limit time.Duration) {
	l.T.Helper()

	var out string
	printed := testwait.Poll(Patience*limit, func() bool {
		out, _ = l.Exec(host, cmd)
		return strings.TrimSpace(out) == want
	})
	if !printed {
		l.T.Fatalf("expected %s on %s to print %q, got %q", cmd, host, want, out)
	}
}

var recapLine = lazyregexp.New(`(?m)^(\S+)\s+: (ok=.*)$`)

// Recap maps hosts to their counts.
func Recap(out string) map[string]string {
	m := map[string]string{}
	for _, r := range recapLine.FindAllStringSubmatch(out, -1) {
		m[r[1]] = strings.Join(strings.Fields(r[2]), " ")
	}
	return m
}

// Want fails the test unless code is wantCode and out contains every text.
func (l *Lab) Want(out string, code, wantCode int, texts ...string) {
	l.T.Helper()
	if code != wantCode {
		l.T.Fatalf("exit %d, want %d:\n%s", code, wantCode, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			l.T.Fatalf("missing %q in:\n%s", text, out)
		}
	}
}

// ProjectWith returns a lab without hosts whose home directory has the given files.
func ProjectWith(t *testing.T, files map[string]string) *Lab {
	t.Helper()
	core := Reference(t)
	bin, err := Binaries()
	if err != nil {
		t.Fatal(err)
	}
	l := &Lab{T: t, Bin: bin, Home: OpenTempDir(t)}
	l.Env = append(os.Environ(), "ANSIBLE_NOCOLOR=1", "VOLANT_ANSIBLE_CORE="+core, "HOME="+l.Home,
		"VOLANT_STATE_DIR="+filepath.Join(l.Home, "state"), "XDG_CACHE_HOME="+filepath.Join(l.Home, "cache"))
	for name, text := range files {
		l.File(name, text)
	}
	return l
}

// With is the same lab and controller, with the commands of another directory.
func (l *Lab) With(dir string) *Lab {
	other := *l
	other.Bin = dir
	return &other
}

// PlaybookBackground runs a playbook, calls during while it runs, and then checks its result.
func (l *Lab) PlaybookBackground(t *testing.T, text string, during func(), after func(out string, code int), args ...string) {
	t.Helper()
	type end struct {
		out  string
		code int
	}
	done := make(chan end, 1)
	go func() { // ends with the playbook, which run bounds
		out, code := l.Playbook(text, args...)
		done <- end{out, code}
	}()
	during()
	select {
	case e := <-done:
		after(e.out, e.code)
	case <-time.After(2 * Patience * 3 * time.Minute):
		t.Fatal("the playbook does not end")
	}
}

// ListFiles lists every file of a host that survives a reboot, except the system's own records of
// logins and services.
const ListFiles = `find / -xdev \( -path /proc -o -path /sys -o -path /dev -o -path /run -o -path /tmp -o -path /var/log -o -path /var/lib/systemd -o -path /var/cache \) -prune ` +
	`-o -printf '%p %y %m %u\n' | sort; ls -A /tmp /var/tmp /dev/shm | grep -i volant; ls -A /var/lib/systemd/linger 2>/dev/null`

// Quoted is text as a YAML scalar in one line.
func Quoted(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// Tail returns the last 4,000 bytes of s, for a failure message.
func Tail(s string) string { return s[max(0, len(s)-4000):] }
