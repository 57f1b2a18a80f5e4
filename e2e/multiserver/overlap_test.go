package multiserver

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// migration is a task that logs its start and end, and lasts while the file hold exists. The
// parent of its shell is the agent, a become worker, an async supervisor, or a local run.
const migration = `- hosts: all
  gather_facts: false
  tasks:
    - shell: cd %s; echo $$ > pid; echo $PPID > parent; echo start >> log; while test -e hold; do sleep 0.05; done; echo end >> log
      %s
`

// migrationConfig keeps all files out of the real home directory, which sudo selects.
const migrationConfig = `[defaults]
interpreter_python = /usr/bin/python3
async_dir = %[1]s/async
remote_tmp = %[1]s/tmp
[privilege_escalation]
become_allow_same_user = true
[ssh_connection]
ssh_args = -o ControlMaster=no
usetty = false
`

// newMigrationSite has a server with the job site, whose one task has the given keywords.
func newMigrationSite(t *testing.T, hosts int, jobs, keywords string) *Node {
	t.Helper()
	t.Parallel()
	if strings.Contains(keywords, "become") {
		testneed.Programs(t, "sudo")
	}
	s := newSQLiteSite(t, hosts, jobs)
	s.write(s.project, "steps.yml", fmt.Sprintf(migration, s.work, strings.ReplaceAll(keywords, "; ", "\n      ")))
	s.write(s.project, "other.yml", "- {hosts: all, gather_facts: false, tasks: [command: 'true']}\n")
	s.write(s.project, "ansible.cfg", fmt.Sprintf(migrationConfig, s.work))
	s.write(s.work, "hold", "")
	n := s.Add()
	t.Cleanup(s.release)
	return n
}

func (s *Site) release() { _ = os.Remove(filepath.Join(s.work, "hold")) }

func (s *Site) log() string { return strings.Join(strings.Fields(s.read(s.work, "log")), " ") }

func (n *Node) awaitLog(want string) {
	n.t.Helper()
	if !testwait.Poll(testwait.Timeout, func() bool { return n.log() == want }) {
		n.t.Fatalf("expected the host to log %q, got %q; the first run has printed:\n%s", want, n.log(), n.page(1, "/text"))
	}
}

// pidIn returns a process that the task has written to a file.
func (s *Site) pidIn(name string) int {
	s.t.Helper()
	pid, err := strconv.Atoi(strings.TrimSpace(s.read(s.work, name)))
	s.must(err)
	return pid
}

// processOf waits until the server has stored the process of a request.
func (s *Site) processOf(id int64) (pid int) {
	s.t.Helper()
	testwait.Until(s.t, "the process of the run", func() bool {
		return s.db.QueryRow("SELECT process FROM requests WHERE id = $1 AND run != ''", id).Scan(&pid) == nil && pid > 0
	})
	return pid
}

func (n *Node) page(id int64, suffix string) string {
	return n.client.Get("http://" + n.address + "/runs/" + n.Request(id).run + suffix).Body
}

// awaitOutput waits until the run of a request has printed a text.
func (n *Node) awaitOutput(id int64, text string) {
	n.t.Helper()
	if !testwait.Poll(testwait.Timeout, func() bool { return strings.Contains(n.page(id, "/text"), text) }) {
		n.t.Fatalf("expected request %d to print %q; the host has logged %q:\n%s", id, text, n.log(), n.page(id, "/text"))
	}
}

func (n *Node) cancel(id int64) {
	n.t.Helper()
	n.must(n.call(fmt.Sprintf("/api/v2/requests/%d/cancel", id), "{}", nil))
}

func waitingFor(id int64) string { return fmt.Sprintf("a task of request %d is still running", id) }

func TestNextRunWaitsForTheTaskOfAKilledOne(t *testing.T) {
	const polled = "async: 600; poll: 1"
	for name, c := range map[string]struct {
		keywords            string
		run, parent, server bool // what is killed
	}{
		"the run":                    {run: true},
		"the server and the run":     {server: true},
		"the run and the agent":      {run: true, parent: true},
		"the become worker":          {keywords: "become: true", parent: true},
		"a run with a local task":    {keywords: "delegate_to: localhost", run: true},
		"a transient agent":          {keywords: "vars: {volant_agent: transient}", run: true, parent: true},
		"a run that polls":           {keywords: polled + "; become: true", run: true},
		"the run and the supervisor": {keywords: polled, run: true, parent: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newMigrationSite(t, 1, "  site: {}\n  other: {playbook: other.yml}\n", c.keywords)
			first := n.Ask("site")
			n.awaitLog("start")
			run := n.processOf(first)
			if c.run {
				n.must(syscall.Kill(run, syscall.SIGKILL))
			}
			if c.parent {
				n.must(syscall.Kill(n.pidIn("parent"), syscall.SIGKILL))
			}
			if c.server {
				n.Kill(true)
				n.Start()
			}

			n.Ends(n.Ask("other"), "changed")
			n.runsAfter(first)
		})
	}
}

func TestRunThatIsKilledOrCanceledWhileItWaitsStartsNothing(t *testing.T) {
	n := newMigrationSite(t, 1, "  site: {}\n", "")
	first := n.Ask("site")
	n.awaitLog("start")
	n.must(syscall.Kill(n.processOf(first), syscall.SIGKILL))

	killed := n.Ask("site")
	n.awaitOutput(killed, waitingFor(first))
	n.must(syscall.Kill(n.processOf(killed), syscall.SIGKILL))
	canceled := n.Ask("site")
	n.awaitOutput(canceled, waitingFor(first))
	n.cancel(canceled)
	n.recordEnds(n.Request(canceled).run)

	n.release()
	n.Ends(n.Ask("site"), "changed")
	n.awaitLog("start end start end")
}

func TestSlicesDoNotWaitForEachOtherOnADelegate(t *testing.T) {
	n := newMigrationSite(t, 2, "  site: {slices: 2}\n", "delegate_to: h1")
	n.Ask("site")
	n.awaitLog("start start")
	n.release()
	n.awaitLog("start start end end")
}

func TestJobWithoutPollingOutlivesItsRunAndBlocksNone(t *testing.T) {
	n := newMigrationSite(t, 1, "  site: {}\n", "async: 600; poll: 0")
	n.Ends(n.Ask("site"), "changed")
	n.Ends(n.Ask("site"), "changed")
	n.awaitLog("start start")
	n.release()
	n.awaitLog("start start end end")
}

func TestCancelStopsAPolledJob(t *testing.T) {
	for name, keywords := range map[string]string{
		"as the login": "", "with become": "become: true", "on the server": "delegate_to: localhost",
	} {
		t.Run(name, func(t *testing.T) {
			n := newMigrationSite(t, 1, "  site: {}\n", "async: 600; poll: 1; "+keywords)
			id := n.Ask("site")
			n.awaitLog("start")
			n.processOf(id)
			n.cancel(id)
			testwait.Until(t, "the page to say that all hosts have stopped", func() bool {
				return strings.Contains(n.page(id, ""), "All hosts have stopped")
			})
			if syscall.Kill(n.pidIn("pid"), 0) == nil {
				t.Fatal("the task is still running")
			}

			n.release()
			n.Ends(n.Ask("site"), "changed")
			n.awaitLog("start start end")
		})
	}
}

func TestCancelNamesAHostWhoseJobItCannotStop(t *testing.T) {
	testneed.Programs(t, "ssh")
	n := newMigrationSite(t, 1, "  site: {vars: {volant_agent: none}}\n", "async: 600; poll: 1")
	id := n.Ask("site")
	n.awaitLog("start")
	n.processOf(id)
	n.cancel(id)
	n.awaitOutput(id, "The task may still be running on h1")
	n.recordEnds(n.Request(id).run)
	if page := n.page(id, ""); strings.Contains(page, "All hosts have stopped") || !strings.Contains(page, "did not confirm that the task has stopped") {
		t.Errorf("expected the page to name the host:\n%s", page)
	}
	n.release()
	n.awaitLog("start end")
}

func TestResumeStartsAJobAgainThatCtrlCHasStopped(t *testing.T) {
	n := newMigrationSite(t, 1, "  site: {}\n", "async: 600; poll: 1")
	home := t.TempDir()
	playbook := func(args ...string) *exec.Cmd {
		cmd := exec.Command(program("volant"), append([]string{"playbook"}, args...)...)
		cmd.Dir, cmd.Env = n.project, harness.ServerEnviron(home)
		return cmd
	}
	first := playbook("-i", "hosts", "steps.yml")
	n.must(first.Start())
	t.Cleanup(func() { _ = first.Process.Kill() })
	n.awaitLog("start")
	n.must(first.Process.Signal(os.Interrupt))
	_ = first.Wait() // it was interrupted
	if syscall.Kill(n.pidIn("pid"), 0) == nil {
		t.Fatal("the task is still running")
	}

	n.release()
	if out, err := playbook("--resume", "last").CombinedOutput(); err != nil {
		t.Fatalf("resuming: %v\n%s", err, out)
	}
	n.awaitLog("start start end")
}

func TestRunOfAJobCannotBeResumedByHand(t *testing.T) {
	n := newMigrationSite(t, 1, "  site: {}\n", "")
	id := n.Ask("site")
	n.awaitLog("start")
	n.must(syscall.Kill(n.processOf(id), syscall.SIGKILL))
	n.recordEnds(n.Request(id).run)
	n.release()

	cmd := exec.Command(program("volant"), "playbook", "--resume", n.Request(id).run)
	cmd.Dir, cmd.Env = n.project, append(harness.ServerEnviron(n.home), "VOLANT_STATE_DIR="+n.dir)
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "because a server started it") {
		t.Errorf("expected a refusal, got %v:\n%s", err, out)
	}
}

func TestTimeoutOfATaskStopsItsPolledJob(t *testing.T) {
	n := newMigrationSite(t, 1, "  site: {}\n", "async: 600; poll: 1; timeout: \"{{ 3 if lookup('env', 'VOLANT_REQUEST') == '1' else 0 }}\"")
	n.Ends(n.Ask("site"), "failed")
	before := n.log() // empty if the timeout came before the shell
	if before != "" && syscall.Kill(n.pidIn("pid"), 0) == nil {
		t.Fatal("the task is still running")
	}

	n.release()
	n.Ends(n.Ask("site"), "changed")
	n.awaitLog(strings.TrimSpace(before + " start end"))
}

// startOnOutboundAgent returns a server, and its request whose task is running on an enrolled host.
func startOnOutboundAgent(t *testing.T) (*Node, int64) {
	t.Helper()
	n := newMigrationSite(t, 1, "  site: {inventory: volant.enrolled}\n", "")
	n.enrolCaller()
	t.Cleanup(n.release) // before the agent is uninstalled
	first := n.Ask("site")
	n.awaitLog("start")
	n.processOf(first)
	return n, first
}

func TestNextRunWaitsOnAHostWithAnOutboundAgent(t *testing.T) {
	n, first := startOnOutboundAgent(t)
	n.must(syscall.Kill(n.processOf(first), syscall.SIGKILL))
	n.runsAfter(first)
}

func TestOutboundAgentReconnectsDuringTheTaskOfAKilledServer(t *testing.T) {
	testneed.SystemTier(t) // the agent takes up to half a minute
	n, first := startOnOutboundAgent(t)
	n.Kill(true)
	n.Start()
	testwait.Until(t, "the agent to reconnect", func() bool {
		var answers struct{ Matching int }
		return n.call("/api/v2/jobs/infra/site/ask", `{"question": "file / is there"}`, &answers) == nil && answers.Matching == 1
	})
	n.runsAfter(first)
}

func TestKilledPoolCausesNoOverlap(t *testing.T) {
	for _, killed := range []string{"the pool", "the pool and the run"} {
		t.Run(killed, func(t *testing.T) {
			n := newMigrationSite(t, 1, "  site: {}\n", "")
			n.write(n.project, "ansible.cfg", n.read(n.project, "ansible.cfg")+"[volant]\nkeep_connections = 1m\n")
			t.Cleanup(func() { // a pool exits when its socket is deleted
				for _, socket := range n.poolSockets() {
					_ = os.Remove(socket)
				}
			})
			n.release()
			n.Ends(n.Ask("site"), "changed")
			n.Ends(n.Ask("site"), "changed") // the first run has had to install the agent
			pool := n.poolProcess()
			n.write(n.work, "log", "")
			n.write(n.work, "hold", "")

			first := n.Ask("site")
			n.awaitLog("start")
			run := n.processOf(first)
			n.must(syscall.Kill(pool, syscall.SIGKILL))
			if killed == "the pool" { // the run reconnects, and gets the result of its task
				n.release()
				n.Ends(first, "changed")
				n.awaitLog("start end")
				return
			}
			n.must(syscall.Kill(run, syscall.SIGKILL))
			n.runsAfter(first)
		})
	}
}

func (n *Node) poolSockets() []string {
	sockets, _ := filepath.Glob(filepath.Join(n.dir, "pool*.sock")) // the pattern is valid
	return sockets
}

// runsAfter requests the job again, and expects that to wait for the task of an earlier request.
func (n *Node) runsAfter(first int64) {
	n.t.Helper()
	second := n.Ask("site")
	n.awaitOutput(second, waitingFor(first))
	n.release()
	n.Ends(second, "changed")
	n.awaitLog("start end start end")
}

// poolProcess waits for the process that keeps the connections of this server's runs.
func (n *Node) poolProcess() (pid int) {
	n.t.Helper()
	testwait.Until(n.t, "the pool", func() bool {
		sockets := n.poolSockets()
		if len(sockets) == 0 {
			return false
		}
		fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
		n.must(err)
		defer syscall.Close(fd) //nolint:errcheck // nothing was written
		if syscall.Connect(fd, &syscall.SockaddrUnix{Name: sockets[0]}) != nil {
			return false
		}
		peer, err := syscall.GetsockoptUcred(fd, syscall.SOL_SOCKET, syscall.SO_PEERCRED)
		n.must(err)
		pid = int(peer.Pid)
		return true
	})
	return pid
}
