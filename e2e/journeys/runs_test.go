package journeys

import (
	"os"
	"slices"
	"strings"
	"time"

	"volant/e2e/harness"
	"volant/internal/jobenv"
	"volant/wire"
)

func runNativeModules(h *host) {
	h.play("run.yml")
	h.wantOutput("cd /etc/shop && stat -c '%n %a %U' shop.conf initialized && cat shop.conf",
		"shop.conf 640 root\ninitialized 600 root\nhost = "+h.name+"\nworkers = 4")
	h.wantOutput("stat -c %U /etc/shop/data/owned", "nobody")

	if out := h.play("run.yml"); !strings.Contains(harness.Recap(out)[h.name], " changed=0 ") {
		h.T.Errorf("expected the second run to change nothing:\n%s", out)
	}
}

func runPythonModule(h *host) {
	if h.refused(h.volant("adhoc", "-i", h.inventory, h.name, "--become", "-M", "library", "-m", "openssl_version")) {
		h.sh("test ! -e /run/openssl-version")

		return
	}

	h.wantOutput("cut -d ' ' -f 1 /run/openssl-version", "OpenSSL")
}

// upgradePackages upgrades lab-tool from 1.0 to 2.0. With apt that replaces a library that the
// agent's Python has loaded.
func upgradePackages(h *host) {
	if !harness.HasDNF(h.profile()) && h.profile() != "minimal" {
		script, err := os.ReadFile("testdata/repository.sh")
		if err != nil {
			h.T.Fatal(err)
		}
		h.sh(string(script))
	}

	if h.refused(h.volant("playbook", "-i", h.inventory, "upgrade.yml")) {
		return
	}

	h.wantOutput("cat /usr/share/lab-tool/version", "2.0")
	if !harness.HasDNF(h.profile()) {
		h.wantOutput("dpkg --audit", "")
	}
	h.wantManaged()
}

func planAndApply(h *host) {
	const state = "cat /etc/planned.conf /etc/planned.new 2>/dev/null; true"
	h.sh("echo 'workers = 2' >/etc/planned.conf")

	out := h.mustVolant("plan", "-i", h.inventory, "plan.yml", "--out", "site.plan")
	h.Want(out, 0, 0, "/etc/planned.conf", "/etc/planned.new")
	h.wantOutput(state, "workers = 2")

	h.mustVolant("apply", "site.plan")
	h.wantOutput(state, "workers = 4\nnew")

	if h.profile() == "minimal" {
		play := h.File("group.yml", "- {hosts: all, gather_facts: false, tasks: [group: {name: planned}]}\n")
		out, code := h.volant("plan", "-i", h.inventory, play)
		h.Want(out, code, 2, "needs Python")
	}
}

func undo(h *host) {
	const state = `cat /etc/undone.conf /etc/undone.new /usr/share/lab-app/version 2>/dev/null
		stat -c '%n %a %U %G' /etc/undone.conf /etc/passwd /etc/shadow; grep ^reports: /etc/passwd /etc/shadow /etc/group; true`
	h.sh("echo before >/etc/undone.conf")
	before := h.sh(state)

	h.play("undo.yml")
	h.Want(h.sh(state), 0, 0, "after\nnew\n")
	if h.profile() != "minimal" {
		h.Want(h.sh(state), 0, 0, "new\n2.0\n", "/etc/passwd:reports:")
	}

	h.mustVolant("undo", "last", "--yes")
	h.wantOutput(state, before)
}

// lockOut denies the login, or takes the route to the server away from an outbound agent.
func lockOut(h *host) {
	playbook, within := "lockout-login.yml", 10*time.Second
	if h.outbound {
		playbook = "lockout-outbound.yml"
	}
	if h.isVM() {
		within = 2 * time.Minute
	}

	out, code := h.volant("playbook", "-i", h.inventory, playbook, "--revert-on-lockout", within.String(),
		"-e", "login="+h.login(), "-e", "sshd_unit="+h.sshdUnit(), "-e", "controller="+h.controllerAddress())
	const listCauses = "ls " + denyFile + " 2>/dev/null; ip route | grep prohibit; true"
	if h.expected != works {
		h.refused(out, code)
		h.wantOutput("ls /etc/locked 2>/dev/null; "+listCauses, "")

		return
	}

	if code == 0 || !strings.Contains(out, "changed: ["+h.name+"]") {
		h.T.Fatalf("expected the run to change the host and then fail, got exit code %d:\n%s", code, out)
	}

	const listGuards = "systemctl list-units --plain --no-legend --state=active,activating '*lockout*'"
	h.Within(h.name, listCauses+"; "+listGuards, "", h.limit)
	if !h.outbound {
		h.waitForSSH()
	}
	h.Want(out+h.wantManaged(), 0, 0, h.name+" restored access after run ")
	h.wantOutput("cat /etc/locked && rm /etc/locked", "locked")
}

// watch runs a play as a server runs a job with watch, and listens as that server would.
func watch(h *host) {
	run := func() {
		env := append(slices.Clip(h.Env), jobenv.Watch+"=journeys")
		out, code := h.RunEnv(env, h.limit, "volant", "playbook", "-i", h.inventory, "watch.yml")
		h.Want(out, code, 0)
	}
	run()
	listener := h.Listen("--scope=journeys", "-i", h.inventory)
	listener.Clean(h.name)

	wantDrift := func(script, name string) {
		h.sh(script)
		hint := listener.Drifted(h.name)
		if !slices.ContainsFunc(hint.Changed, func(changed wire.Resource) bool { return changed.Name == name }) {
			h.T.Fatalf("expected a change of %s, got %+v", name, hint)
		}
		run()
		listener.Clean(h.name)
	}
	wantDrift("echo edited >/etc/watched", "/etc/watched")

	switch h.profile() {
	case "minimal": // it has no packages
	case "redhat", "testing":
		wantDrift("rpm --erase lab-tool", "lab-tool")
	default:
		wantDrift("dpkg --remove lab-tool", "lab-tool")
	}
}
