package cost

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"volant/e2e/harness"
)

// calls are the system calls of a trace whose number depends on neither timing nor the machine.
type calls struct {
	files    int // with a path, except those in which the system describes itself
	programs int
	forks    int // processes, with or without a new program
}

var (
	traceLine  = regexp.MustCompile(`(?m)^\d+ +(\w+)\((.*)$`)
	systemPath = regexp.MustCompile(`^[^"]*"/(proc|sys|etc)\b`)
	modulePath = regexp.MustCompile(`^[^"]*"/mnt/(core|collections|work/collections|work/\.ansible)[^"]*`)
)

func readTrace(t *testing.T, path string) (n calls) {
	t.Helper()
	seen := map[string]bool{} // the files of a module count once, because a run checks them again as time passes
	for _, m := range traceLine.FindAllStringSubmatch(readText(t, path), -1) {
		name, args := m[1], m[2]
		switch name {
		case "execve":
			n.programs++
		case "clone", "clone3", "fork", "vfork":
			if !strings.Contains(args, "CLONE_THREAD") {
				n.forks++
			}
		case "exit", "exit_group", "wait4", "waitid", "kill", "tgkill", "pidfd_send_signal": // the rest of %process
		default:
			module := modulePath.FindString(args)
			if !systemPath.MatchString(args) && !seen[module] {
				n.files++
			}
			seen[module] = module != ""
		}
	}
	return n
}

// traceHost traces the agent of the host h1 and its descendants, until stop returns their counters.
func traceHost(t *testing.T, lab *harness.Lab) (stop func() counts) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "trace")
	cmd := exec.Command("nice", "-n", strconv.Itoa(niceness), "strace", "-f", "-o", file, "-e", "trace=%process,openat")
	pids := agentProcesses(t, lab)
	for _, pid := range pids {
		prioritize(t, pid)
		cmd.Args = append(cmd.Args, "-p", pid)
	}
	messages, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	lines := bufio.NewScanner(messages)
	for range pids {
		if !lines.Scan() {
			t.Fatalf("expected strace to attach to %v, got %v", pids, cmd.Wait())
		}
	}
	return func() counts {
		_ = cmd.Process.Signal(os.Interrupt)
		for lines.Scan() { // two lines for each process
		}
		_ = cmd.Wait() // it ends with the signal
		n := readTrace(t, file)
		return counts{"host: programs started": n.programs, "host: processes started": n.forks, "host: files opened": n.files}
	}
}

// prioritize gives each thread of a process the priority of the controller. An agent that other
// tests delay opens more files.
func prioritize(t *testing.T, pid string) {
	t.Helper()
	threads, _ := filepath.Glob("/proc/" + pid + "/task/*") // the pattern is valid
	for _, dir := range threads {
		id, err := strconv.Atoi(filepath.Base(dir))
		if err == nil {
			err = syscall.Setpriority(syscall.PRIO_PROCESS, id, niceness)
		}
		if err != nil && !errors.Is(err, syscall.ESRCH) {
			t.Fatalf("expected to set the priority of %s, got %v", dir, err)
		}
	}
}

// agentProcesses returns the IDs of the agent, workers and Python servers of h1, as this machine numbers them.
func agentProcesses(t *testing.T, lab *harness.Lab) (pids []string) {
	t.Helper()
	namespace := lab.MustExec("h1", "readlink /proc/1/ns/pid")
	dirs, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, dir := range dirs {
		if link, _ := os.Readlink(dir + "/ns/pid"); link != namespace {
			continue
		}
		if args, _ := os.ReadFile(dir + "/cmdline"); strings.Contains(string(args), "volant-agent") {
			pids = append(pids, filepath.Base(dir))
		}
	}
	if len(pids) == 0 {
		t.Fatal("expected an agent on h1")
	}
	return pids
}
