package journeys

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/freeport"
)

// host is a lab of one host, and its controller.
type host struct {
	*harness.Lab
	setup
	name      string
	inventory string
	expected  outcome       // of the current journey
	limit     time.Duration // for a command on an idle machine
	newerBin  string        // the directory of a later release

	// For an outbound agent:
	server     *harness.Server
	serverDir  string
	admin      *harness.ServerClient
	enrollment string // the output of the enrollment command
}

func startHost(t *testing.T, s setup) *host {
	t.Helper()
	h := &host{setup: s, name: "h1", limit: 2 * time.Minute}
	if s.isVM() {
		h.Lab, h.name, h.limit = harness.ProfileVM(t, s.profile()), harness.VM, 10*time.Minute
		h.Env = append(h.Env, "ANSIBLE_TIMEOUT=120")
	} else {
		h.Lab = harness.ProfileLab(t, s.profile(), 1)
	}

	h.inventory = h.Inventory()
	h.File("ansible.cfg", "[defaults]\ninterpreter_python = auto_silent\n")
	if err := os.CopyFS(h.Home, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}

	if s.system == hardenedCIS {
		h.applyCISRole()
	}
	if s.system == fapolicydVM {
		harness.StartFapolicyd(h.Lab, harness.FapolicydLoginRule+" && systemctl enable --quiet --no-reload fapolicyd")
	}
	if s.outbound && s.profile() == "default" {
		h.sh("apt-get update -qq && apt-get install -qq --no-install-recommends curl")
	}
	if s.outbound {
		h.startServer()
	}

	return h
}

// applyCISRole hardens the host with Volant, and leaves it without an agent. The role takes away
// sudo without a password, so the login is then ops.
func (h *host) applyCISRole() {
	h.T.Helper()
	role, err := filepath.Abs(*cisRole)
	if err != nil {
		h.T.Fatal(err)
	}

	h.inventory = filepath.Join(h.Dir, "inventory-ops.ini")
	h.Env = append(h.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	// The role's settings for containers leave the kernel alone, which is that of this machine.
	// Its rules for sudo, PAM and accounts run only if it does not know of the container.
	forContainers := "@" + filepath.Join(role, "vars", "is_container.yml")
	out, code := h.Run(20*time.Minute, "volant", "playbook", "-i", h.inventory, "cis.yml",
		"-e", forContainers, "-e", `{"system_is_container": false}`, "-e", "cis_role="+role)
	h.Want(out, code, 0)
	h.T.Logf("the CIS role: %s", harness.Recap(out)[h.name])
	h.wantOutput("cat /etc/sudoers.d/deploy", "deploy ALL=(ALL) PASSWD: ALL")

	h.mustVolant("agent", "uninstall", "-i", h.inventory, "--become", h.name)
	out, code = h.Run(h.limit, "volant-lab", "reboot", "--dir", h.Dir, h.name)
	h.Want(out, code, 0)
}

// startServer starts a server with a relay, and makes the controller use its enrolled hosts.
func (h *host) startServer() {
	h.T.Helper()
	relay := fmt.Sprintf("%s:%d", h.controllerAddress(), freeport.Address(h.T).Port)
	settings := fmt.Sprintf("listen: 127.0.0.1:0\nrelay: {listen: '%s', address: '%[1]s'}\n", relay)
	h.serverDir = filepath.Dir(h.File("server/server.yml", settings))
	if err := os.Chmod(h.serverDir, 0o700); err != nil {
		h.T.Fatal(err)
	}

	command := harness.ServerCommand(h.serverDir)
	command.Env = harness.ServerEnviron(h.Home)
	h.server = harness.StartServer(h.T, command)
	h.admin = harness.ServerLogin(h.T, &http.Client{}, h.server.URL+h.server.FirstLink(), "ana")

	h.inventory = filepath.Join(h.serverDir, "enrolled.yml")
	h.Env = append(h.Env, "VOLANT_STATE_DIR="+h.serverDir)
}

func (h *host) controllerAddress() string {
	h.T.Helper()

	return h.sh(`awk '$2 == "controller" { print $1 }' /etc/hosts`)
}

// login returns the account that the controller logs in to.
func (h *host) login() string {
	if h.system == hardenedCIS {
		return "ops"
	}

	return "deploy"
}

// sh runs a script as root, without Volant, and returns its output. The script must succeed.
func (h *host) sh(script string) string {
	h.T.Helper()

	return h.MustExec(h.name, script)
}

func (h *host) wantOutput(script, want string) {
	h.T.Helper()
	if got := h.sh(script); got != want {
		h.T.Fatalf("expected %s to print %q, got %q", script, want, got)
	}
}

func (h *host) volant(args ...string) (string, int) {
	h.T.Helper()

	return h.Run(h.limit, "volant", args...)
}

func (h *host) mustVolant(args ...string) string {
	h.T.Helper()
	out, code := h.volant(args...)
	h.Want(out, code, 0)

	return out
}

// play runs a playbook of testdata, which must succeed on the host.
func (h *host) play(playbook string) string {
	h.T.Helper()
	out := h.mustVolant("playbook", "-i", h.inventory, playbook)
	if harness.Recap(out)[h.name] == "" {
		h.T.Fatalf("expected %s to run on %s:\n%s", playbook, h.name, out)
	}

	return out
}

// touch asks Volant to create a file as root.
func (h *host) touch(path string) (string, int) {
	h.T.Helper()

	return h.volant("adhoc", "-i", h.inventory, h.name, "--become", "-a", "touch "+path)
}

// wantManaged expects a task to run as root, and returns the output of its run.
func (h *host) wantManaged() string {
	h.T.Helper()
	out, code := h.touch("/run/managed")
	h.Want(out, code, 0)
	h.wantOutput("stat -c %U /run/managed && rm /run/managed", "root")

	return out
}

// refused checks the result of a command against the expected outcome, and reports whether that is
// a refusal.
func (h *host) refused(out string, code int) bool {
	h.T.Helper()
	if h.expected == works {
		h.Want(out, code, 0)

		return false
	}

	if code == 0 || !strings.Contains(out, string(h.expected)) {
		h.T.Fatalf("expected a refusal that says %q, got exit code %d:\n%s", h.expected, code, out)
	}

	return true
}

// listAgents prints the /proc directory of each agent that serves controllers.
const listAgents = `for process in /proc/[0-9]*; do
	case $(tr '\0' ' ' 2>/dev/null <$process/cmdline) in /*/volant-agen[t]*' serve --home '*) echo $process ;; esac
done`

// wantAgent waits until the host has one agent, which runs as the expected user.
func (h *host) wantAgent() {
	h.T.Helper()
	user := h.login()
	if h.outbound {
		user = "root"
	}

	h.wantOfAgent(`awk '/^Uid:/ { print $2 }' $agent/status`, h.sh("id -u "+user))
}

// wantOfAgent waits until a script prints want when it runs for each agent. $agent is the agent's
// directory in /proc.
func (h *host) wantOfAgent(script, want string) {
	h.T.Helper()
	script = "for agent in $(" + listAgents + "); do " + script + "; done"

	// A hardened host lets no user linger and ends a login's processes, so each run starts the
	// agent.
	if h.profile() == "hardened" && !h.outbound {
		h.mustVolant("adhoc", "-i", h.inventory, h.name, "--become", "-m", "shell", "-a", script+" >/run/inspected")
		h.wantOutput("cat /run/inspected", want)

		return
	}

	h.Within(h.name, script, want, h.limit)
}
