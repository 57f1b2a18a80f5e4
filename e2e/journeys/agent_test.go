package journeys

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testprogram"
	"volant/internal/testkit/testwait"
)

// install lets the first run install the agent, or enrolls the host as cloud-init would: as root
// and without a terminal.
func install(h *host) {
	h.wantOutput(listAgents, "")
	if h.outbound {
		h.enroll()
	}

	h.wantManaged()
	h.wantAgent()
}

func (h *host) enroll() {
	h.T.Helper()
	out := h.mustVolant("agent", "enroll", "--server-dir", h.serverDir, "--replace", h.name)
	command := regexp.MustCompile(`(?m)^.*/enrol/.*$`).FindString(out)
	if command == "" {
		h.T.Fatalf("expected an enrollment command:\n%s", out)
	}

	h.enrollment = h.sh(command)
	h.Want(h.enrollment, 0, 0, "This host is enrolled as "+h.name+" ")
}

// revoke takes the controller's access away as an administrator would, and gives it back.
func revoke(h *host) {
	h.wantManaged()

	var restore func()
	switch {
	case h.outbound:
		// The server drops the host from its inventory, so the run gets a copy.
		enrolled := h.inventory
		content, err := os.ReadFile(enrolled)
		if err != nil {
			h.T.Fatal(err)
		}
		h.inventory = h.File("server/former.yml", string(content))

		response := h.admin.Send(http.MethodDelete, h.server.URL+"/api/v2/enrolled-hosts/"+h.name, http.Header{}, "")
		if err := response.Err(); err != nil {
			h.T.Fatal(err)
		}
		restore = func() {
			h.inventory = enrolled
			h.enroll()
		}
	case h.profile() == "minimal":
		h.sh("mv ~deploy/.ssh/authorized_keys /root/revoked")
		restore = func() { h.sh("mv /root/revoked ~deploy/.ssh/authorized_keys") }
	default:
		h.sh(fmt.Sprintf("echo DenyUsers %s >%s && systemctl restart %s", h.login(), denyFile, h.sshdUnit()))
		restore = func() { h.sh("rm " + denyFile + " && systemctl restart " + h.sshdUnit()) }
	}
	if !h.outbound {
		testwait.Until(h.T, "the SSH server to refuse the login", func() bool { return strings.Contains(h.ssh(), "Permission denied") })
	}

	out, code := h.touch("/run/revoked")
	h.Want(out, code, 4, "UNREACHABLE")
	h.sh("test ! -e /run/revoked")

	restore()
	if !h.outbound {
		h.waitForSSH()
	}
	h.wantManaged()
}

const denyFile = "/etc/ssh/sshd_config.d/00-deny.conf"

func (h *host) sshdUnit() string {
	if h.profile() == "redhat" {
		return "sshd"
	}

	return "ssh"
}

// ssh logs in with OpenSSH's client, and returns what that prints.
func (h *host) ssh() string {
	cmd := exec.CommandContext(h.T.Context(), "ssh", "-F", filepath.Join(h.Dir, "ssh_config"), "-o", "BatchMode=yes",
		"-l", h.login(), h.name, "echo logged in")
	out, _ := cmd.CombinedOutput() // the output has the result

	return string(out)
}

func (h *host) waitForSSH() {
	h.T.Helper()
	testwait.Within(h.T, h.limit, "the SSH server to accept the login", func() bool { return strings.Contains(h.ssh(), "logged in") })
}

// reboot expects a play to continue after it has rebooted the host. Where the agent would not
// return, the enrollment must have said so.
func reboot(h *host) {
	if h.expected != works {
		h.Want(h.enrollment, 0, 0, string(h.expected))

		return
	}

	const bootID = "cat /proc/sys/kernel/random/boot_id"
	before := h.sh(bootID)
	h.play("reboot.yml")
	if h.sh(bootID) == before {
		h.T.Error("expected a new boot ID")
	}
	h.sh("test -e /run/rebooted")
	if h.system == fapolicydVM {
		h.Within(h.name, harness.RunUntrusted, "126", h.limit)
		h.wantManaged()
	}
	h.wantAgent()
}

// newerRelease is the number that testprogram.CopyAsLater gives a program.
const newerRelease = "9.9.9"

// buildNewerRelease returns a directory with this tree's programs as a later release. The
// controller of make installs the agent that is packed in it, so the test needs a plain build,
// which installs the agent beside it.
func buildNewerRelease(t *testing.T) string {
	t.Helper()
	dir, plain := t.TempDir(), filepath.Join(t.TempDir(), "volant")
	harness.Must(t, []string{"CGO_ENABLED=0"}, "go", "build", "-o", plain, "volant/cmd/volant")
	testprogram.CopyAsLater(t, plain, filepath.Join(dir, "volant"))
	testprogram.CopyAsLater(t, testprogram.Path(t, "volant-agent"), filepath.Join(dir, "volant-agent"))

	return dir
}

func upgradeAgent(h *host) {
	out, code := h.Run(h.limit, filepath.Join(h.newerBin, "volant"), "agent", "upgrade", "-i", h.inventory, h.name)
	h.Want(out, code, 0, newerRelease)

	h.wantOfAgent("$agent/exe version | grep -cF "+newerRelease, "1")
	h.wantManaged()
}

// listAgentFiles prints the files of agents, but not those of the lab or its rule for fapolicyd.
const listAgentFiles = `for dir in /etc /home /root /usr/local /var/lib /var/tmp /tmp /dev/shm; do
	[ ! -d $dir ] || find $dir -name '*volant*' ! -name '*volant-lab*' ! -name 25-volant.rules -prune
done`

func uninstall(h *host) {
	if h.sh(listAgentFiles) == "" {
		h.T.Fatal("expected to find the agent's files before the uninstallation")
	}

	if h.outbound {
		h.sh("/var/lib/volant-agent/bin/volant-agent uninstall")
	} else {
		h.mustVolant("agent", "uninstall", "-i", h.inventory, "--become", h.name)
	}

	h.Within(h.name, listAgents, "", h.limit)
	h.Within(h.name, listAgentFiles, "", h.limit)
}
