package agent

import (
	"path/filepath"
	"testing"
	"time"

	"volant/e2e/harness"
)

// replaceDaemon makes the service of startDaemon outdated.
const replaceDaemon = "cp /usr/bin/sleep /opt/new && mv /opt/new /opt/daemon"

func (h patchedHost) startDaemon() {
	h.T.Helper()
	h.MustExec("h1", replaceDaemon+`
		printf '[Service]\nType=exec\nExecStart=/opt/daemon infinity\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/daemon.service
		systemctl enable -q --now daemon`)
}

// patchWithCore is patch under ansible-core.
func (h patchedHost) patchWithCore(code int, want string, args ...string) string {
	h.T.Helper()
	program, playbook := filepath.Join(harness.Reference(h.T), "bin", "ansible-playbook"), filepath.Join(harness.Root(h.T), "contrib", "patch.yml")
	out, got := h.Run(5*time.Minute, program, append([]string{"-i", h.Inventory(), playbook}, args...)...)
	h.Want(out, got, code, want)
	return out
}

func TestPlanOfPatchHasRestartsAndRebootsWithoutUpdates(t *testing.T) {
	h := patchedHost{harness.ParallelHost(t)}
	h.MustExec("h1", "rm /etc/apt/sources.list")
	repository := h.AptRepository("h1")
	repository.Publish(harness.Package{Name: "tool", Version: "1"})
	h.startDaemon()
	plan := func(want string, args ...string) string {
		t.Helper()
		saved, playbook := h.File("patch.plan", ""), filepath.Join(harness.Root(t), "contrib", "patch.yml")
		out, code := h.Run(3*time.Minute, "volant", append([]string{"plan", "-i", h.Inventory(), playbook, "--out", saved}, args...)...)
		h.Want(out, code, 0, want)
		return saved
	}
	apply := func(saved string, args ...string) {
		t.Helper()
		out, code := h.Run(5*time.Minute, "volant", append([]string{"apply", saved}, args...)...)
		h.Want(out, code, 0, "changed=1 ")
	}
	plan("No changes.")

	h.MustExec("h1", replaceDaemon)
	apply(plan("> restart  daemon.service"))
	h.MustExec("h1", "touch /run/reboot-required")
	apply(plan("! reboot"))
	h.ask("no reboot required and no outdated services", 0, "1 of 1 host match")

	// An update that appears after the plan neither makes it stale nor fails the host.
	const named = `{"patch_packages": ["tool*"]}`
	repository.Publish(harness.Package{Name: "tools", Version: "1"})
	h.MustExec("h1", "apt-get -qq update && apt-get -qq install tool tools && apt-mark auto tool tools")
	repository.Publish(harness.Package{Name: "tool", Version: "2"})
	saved := plan("tool  1 -> 2", "-e", named)
	repository.Publish(harness.Package{Name: "tools", Version: "2"})
	apply(saved, "-e", named)
	h.wantAutomaticMark("tool")
	h.ask("updates", 0, "1 update: tools")
}

func TestPatchWithoutAgentUsesNeedrestart(t *testing.T) {
	h := patchedHost{harness.ParallelHost(t)}
	h.MustExec("h1", `set -e; apt-get -qq update; apt-get -qq install --no-install-recommends needrestart >/dev/null
		rm /etc/apt/sources.list; mv /usr/sbin/needrestart /root`)
	h.startDaemon()
	repository := h.AptRepository("h1")
	repository.Publish(harness.Package{Name: "daemon", Version: "1"}, harness.Package{Name: "fixed", Version: "1"})
	h.MustExec("h1", "apt-get -qq update && apt-get -qq install daemon fixed && apt-mark auto fixed")
	repository.Publish(harness.Package{Name: "daemon", Version: "2", Script: replaceDaemon}, harness.Package{Name: "fixed", Version: "2"})

	const lacksTool, agentless = "which a host without Volant's agent requires", "volant_agent=none"
	h.Want(h.patchWithCore(2, lacksTool), 0, 0, "changed=0 ")
	h.Want(h.patch(2, lacksTool, "-e", agentless), 0, 0, "changed=0 ")
	h.patchWithCore(2, "Unknown variables: patch_reboots.", "-e", "patch_reboots=false")
	h.MustExec("h1", "mv /root/needrestart /usr/sbin")

	h.MustExec("h1", `set -e; mkdir /srv/lab-security; cd /srv/lab-security; apt-cache show fixed=2 >Packages
		echo 'deb [trusted=yes] file:/srv/lab-security ./' >/etc/apt/sources.list.d/z.list`)
	h.patchWithCore(0, "changed=1 ", "-e", "patch_security_only=true")
	h.wantAutomaticMark("fixed")
	h.ask("updates", 0, "1 update: daemon")

	h.patchWithCore(0, "changed=1 ", "-e", `{"patch_no_restart": ["dae*"]}`)
	h.ask("outdated services", 0, "1 outdated service: daemon")
	h.patch(0, "changed: [h1] => (item=daemon.service)", "-e", agentless)
	h.MustExec("h1", replaceDaemon+" && touch /run/reboot-required")
	h.Want(h.patchWithCore(0, "A reboot is required", "-e", "patch_reboot=false"), 0, 0, "changed: [h1] => (item=daemon.service)")
	h.patchWithCore(0, "changed=1 ")
	h.ask("no reboot required and no outdated services", 0, "1 of 1 host match")

	h.MustExec("h1", "systemd-run -q --wait -u broken false; true")
	h.patchWithCore(2, "broken.service")
	h.patchWithCore(0, "changed=0 ", "-e", `{"patch_ignore_failed": ["broken"]}`)
}
