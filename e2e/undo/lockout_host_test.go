package undo

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

const (
	// guardFiles lists what a guard has on a host, except verdicts.
	guardFiles = `find /etc/systemd/system /usr/local/sbin /var/lib/volant-lockout/ -name '*lockout-*' -o -name identity 2>/dev/null; ` +
		`systemctl list-units --plain --no-legend --state=active,activating,failed '*lockout*'`
	markTask = "- copy: {dest: /etc/marker, content: changed}\n"
	denySSH  = "- copy: {dest: /etc/ssh/sshd_config.d/00-deny.conf, content: \"DenyUsers *\\n\"}\n- command: systemctl reload ssh\n"

	restOfRunStays = "A new login succeeded after that, so the rest of the run stays."
)

// guarded is one systemd host with a controller of its own.
type guarded struct {
	*harness.Lab
	host, inventory string
	// within is an hour unless a case lets the timer run out. The others call setDeadline.
	within time.Duration
}

type lockoutCase struct {
	name string
	test func(*guarded)
}

// onHosts runs each list of cases on its own host, side by side. A case must leave its host reachable and unarmed.
func onHosts(t *testing.T, lists ...[]lockoutCase) {
	t.Helper()
	harness.SystemTier(t)
	t.Parallel()
	lab := harness.NewLab(t, "systemd", strconv.Itoa(len(lists)))
	cache := "XDG_CACHE_HOME=" + t.TempDir()
	var all sync.WaitGroup
	for i, cases := range lists {
		controller := harness.ProjectWith(t, nil)
		controller.Dir, controller.Env = lab.Dir, append(controller.Env, cache)
		all.Go(func() {
			for _, c := range cases {
				passed := t.Run(c.name, func(t *testing.T) {
					g := &guarded{Lab: controller.With(controller.Bin), host: "h" + strconv.Itoa(i+1), inventory: lab.Inventory(), within: time.Hour}
					g.T = t
					g.sh("rm -f /etc/marker /run/waiting /run/go")
					c.test(g)
				})
				if !passed {
					return
				}
			}
		})
	}
	all.Wait()
}

// unarmed returns the arguments of an ordinary run of some tasks.
func (g *guarded) unarmed(tasks string, more ...string) []string {
	site := g.File("site.yml", "- hosts: all\n  gather_facts: false\n  become: true\n  tasks:\n    "+strings.ReplaceAll(tasks, "\n", "\n    "))
	return append([]string{"playbook", site, "-i", g.inventory, "-l", g.host}, more...)
}

func (g *guarded) args(tasks string, more ...string) []string {
	return append(g.unarmed(tasks, more...), "--revert-on-lockout", g.within.String())
}

func (g *guarded) play(tasks string, more ...string) (string, int) {
	g.T.Helper()
	return g.Run(2*time.Minute, "volant", g.args(tasks, more...)...)
}

func (g *guarded) sh(command string) string {
	g.T.Helper()
	out, code := g.Exec(g.host, command)
	g.Want(out, code, 0)
	return strings.TrimSpace(out)
}

func (g *guarded) wantOutput(command, want string) {
	g.T.Helper()
	if got := g.sh(command); got != want {
		g.T.Errorf("%s printed %q, want %q", command, got, want)
	}
}

func (g *guarded) waitFor(command string) {
	g.T.Helper()
	g.Eventually(g.host, "("+command+") >/dev/null 2>&1 && echo yes", "yes")
}

// ping reaches the host in an ordinary run, through a new login and a new become.
func (g *guarded) ping() string {
	g.T.Helper()
	out, code := g.RunEnv(append(g.Env, "VOLANT_FAST_PATHS=0"), time.Minute, "volant", "adhoc", "-i", g.inventory, "-b", "-m", "ping", g.host)
	g.Want(out, code, 0, "pong")
	return out
}

// wantReverted waits for the revert, and returns the warning of the next contact.
func (g *guarded) wantReverted() string {
	g.T.Helper()
	g.waitFor("ls /var/lib/volant-lockout/verdicts-*/*.json")
	g.waitForGuards()
	out := g.ping()
	g.Want(out, 0, 0, g.host+" reverted run ")
	g.wantOutput("ls /etc/marker /var/lib/volant-lockout/verdicts-*/* 2>/dev/null; true", "")
	return out
}

func (g *guarded) waitForGuards() {
	g.T.Helper()
	g.waitFor(`test -z "$(` + guardFiles + `)"`)
}

// lockOut runs tasks that lock the controller out. It expects a failed run whose own login ends the
// revert after its first stage, and returns the output.
func (g *guarded) lockOut(tasks string) string {
	g.T.Helper()
	g.within = 10 * time.Second
	out, code := g.play(markTask + tasks)
	g.Want(out, code, 2, "Confirm access", "the host restores access at 2", restOfRunStays)
	if recap := harness.Recap(out)[g.host]; recap == "" || strings.Contains(recap, "failed=0") {
		g.T.Errorf("expected the host to fail in the recap:\n%s", out)
	}
	wantVolant(g.Lab, "runs show last", 0, "Confirm access", restOfRunStays)
	g.waitForGuards()
	g.Want(g.ping(), 0, 0, g.host+" restored access after run ")
	g.wantOutput("cat /etc/marker; rm /etc/marker; ls /var/lib/volant-lockout/verdicts-*/* 2>/dev/null; true", "changed")
	return out
}

func (g *guarded) wantKept(out string, code, wantCode int) {
	g.T.Helper()
	g.Want(out, code, wantCode)
	g.waitForGuards()
	g.wantOutput("cat /etc/marker; ls /var/lib/volant-lockout 2>/dev/null | grep -v ^verdicts-; ls /var/lib/volant-lockout/verdicts-*/* 2>/dev/null; true", "changed")
}

// started is a controller in the background.
type started struct {
	*exec.Cmd
	t   *testing.T
	log *os.File
}

// command returns a controller that is killed at the end of the test.
func (g *guarded) command(args []string) *started {
	g.T.Helper()
	log, err := os.CreateTemp(g.T.TempDir(), "output")
	if err != nil {
		g.T.Fatal(err)
	}
	g.T.Cleanup(func() { _ = log.Close() })
	cmd := exec.CommandContext(g.T.Context(), filepath.Join(g.Bin, "volant"), args...)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = g.Env, g.Home, log, log
	return &started{cmd, g.T, log}
}

func (s *started) start() *started {
	s.t.Helper()
	if err := s.Start(); err != nil {
		s.t.Fatal(err)
	}
	return s
}

func (s *started) output() string {
	text, _ := os.ReadFile(s.log.Name()) // the caller expects some text
	return string(text)
}

func (s *started) waitForOutput(text string) {
	s.t.Helper()
	if !testwait.Poll(harness.Patience*time.Minute, func() bool { return strings.Contains(s.output(), text) }) {
		s.t.Fatalf("expected %q, got:\n%s", text, s.output())
	}
}

func (s *started) end() (out string, code int) {
	defer time.AfterFunc(harness.Patience*time.Minute, func() { _ = s.Process.Kill() }).Stop()
	_ = s.Wait() // the code tells
	return s.output(), s.ProcessState.ExitCode()
}

// waitTask runs a command, creates /run/waiting, and ends when /run/go exists.
func waitTask(command string) string {
	return "- shell: " + harness.Quoted(command+"; touch /run/waiting; until [ -e /run/go ]; do sleep 0.2; done") + "\n"
}

// startUntilWaiting starts a run, and returns when it has reached its waitTask.
func (g *guarded) startUntilWaiting(s *started) *started {
	g.T.Helper()
	s.start()
	if !testwait.Poll(harness.Patience*time.Minute, func() bool {
		_, code := g.Exec(g.host, "rm /run/waiting")
		return code == 0
	}) {
		g.T.Fatalf("expected the run to reach its waiting task, got:\n%s", s.output())
	}
	return s
}

// kill starts an armed run of some tasks and a command, and kills its controller while that command's task waits.
func (g *guarded) kill(tasks, command string) {
	g.T.Helper()
	run := g.startUntilWaiting(g.command(g.args(markTask + tasks + waitTask(command))))
	_ = run.Process.Kill()
	run.end()
}

// setDeadline renews the host's timer, as a controller would, without a wait between the stages.
func (g *guarded) setDeadline(left time.Duration) {
	g.T.Helper()
	g.setTimes(left, 0)
}

func (g *guarded) setTimes(left, wait time.Duration) {
	g.T.Helper()
	const script = `p=$(ls /usr/local/sbin/volant-agent-lockout-*)
		echo '{"op": "renew", "guard": "'${p##*-}'", "within": %d, "wait": %d}' | $p lockout serve`
	g.Want(g.sh(fmt.Sprintf(script, max(left, 1), wait)), 0, 0, `"state":"armed"`)
}

// revert is kill, after which the deadline passes. It returns the warning of the next contact.
func (g *guarded) revert(tasks, command string) string {
	g.T.Helper()
	g.kill(tasks, command)
	g.setDeadline(0)
	return g.wantReverted()
}

func (g *guarded) install(packages string) {
	g.T.Helper()
	g.sh("apt-get update -qq && apt-get install -qq --no-install-recommends " + packages)
}
