package cost

import (
	"bufio"
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"volant/e2e/harness"
)

// controller runs Volant in namespaces in which paths, names and the environment are the same on every machine.
type controller struct {
	t     *testing.T
	dir   string   // /mnt/work, which is in memory
	enter []string // the command that enters the namespaces
}

// niceness keeps other tests from delaying a run until what it has read ahead expires.
const niceness = -15

// setup mounts its arguments at fixed paths, and keeps the namespaces until its input ends.
const setup = `set -e
mount -t tmpfs none /mnt
mkdir /mnt/work
for name in bin core collections lab; do mkdir /mnt/$name; mount --bind "$1" /mnt/$name; shift; done
echo localhost >/proc/sys/kernel/hostname
ip link set lo up
echo ready
exec cat`

// environment leaves one CPU and no collections to Go, so that its pools of buffers are used alike in each run.
var environment = []string{
	"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/mnt/work", "LANG=C.UTF-8", "TZ=UTC", "GOMAXPROCS=1", "GOGC=off",
	"VOLANT_STATE_DIR=/mnt/work/state", "VOLANT_ANSIBLE_CORE=/mnt/core", "ANSIBLE_COLLECTIONS_PATH=/mnt/collections",
	"ANSIBLE_CONFIG=/mnt/work/ansible.cfg", harness.RemoteTmp,
}

// newController returns a controller for the lab in a directory. Without one it has only a loopback network.
func newController(t *testing.T, lab string) *controller {
	t.Helper()
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	if os.Getenv("VOLANT_TEST_COVER") != "" { // instrumented programs allocate more; make test-system also builds these
		bin = filepath.Join(harness.Root(t), "bin")
	}
	collections := os.Getenv("VOLANT_TEST_COLLECTIONS")
	if collections == "" {
		t.Skip("needs VOLANT_TEST_COLLECTIONS")
	}
	namespaces := []string{"--mount", "--uts"}
	if lab == "" {
		namespaces = append(namespaces, "--net")
	}
	args := slices.Concat(namespaces, []string{"sh", "-c", setup, "sh", bin, harness.Reference(t), collections, cmp.Or(lab, t.TempDir())})
	pid := start(t, exec.Command("unshare", args...), "ready")
	c := &controller{t: t, dir: "/proc/" + strconv.Itoa(pid) + "/root/mnt/work"}
	c.write("ansible.cfg", "[defaults]\n")
	enter := []string{"nice", "-n", strconv.Itoa(niceness), "nsenter", "--target", strconv.Itoa(pid)}
	c.enter = slices.Concat(enter, namespaces, []string{"env", "--chdir=/mnt/work"})
	return c
}

// start runs a command until the test ends, and returns its process ID once its first line contains ready.
func start(t *testing.T, cmd *exec.Cmd, ready string) int {
	t.Helper()
	if _, err := cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	})
	if line, err := bufio.NewReader(out).ReadString('\n'); !strings.Contains(line, ready) {
		t.Fatalf("expected %v to print %q, got %q and %v", cmd.Args, ready, line, err)
	}
	return cmd.Process.Pid
}

// in returns the same controller for a subtest.
func (c *controller) in(t *testing.T) *controller {
	return &controller{t: t, dir: c.dir, enter: c.enter}
}

func (c *controller) write(name, text string) {
	c.t.Helper()
	path := filepath.Join(c.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		c.t.Fatal(err)
	}
}

// requirementTask matches a task whose work depends on the host's Python packages.
var requirementTask = regexp.MustCompile(`.*\n.*python_requirements_info.*\n`)

// playbook copies a playbook and returns its name. The copy leaves out requirementTask, and the facts
// about hardware and networks, whose number depends on the machine.
func (c *controller) playbook(path string) string {
	c.t.Helper()
	text := strings.Replace(readText(c.t, path), "- hosts: all\n", "- hosts: all\n  gather_subset: [min]\n", 1)
	c.write(filepath.Base(path), requirementTask.ReplaceAllString(text, ""))
	return filepath.Base(path)
}

func (c *controller) command(argv ...string) *exec.Cmd {
	cmd := exec.Command(c.enter[0], slices.Concat(c.enter[1:], argv)...)
	cmd.Env = environment
	return cmd
}

// run returns the output of a command that must succeed.
func (c *controller) run(argv ...string) string {
	c.t.Helper()
	out, err := c.command(argv...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("expected %v to succeed, got %v:\n%s", argv, err, harness.Tail(string(out)))
	}
	return string(out)
}

func (c *controller) volant(args ...string) string {
	c.t.Helper()
	return c.run(append([]string{"/mnt/bin/volant"}, args...)...)
}

// simulate starts hosts, and writes their inventory.ini.
func (c *controller) simulate(hosts int) {
	c.t.Helper()
	start(c.t, c.command("GOGC=100", "/mnt/bin/volant-lab", "simulate", "--recorded", "--memory", "--dir", "/mnt/work", "--agents", strconv.Itoa(hosts)), "simulated")
}

// count returns the counters of the controller for a command that changes no host.
func (c *controller) count(args ...string) counts {
	c.t.Helper()
	c.run("sh", "-c", "rm -f state/records/*.zst") // a run examines the records of earlier ones
	traced := []string{"VOLANT_DEBUG_COUNTS=counts.json", "strace", "--seccomp-bpf", "-f", "-qq", "-o", "trace", "-e", "trace=%file", "/mnt/bin/volant"}
	for host, recap := range harness.Recap(c.run(append(traced, args...)...)) {
		if !strings.Contains(recap, "changed=0 ") {
			c.t.Fatalf("expected %s to be converged, got %s", host, recap)
		}
	}
	var n counts
	readJSON(c.t, filepath.Join(c.dir, "counts.json"), &n)
	calls := readTrace(c.t, filepath.Join(c.dir, "trace"))
	n["file system calls"], n["programs started"] = calls.files, calls.programs
	return n
}

// roundTrips returns how often a run waited for an answer of a host. It is a run of its own, because a profile allocates.
func (c *controller) roundTrips(args ...string) (sum int) {
	c.t.Helper()
	out := c.volant(append(slices.Clone(args), "--profile=json")...)
	var profile struct {
		Tasks []struct {
			RoundTrips int `json:"round_trips"`
		}
	}
	if err := json.NewDecoder(strings.NewReader(out[max(0, strings.Index(out, `{"total"`)):])).Decode(&profile); err != nil {
		c.t.Fatalf("expected a profile, got %v:\n%s", err, harness.Tail(out))
	}
	for _, task := range profile.Tasks {
		sum += task.RoundTrips
	}
	return sum
}
