package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

const (
	nextRelease = "99.0.0"
	pingPlay    = "- {hosts: all, gather_facts: false, tasks: [ping: ]}\n"
)

// nextController is a controller of a later release, whose agent can be given a fault.
type nextController struct{ dir string }

func buildNextController(t *testing.T, bin string) nextController {
	dir := t.TempDir()
	ldflags := "-s -w -X volant/wire.Build=" + nextRelease + " -X main.version=" + nextRelease
	harness.Must(t, []string{"CGO_ENABLED=0"}, "go", "build", "-ldflags", ldflags, "-o", dir+"/", "volant/cmd/volant", "./testdata/faulty")
	if err := os.Symlink(filepath.Join(bin, "volant-lab"), filepath.Join(dir, "volant-lab")); err != nil {
		t.Fatal(err)
	}
	return nextController{dir}
}

// with returns l with this controller, whose agent has a fault of testdata/faulty, or "none".
func (c nextController) with(l *harness.Lab, fault string) *harness.Lab {
	l.T.Helper()
	program, err := os.ReadFile(filepath.Join(c.dir, "faulty"))
	if err == nil {
		err = os.WriteFile(filepath.Join(c.dir, "volant-agent"), fmt.Appendf(program, "%32s", fault), 0o700)
	}
	if err != nil {
		l.T.Fatal(err)
	}
	return l.With(c.dir)
}

// wantUpgraded checks that all agents run, and how many of them are of the next release.
func wantUpgraded(l *harness.Lab, want int) {
	l.T.Helper()
	states := agentStates(l, "status")
	upgraded := 0
	for _, s := range states {
		if s["version"] == nextRelease {
			upgraded++
		}
	}
	stopped := slices.ContainsFunc(states, func(s map[string]any) bool { return s["state"] != "running" })
	if stopped || upgraded != want {
		l.T.Fatalf("expected running agents, %d of them upgraded, got %v", want, states)
	}
}

func TestFaultyUpgrades(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	next := buildNextController(t, bin)

	t.Run("a fleet stops after its first hosts", func(t *testing.T) {
		upgradeFleet(harness.NewLab(t, "process", "3"), next)
	})
	t.Run("a unit returns to the old program", func(t *testing.T) {
		l := harness.ProfileLab(t, "ubuntu", 1)
		upgradeUnit(l, next)
		upgradeOutbound(l, next)
		upgradeDuringTask(t, l, next)
	})
}

func upgradeFleet(l *harness.Lab, next nextController) {
	out, code := l.Playbook(pingPlay)
	l.Want(out, code, 0)
	before := agentStates(l, "status")

	// An unusable setting stops no agent, with or without a new release.
	for setting, controller := range map[string]*harness.Lab{
		fmt.Sprint("volant_agent_port=", before[1]["port"]): next.with(l, "none"),
		"volant_agent_listen=eth0":                          l,
	} {
		out, code = volantAgent(controller, "upgrade", "h1", "-e", setting)
		l.Want(out, code, 2, "cannot listen as configured")
		if s := agentStates(l, "status", "h1")[0]; s["pid"] != before[0]["pid"] {
			l.T.Fatalf("expected the agent to keep running after %s, got %v", setting, s)
		}
	}

	faulty := next.with(l, "panics-when-ready")
	for range 2 { // the second run tries no host
		out, code = faulty.Playbook(pingPlay)
		l.Want(out, code, 4, "to "+nextRelease+" failed", "was not replaced because the upgrade of", "volant agent upgrade")
		untouched := 0
		for i, s := range agentStates(l, "status") {
			if s["pid"] == before[i]["pid"] {
				untouched++
			}
		}
		if untouched != 1 {
			l.T.Fatalf("expected one of three hosts to keep its agent's process, got %d:\n%s", untouched, out)
		}
	}
	wantUpgraded(l, 0)

	out, code = volantAgent(next.with(l, "nothing-works"), "upgrade")
	l.Want(out, code, 2, "upgrade failed", "not upgraded, because the upgrade of")
	out, code = volantAgent(next.with(l, "hangs-when-ready"), "upgrade", "h1")
	l.Want(out, code, 2, "upgrade failed")
	wantUpgraded(l, 0)

	working := next.with(l, "none")
	out, code = volantAgent(working, "upgrade", "h1")
	l.Want(out, code, 0, nextRelease)
	out, code = working.Playbook(pingPlay)
	l.Want(out, code, 0)
	wantUpgraded(l, 3)

	// A program that was truncated, as by a power failure, is reported and replaced.
	program := fmt.Sprint(before[0]["home"], "/bin/volant-agent")
	l.MustExec("h1", `p=$(readlink -f `+program+`) && head -c 100000 "$p" >"$p.new" && chmod 755 "$p.new" && mv "$p.new" "$p"`)
	out, code = volantAgent(working, "status", "h1")
	l.Want(out, code, 2, "may be damaged")
	out, code = volantAgent(working, "upgrade", "h1")
	l.Want(out, code, 0, "running")
}

// wantProgram checks which release root's unit runs, and that it has no other program.
func wantProgram(l *harness.Lab, upgraded bool) {
	l.T.Helper()
	const script = `/proc/$(systemctl show -P MainPID volant-agent)/exe version --short; cd /var/lib/volant-agent/bin; ./volant-agent version --short; ls -i | wc -l`
	lines := strings.Fields(l.MustExec("h1", script))
	same := len(lines) == 3 && lines[0] == lines[1] && (lines[2] == "1" || lines[2] == "2")
	if !same || (lines[0] == nextRelease) != upgraded {
		l.T.Fatalf("expected one running and installed program (upgraded: %t), got %q", upgraded, lines)
	}
}

func reboot(l *harness.Lab) {
	l.T.Helper()
	out, code := l.Run(2*time.Minute, "volant-lab", "reboot", "--dir", l.Dir, "h1")
	l.Want(out, code, 0)
	l.Eventually("h1", "systemctl is-active volant-agent", "active")
}

func upgradeUnit(l *harness.Lab, next nextController) {
	root := filepath.Join(l.Dir, "inventory-root.ini")
	out, code := l.Playbook(pingPlay, "-i", root)
	l.Want(out, code, 0)

	out, code = next.with(l, "serve-panics").Playbook(pingPlay, "-i", root)
	l.Want(out, code, 4, "The upgrade of the agent on h1 to "+nextRelease+" failed", "is older than this controller")
	wantProgram(l, false)

	// The state after a power failure during the handover.
	l.MustExec("h1", `cd /var/lib/volant-agent/bin && ln -P volant-agent volant-agent-previous && ln -sfn /bin/false volant-agent`)
	reboot(l)
	wantProgram(l, false)

	out, code = volantAgent(l, "uninstall", "-i", root)
	l.Want(out, code, 0, "removed")
}

func upgradeOutbound(l *harness.Lab, next nextController) {
	data, command := startRelay(l)
	l.MustExec("h1", command)
	l.Eventually("h1", "systemctl is-active volant-agent", "active")
	upgrade := func(fault string) (string, int) {
		return throughRelay(next.with(l, fault), data, "agent", "upgrade", "-e", "volant_agent_cpus=1 volant_agent_memory=64MiB")
	}

	const mainPID = "systemctl show -p MainPID volant-agent"
	before := l.MustExec("h1", mainPID)
	out, code := throughRelay(l, data, "agent", "upgrade")
	l.Want(out, code, 0, "running")
	if after := l.MustExec("h1", mainPID); after != before {
		l.T.Errorf("expected the same program to keep running with %s, got %s", before, after)
	}

	for _, fault := range []string{"serve-panics", "hangs-when-ready"} {
		out, code := upgrade(fault)
		l.Want(out, code, 2, "running", "upgrade failed")
		wantProgram(l, false)
	}

	out, code = upgrade("none")
	l.Want(out, code, 0, nextRelease)
	wantProgram(l, true)
	out, code = l.Exec("h1", "/var/lib/volant-agent/bin/volant-agent status")
	l.Want(out, code, 0, "CPUs 1, memory 64 MiB")
	l.MustExec("h1", "grep cloud- /etc/needrestart/conf.d/volant-agent.conf && needrestart -l -r l")
}

// upgradeDuringTask expects a busy agent to stay if logind would kill it with its session. Without
// systemd-run, an agent remains in its session, like those of earlier releases.
func upgradeDuringTask(t *testing.T, l *harness.Lab, next nextController) {
	l.MustExec("h1", "rm /usr/bin/systemd-run && "+killAtLogout)
	const play = "- {hosts: all, gather_facts: false, tasks: [{shell: 'echo yes >/tmp/started; " + held + "'}]}\n"
	l.PlaybookBackground(t, play, func() {
		l.Eventually("h1", "cat /tmp/started", "yes")
		out, code := volantAgent(next.with(l, "none"), "upgrade")
		releaseHeld(l)
		l.Want(out, code, 2, "would kill a task of another run")
	}, func(out string, code int) { l.Want(out, code, 0, "failed=0") })
}
