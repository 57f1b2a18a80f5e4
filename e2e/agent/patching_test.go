package agent

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/inspect/ask"
	"volant/e2e/harness"
)

var dnfProfile = flag.String("dnf.profile", "redhat", "the profile of the hosts with dnf: redhat or testing")

// patchedHost is a lab of one host on which questions are asked and contrib/patch.yml runs.
type patchedHost struct{ *harness.Lab }

func (h patchedHost) ask(question string, code int, want ...string) string {
	h.T.Helper()
	out, got := h.Run(time.Minute, "volant", "ask", "-i", h.Inventory(), "--become", question)
	h.Want(out, got, code, want...)
	return out
}

// wantUpdates compares the updates with want, and those that the package manager would show with
// the output of truth, which prints names and versions.
func (h patchedHost) wantUpdates(want, truth string, listsHeld bool) {
	h.T.Helper()
	out, code := h.Run(time.Minute, "volant", "ask", "-i", h.Inventory(), "--json", "updates")
	h.Want(out, code, 0)
	var result ask.Result
	if err := json.Unmarshal([]byte(out), &result); err != nil || len(result.Answers) != 1 || result.Answers[0].Details == nil {
		h.T.Fatalf("expected one answer with details, got %v:\n%s", err, out)
	}
	details := result.Answers[0].Details
	if got := strings.Join(details.Lines(), "\n"); got != want {
		h.T.Errorf("expected the updates\n%s\ngot\n%s", want, got)
	}
	var listed []string
	for _, u := range details.Updates {
		if u.Blocked == "" || (listsHeld && u.Blocked != "pinned") {
			listed = append(listed, u.Name+" "+u.Available)
		}
	}
	if got, want := strings.Join(listed, "\n"), h.MustExec("h1", truth); got != want {
		h.T.Errorf("expected the updates of the package manager\n%s\ngot\n%s", want, got)
	}
}

func (h patchedHost) patch(code int, want string, args ...string) string {
	h.T.Helper()
	playbook := filepath.Join(harness.Root(h.T), "contrib", "patch.yml")
	out, got := h.Run(3*time.Minute, "volant", append([]string{"playbook", "-i", h.Inventory(), playbook}, args...)...)
	h.Want(out, got, code, want)
	return out
}

func (h patchedHost) wantAutomaticMark(name string) {
	h.T.Helper()
	if got := h.MustExec("h1", "apt-mark showauto "+name); got != name {
		h.T.Errorf("expected %s to stay marked as automatically installed, got %q", name, got)
	}
}

// wantOnlyInstalledUnitsToRestart patches a host that runs a purged, a masked and a oneshot unit.
// A fourth unit has no main process, like that of an init script. A fifth must not restart,
// because a part of an exempt unit requires it. Neither must the job of a timer, nor a unit that a
// local oneshot unit requires.
func (h patchedHost) wantOnlyInstalledUnitsToRestart() {
	h.T.Helper()
	h.MustExec("h1", `set -e; cd /usr/lib/systemd/system; cp /usr/bin/sleep /opt/leftover
		printf '[Service]\nType=exec\nExecStart=/opt/leftover infinity\n' | tee masked.service >purged.service
		cp /usr/bin/tail /opt/legacy
		printf '[Service]\nType=forking\nGuessMainPID=no\nExecStart=/sbin/start-stop-daemon -Sbx /opt/legacy -- -f /etc/passwd\n' >legacy.service
		systemctl start legacy; until pidof legacy; do sleep 0.1; done; cp --remove-destination /usr/bin/tail /opt/legacy
		printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/sbin/start-stop-daemon -Sbx /opt/leftover infinity\n' >once.service
		systemctl start once; until pidof leftover; do sleep 0.1; done
		cp masked.service required.service
		cp masked.service taping.service; printf '[Timer]\nOnActiveSec=1d\n' >taping.timer; systemctl start taping.timer taping
		printf '[Unit]\nRequires=required.service\nPartOf=exempt.service\n[Service]\nExecStart=/bin/sleep infinity\n' >part.service
		cp masked.service seeded.service
		printf '[Unit]\nRequires=seeded.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n' >/etc/systemd/system/seed.service
		systemctl start masked purged required part seed; systemctl mask masked; rm purged.service; cp --remove-destination /usr/bin/sleep /opt/leftover`)
	out := h.patch(2, "Still running old code: masked.service, once.service, seeded.service. ", "-e", `{"patch_no_restart": ["purged", "exempt"]}`)
	h.Want(out, 0, 0, "changed=1 ", "item=legacy.service", "left on old code: purged.service, required.service, taping.service.")
	h.MustExec("h1", "systemctl stop masked purged legacy once required taping.timer taping seeded")
}

// wantRestartsOnlyWithValidConfiguration replaces sshd and the program of the service managers.
func (h patchedHost) wantRestartsOnlyWithValidConfiguration() {
	h.T.Helper()
	h.MustExec("h1", `set -e; systemctl start user@1000
		for f in /usr/sbin/sshd /usr/lib/systemd/systemd; do cp $f $f.new; mv $f.new $f; done
		echo 'Prot 22' >/etc/ssh/sshd_config.d/typo.conf`)
	h.ask("outdated services", 0, "yes", "user@1000")
	h.Want(h.patch(2, "Bad configuration option: Prot"), 0, 0, "changed=0 ")
	h.MustExec("h1", "touch /run/reboot-required")
	h.Want(h.patch(2, "Bad configuration option: Prot", "-e", `{"patch_no_restart": ["ssh"]}`), 0, 0, "changed=0 ")
	h.MustExec("h1", `systemctl is-active ssh && rm /etc/ssh/sshd_config.d/typo.conf
		printf '[Install]\nWantedBy=multi-user.target\n' >>/etc/systemd/system/daemon.service; systemctl daemon-reload`)
	h.patch(2, "not enabled: daemon.service.")
	h.MustExec("h1", "rm /run/reboot-required")

	h.wantServerWithTitleToBeOutdated()
	const ownTest = `{"patch_config_tests": {"titled": "ls /run/valid"}}`
	h.Want(h.patch(2, "cannot access '/run/valid'", "-e", ownTest), 0, 0, "changed=0 ")
	h.MustExec("h1", "touch /run/valid")
	h.Want(h.patch(0, "item=ssh.service", "-e", ownTest), 0, 0, "item=titled.service", "item=quote.service", "item=queue.service")
	h.MustExec("h1", "systemctl stop titled quote queue")
}

// wantServerWithTitleToBeOutdated replaces the script of a server that overwrites its command line.
// It also replaces indirect dependencies of imitated Node.js and PHP services.
func (h patchedHost) wantServerWithTitleToBeOutdated() {
	h.T.Helper()
	h.MustExec("h1", `set -e; printf '#!/usr/bin/perl\n$0 = "web master"; sleep' >/opt/titled; chmod +x /opt/titled
		printf '[Service]\nExecStart=/opt/titled\n' >/etc/systemd/system/titled.service
		cd /opt; mkdir -p node_modules/web /usr/share/nodejs/rates; cp /usr/bin/tail node
		echo "require('web/part')" >quote.js; echo '{"dependencies": {"rates": "1"}}' >node_modules/web/package.json
		printf '[Service]\nExecStart=/opt/node -f /opt/quote.js\n' >/etc/systemd/system/quote.service
		mkdir -p /usr/share/php; cp /usr/bin/tail php
		echo "require __DIR__.'/../opt/boot.php';" >queue.php; echo "require 'Log.php';" >boot.php
		printf '[Service]\nExecStart=/opt/php -f /opt/queue.php\n' >/etc/systemd/system/queue.service
		systemctl start titled quote queue; sleep 2.1 # start times are rounded
		sed -i s/web/www/ /opt/titled; touch /usr/share/nodejs/rates/package.json /usr/share/php/Log.php`)
	h.ask("outdated services contains titled and outdated services contains quote and outdated services contains queue", 0, "yes")
}

// wantConflictToFailPatch names an update that apt can install only by removing another package.
func (h patchedHost) wantConflictToFailPatch(repository *harness.Repository) {
	h.T.Helper()
	repository.Publish(harness.Package{Name: "library", Version: "1"}, harness.Package{Name: "client", Version: "1", Requires: []string{"library (= 1)"}})
	h.MustExec("h1", "apt-get -qq update && apt-get -qq install client")
	repository.Publish(harness.Package{Name: "library", Version: "2"})

	h.patch(2, "not in patch_ignore_held: library.", "-e", `{"patch_packages": ["library"]}`)
	if got := h.MustExec("h1", "dpkg-query -W -f '${Status}' client"); got != "install ok installed" {
		h.T.Errorf("expected client to stay installed, got %q", got)
	}
	h.wantAutomaticMark("library")
}

// wantPlanToApplyWithLockoutGuard applies a plan of tasks that also run in check mode.
func (h patchedHost) wantPlanToApplyWithLockoutGuard(repository *harness.Repository) {
	h.T.Helper()
	repository.Publish(harness.Package{Name: "guarded", Version: "1"})
	h.MustExec("h1", "apt-get -qq update && apt-get -qq install guarded")
	repository.Publish(harness.Package{Name: "guarded", Version: "2"})
	saved := h.File("guarded.plan", "")
	out, code := h.Run(3*time.Minute, "volant", "plan", "-i", h.Inventory(), filepath.Join(harness.Root(h.T), "contrib", "patch.yml"), "--out", saved)
	h.Want(out, code, 0, "guarded  1 -> 2", "> restart", "! reboot")
	if lines := strings.Count(out, "\n"); lines > 15 || strings.Contains(out, "force_apt_get") {
		h.T.Errorf("expected a short plan without the options of apt, got:\n%s", out)
	}
	h.MustExec("h1", "systemd-run -u later sleep infinity") // the plan does not depend on the running units
	out, code = h.Run(3*time.Minute, "volant", "apply", saved, "--revert-on-lockout", "5m")
	h.Want(out, code, 0, "changed=1 ")
	h.MustExec("h1", "systemctl stop later")
}

// wantSecurityPlanToUseFreshLists plans a security update that the host's lists do not have.
func (h patchedHost) wantSecurityPlanToUseFreshLists() {
	h.T.Helper()
	h.MustExec("h1", "rm /var/lib/apt/lists/_srv_security*")
	playbook := filepath.Join(harness.Root(h.T), "contrib", "patch.yml")
	out, code := h.Run(3*time.Minute, "volant", "plan", "-i", h.Inventory(), playbook, "-e", "patch_security_only=true")
	h.Want(out, code, 0, "fixed  1 -> 3")
	h.MustExec("h1", "! ls /var/lib/apt/lists/_srv_security*")
}

// wantOtherNamesToBeRefused applies a plan whose list of packages grows when the package lists are
// refreshed. The task must not succeed without its planned upgrade.
func (h patchedHost) wantOtherNamesToBeRefused() {
	h.T.Helper()
	h.MustExec("h1", "touch /var/lib/apt/lists/removed-by-refresh")
	site := h.File("names.yml", `[{hosts: all, gather_facts: false, become: true, tasks: [
  {apt: {update_cache: true}, changed_when: false},
  {shell: echo library; test -e /var/lib/apt/lists/removed-by-refresh || echo fixed, register: names, changed_when: false, check_mode: false},
  {apt: {name: "{{ names.stdout_lines }}", state: latest}}]}]`)
	out, code := h.Run(3*time.Minute, "volant", "plan", "-i", h.Inventory(), site, "--out", site+".plan")
	h.Want(out, code, 0, "library  1 -> 2")
	out, code = h.Run(3*time.Minute, "volant", "apply", site+".plan")
	h.Want(out, code, 2, "does not list it with these arguments")
}

// wantInterruptToFinishInstallation interrupts a run while the script of a package is running.
func (h patchedHost) wantInterruptToFinishInstallation(repository *harness.Repository) {
	h.T.Helper()
	repository.Publish(harness.Package{Name: "slow", Version: "1", Script: "touch /run/slow; until [ -e /run/go ]; do sleep 0.2; done; sleep 3"})
	site := h.File("slow.yml", "[{hosts: all, gather_facts: false, become: true, tasks: [apt: {name: slow, update_cache: true}, pause: {minutes: 10}]}]")
	scriptRuns := func() bool {
		_, code := h.Exec("h1", "test -e /run/slow && touch /run/go")
		return code == 0
	}

	out, code := h.Interrupted(scriptRuns, "playbook", "-i", h.Inventory(), site)
	h.Want(out, code, 99)
	if got := h.MustExec("h1", "dpkg-query -W -f '${Status}' slow; dpkg --audit"); got != "install ok installed" {
		h.T.Errorf("expected the installation to finish, got %q after:\n%s", got, out)
	}
}

// wantTimeoutToSparePackageManager has a script time out during an installation. The rest of the
// script is stopped.
func (h patchedHost) wantTimeoutToSparePackageManager(repository *harness.Repository) {
	h.T.Helper()
	repository.Publish(harness.Package{Name: "late", Version: "1", Script: "sleep 4"})
	h.MustExec("h1", "apt-get -qq update")
	out, code := h.Playbook("[{hosts: all, gather_facts: false, become: true, tasks: [ping: {}, {shell: apt-get -y install late; sleep 600, timeout: 3}]}]")
	h.Want(out, code, 2, "Timed out after 3 second")
	h.Eventually("h1", "dpkg-query -W -f '${Status}' late; pgrep -f 'sleep [6]00'; true", "install ok installed")
}

// wantBrokenServicesToFailPatch installs an update after which a service crashes repeatedly. After
// the next, one fails, one exits and an enabled socket stops. Three others end as well, as a job, a
// worker and a socket-activated service may.
func (h patchedHost) wantBrokenServicesToFailPatch(repository *harness.Repository) {
	h.T.Helper()
	h.MustExec("h1", `set -e; cd /etc/systemd/system
		for name in crashes exits activated; do
			echo 'exec sleep infinity' >/opt/$name
			printf '[Service]\nExecStart=/bin/sh /opt/%s\nRestart=on-failure\n[Install]\nWantedBy=multi-user.target\n' $name >$name.service
		done
		printf '[Socket]\nListenStream=/run/activated\n' >activated.socket
		printf '[Socket]\nListenStream=/run/port\nAccept=yes\n[Install]\nWantedBy=sockets.target\n' >port.socket
		systemctl enable --now port.socket crashes exits
		systemd-run -u worker -p Restart=always -p StartLimitIntervalSec=0 sleep 0.5
		systemctl start activated.socket; systemctl start activated; systemd-run -u job sleep infinity`)
	const onlyDaemon = `{"patch_packages": ["daemon"]}`
	repository.Publish(harness.Package{Name: "daemon", Version: "2.1", Script: "echo 'sleep 2; exit 1' >/opt/crashes; systemctl restart crashes"})
	h.patch(2, "crashes.service", "-e", onlyDaemon)
	h.MustExec("h1", "systemctl disable --now crashes; systemctl reset-failed crashes; true")

	repository.Publish(harness.Package{Name: "daemon", Version: "3", Script: `cp /usr/bin/false /opt/new && mv /opt/new /opt/daemon
		echo >/opt/exits; systemctl restart exits; systemctl stop activated job port.socket`})
	_, problems, _ := strings.Cut(h.patch(2, "Failed or restarting: daemon.service.", "-e", onlyDaemon), "fatal: ")
	h.Want(problems, 0, 0, "exits.service", "port.socket")
	for _, unit := range []string{"activated.service", "job.service", "worker.service"} {
		if strings.Contains(problems, unit) {
			h.T.Errorf("expected %s to be allowed to end, got:\n%s", unit, problems)
		}
	}
	h.MustExec("h1", "systemctl stop worker; systemctl start port.socket")
}

// wantContinueToFinishInstallation applies a plan of two upgrades, one of whose scripts fails until
// the host is repaired.
func (h patchedHost) wantContinueToFinishInstallation(repository *harness.Repository) {
	h.T.Helper()
	repository.Publish(harness.Package{Name: "late", Version: "2", Script: "test -e /run/repaired"}, harness.Package{Name: "slow", Version: "2"})
	site := h.File("continue.yml", `[{hosts: all, gather_facts: false, become: true, handlers: [{name: h, command: touch /run/notified}],
  tasks: [{apt: {name: [late, slow], state: latest, only_upgrade: true, update_cache: true}, notify: h}]}]`)
	volant := func(code int, want string, args ...string) {
		h.T.Helper()
		out, got := h.Run(3*time.Minute, "volant", args...)
		h.Want(out, got, code, want)
	}

	volant(0, "1 -> 2", "plan", "-i", h.Inventory(), site, "--out", site+".plan")
	volant(2, "error processing package late", "apply", site+".plan")
	h.MustExec("h1", "touch /run/repaired")
	volant(0, "changed=2", "apply", site+".plan", "--continue")
	if got := h.MustExec("h1", "rm /run/notified && dpkg-query -W -f '${Status} ${Version}' late"); got != "install ok installed 2" {
		h.T.Errorf("expected the installation to finish, got %q", got)
	}
}

// wantSplitPackageToBeUpgraded applies the plan of a security update whose new dependency obsoletes
// the old version.
func (h patchedHost) wantSplitPackageToBeUpgraded(repository *harness.Repository) {
	h.T.Helper()
	repository.Publish(harness.Package{Name: "split", Version: "1"})
	h.MustExec("h1", "dnf -qy --refresh install split")
	repository.Publish(
		harness.Package{Name: "split", Version: "2", Security: true, Requires: []string{"split-core"}},
		harness.Package{Name: "split-core", Version: "2", Obsoletes: []string{"split < 2"}},
	)
	site := h.File("split.yml", `[{hosts: all, gather_facts: false, become: true,
  tasks: [dnf: {name: '*', state: latest, security: true, update_cache: true}]}]`)

	out, code := h.Run(3*time.Minute, "volant", "plan", "-i", h.Inventory(), site, "--out", site+".plan")
	h.Want(out, code, 0, "split  1-1 -> 2-1")
	out, code = h.Run(3*time.Minute, "volant", "apply", site+".plan")
	h.Want(out, code, 0, "changed=1")
	h.MustExec("h1", "rpm -q split-2 split-core-2 && dnf -q --refresh makecache")
}

// wantPartlyExcludedUpdateToFailPatch excludes only the later of two security updates.
func (h patchedHost) wantPartlyExcludedUpdateToFailPatch(repository *harness.Repository) {
	h.T.Helper()
	repository.Publish(harness.Package{Name: "split", Version: "3", Security: true}, harness.Package{Name: "split", Version: "4", Security: true})
	h.MustExec("h1", "sed -i 's/^excludepkgs=held$/&,split-4*/' /etc/dnf/dnf.conf")
	h.patch(2, "not in patch_ignore_held: split.", "-e", "patch_security_only=true")
	if *dnfProfile == "redhat" { // dnf5 considers only the latest advisory
		h.MustExec("h1", "rpm -q split-3")
	}
	h.MustExec("h1", `sed -i 's/,split-4.$//' /etc/dnf/dnf.conf && dnf -qy upgrade split`)
}

// files describes the state of the package managers. It leaves out the ctime, which changes when
// dnf caches the checksum of a list in an extended attribute.
func (h patchedHost) files() string {
	return h.MustExec("h1", `find /var/cache/apt /var/cache/*dnf* /var/lib/apt /var/lib/dnf /var/log/apt /var/log/dnf* -printf '%p %T@ %s\n' 2>/dev/null | sort`)
}

func TestAptUpdatesAreFoundAndPatched(t *testing.T) {
	h := patchedHost{harness.ParallelHost(t)}
	h.MustExec("h1", "rm /etc/apt/sources.list")
	repository := h.AptRepository("h1")
	h.ask("updates", 4, "is missing")

	for _, name := range []string{"fixed", "held", "kept", "pinned"} {
		repository.Publish(harness.Package{Name: name, Version: "1"})
	}
	install := "cp /usr/bin/sleep /opt/new && mv /opt/new /opt/daemon"
	repository.Publish(harness.Package{Name: "daemon", Version: "1", Script: install})
	h.MustExec("h1", `set -e; apt-get -qq update; apt-get -qq install daemon fixed held kept pinned; apt-mark hold held
		printf 'Package: pinned\nPin: version 1\nPin-Priority: 1001\n' >/etc/apt/preferences.d/test
		printf '[Service]\nExecStart=/opt/daemon infinity\n' >/etc/systemd/system/daemon.service; systemctl start daemon`)
	h.ask("not updates and not reboot required and not outdated services", 0, "1 of 1 host match")
	h.ask("security updates", 4, "no source of security updates")

	// Version 2 of "fixed" is a security update, which version 3 supersedes.
	repository.Publish(
		harness.Package{Name: "daemon", Version: "2", Script: install}, harness.Package{Name: "fixed", Version: "2"},
		harness.Package{Name: "fixed", Version: "3"}, harness.Package{Name: "held", Version: "2"},
		harness.Package{Name: "kept", Version: "2", Requires: []string{"absent"}}, harness.Package{Name: "pinned", Version: "2"},
	)
	h.MustExec("h1", `set -e; apt-get -qq update; mkdir /srv/security; cd /srv/security; apt-cache show fixed=2 >Packages
		printf 'Suite: test-security\nDate: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" $(sha256sum <Packages | cut -c -64) $(wc -c <Packages) >Release
		echo 'deb [trusted=yes] file:/srv/security ./' >/etc/apt/sources.list.d/security.list; apt-get -qq update`)
	before := h.files()
	h.ask("security updates", 0, "yes", "1 security update: fixed")
	h.ask("security updates contains daemon", 0, `no security updates matching "daemon"`)
	if after := h.files(); after != before {
		t.Errorf("expected the question to change no file, got\n%s\ninstead of\n%s", after, before)
	}
	h.wantUpdates("daemon (all) 1 -> 2\nfixed (all) 1 -> 3, security\nheld (all) 1 -> 2, held\nkept (all) 1 -> 2, kept back\npinned (all) 1 -> 2, pinned",
		`apt list --upgradable 2>/dev/null | awk -F '[/ ]' '/upgradable/ { print $1, $3 }'`, true)

	h.MustExec("h1", "apt-mark hold fixed")
	h.patch(2, "not in patch_ignore_held: fixed.", "-e", "patch_security_only=true")
	h.MustExec("h1", "apt-mark unhold fixed && apt-mark auto fixed")
	h.wantSecurityPlanToUseFreshLists()
	h.patch(0, "changed=1 ", "-e", "patch_security_only=true")
	h.wantAutomaticMark("fixed")
	h.ask("updates and not security updates", 0, "yes", "2 updates: daemon, kept (kept back)")
	h.MustExec("h1", "apt-get -qq install daemon")
	h.ask("outdated services", 0, "yes", "1 outdated service: daemon")
	h.ask("outdated services contains ssh", 0, `no outdated services matching "ssh"`)
	h.wantOnlyInstalledUnitsToRestart()
	h.wantRestartsOnlyWithValidConfiguration()
	h.ask("outdated services", 0, "no outdated services")
	h.Want(h.patch(0, "changed=0 "), 0, 0, "kept back: held, kept, pinned.")
	h.wantPlanToApplyWithLockoutGuard(repository)

	h.wantConflictToFailPatch(repository)
	h.wantOtherNamesToBeRefused()
	h.wantBrokenServicesToFailPatch(repository)
	h.patch(2, "Failed or restarting: daemon.service.") // a second attempt does not excuse it
	h.patch(0, "failed=0", "-e", `{"patch_ignore_failed": ["daemon"]}`)
	h.patch(2, "Unknown variables: patch_reboots.", "-e", "patch_reboots=false", "-e", `{"patch_ignore_edited": ["cups"]}`)
	h.patch(2, "no package matches fxied", "-e", `{"patch_packages": ["fixed", "fxied"], "patch_security_only": true}`)
	h.patch(2, "must be true or false", "-e", "patch_security_only=ture")
	h.patch(2, "names without versions", "-e", `{"patch_packages": ["fixed=3"], "patch_security_only": true}`)
	h.wantInterruptToFinishInstallation(repository)
	h.wantTimeoutToSparePackageManager(repository)
	h.wantContinueToFinishInstallation(repository)

	h.MustExec("h1", "apt-get -qq update; sed -i 's,DIRECT,http://127.0.0.1:1,' /etc/apt/apt.conf.d/99test; apt-get -qq -o Acquire::Retries=0 update")
	h.ask("security updates", 4, "the last refresh of the package lists failed")
	h.MustExec("h1", "sed -i 's,http://127.0.0.1:1,DIRECT,' /etc/apt/apt.conf.d/99test; apt-get -qq update")
	h.ask("security updates", 0, "no security updates")

	h.MustExec("h1", "cd /tmp && apt-get -qq download fixed && dpkg --unpack fixed_3_all.deb")
	h.ask("fixed older than 4", 4, "fixed 3 is only partly installed")
	h.MustExec("h1", "dpkg --configure fixed")
	h.ask("glibc older than 99", 4, "source package", "libc6 2.")

	h.MustExec("h1", "touch -d '30 days ago' /var/lib/apt/lists/partial")
	h.ask("updates", 4, "days old")
	out, code := h.Run(time.Minute, "volant", "ask", "-i", h.Inventory(), "outdated services")
	h.Want(out, code, 4, "requires become")

	h.MustExec("h1", "mkdir -p /var/cache/volant-packages/rollout/files && touch -d tomorrow /var/cache/volant-packages/rollout/lock")
	out, code = h.Run(time.Minute, "volant", "agent", "uninstall", "-i", h.Inventory(), "all")
	h.Want(out, code, 0)
	h.MustExec("h1", "! ls /var/cache/volant-packages")
}

func TestDnfUpdatesAreFoundAndPatched(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	h := patchedHost{harness.ProfileLab(t, *dnfProfile, 1)}
	repository := h.DNFRepository("h1")
	h.ask("updates", 4, "is missing")

	repository.Publish(harness.Package{Name: "fixed", Version: "1"}, harness.Package{Name: "held", Version: "1"})
	h.MustExec("h1", "dnf -qy install fixed held && echo excludepkgs=held >>/etc/dnf/dnf.conf")
	playbook := filepath.Join(harness.Root(t), "contrib", "patch.yml")
	const listCache = `find /var/cache/*dnf* -printf '%p %T@\n' | sort`
	cache := h.MustExec("h1", listCache)
	out, code := h.Run(3*time.Minute, "volant", "plan", "-i", h.Inventory(), playbook, "-e", "patch_security_only=true")
	h.Want(out, code, 2, "no security advisories")
	if after := h.MustExec("h1", listCache); after != cache {
		t.Errorf("expected the plan to leave dnf's cache, got\n%s\ninstead of\n%s", after, cache)
	}
	// The advisory for the installed version of "held" does not make its update a security update.
	repository.Publish(
		harness.Package{Name: "fixed", Version: "2", Security: true}, harness.Package{Name: "fixed", Version: "3"},
		harness.Package{Name: "held", Version: "1", Security: true}, harness.Package{Name: "held", Version: "2"},
	)
	h.MustExec("h1", "dnf -q --refresh makecache")
	before := h.files()
	h.ask("security updates", 0, "yes", "1 security update: fixed")
	if after := h.files(); after != before {
		t.Errorf("expected the question to change no file, got\n%s\ninstead of\n%s", after, before)
	}
	want := "fixed (noarch) 1-1 -> 3-1, security since 2024-01-01\nheld (noarch) 1-1 -> 2-1, held\nlab-tool (noarch) 1.0-1 -> 2.0-1"
	h.wantUpdates(want, `dnf -qC check-update | awk '/noarch/ { sub(/.noarch/, ""); print $1, $2 }'`, false)

	h.Want(h.patch(0, "changed=1 ", "-e", "patch_security_only=true"), 0, 0, "kept back: held.")
	if got := h.MustExec("h1", "rpm -q fixed lab-tool"); strings.Contains(got, "fixed-1-1") || !strings.Contains(got, "lab-tool-1.0") {
		t.Errorf("expected only the security update to be installed, got %s", got)
	}
	h.wantSplitPackageToBeUpgraded(repository)
	h.wantPartlyExcludedUpdateToFailPatch(repository)
	h.MustExec("h1", "touch -d '30 days ago' /var/cache/*dnf*/test-*/repodata/*")
	h.ask("updates", 4, "days old")

	// dnf reports success although a script has failed. With rpm 6 it fails, but only once.
	repository.Publish(harness.Package{Name: "fixed", Version: "3.1", Script: "test -e /run/repaired"})
	if *dnfProfile == "testing" {
		h.patch(2, "Failed to install some of the specified packages", "-e", `{"patch_packages": ["fixed"]}`)
	}
	h.patch(2, "Partly installed: fixed.", "-e", `{"patch_packages": ["fixed"]}`)
	h.MustExec("h1", "touch /run/repaired && dnf -qy reinstall fixed")

	// One update lacks a dependency, one is excluded, and an upgrade has left the old version.
	repository.Publish(harness.Package{Name: "fixed", Version: "4", Security: true, Requires: []string{"absent"}})
	h.MustExec("h1", "rpm --install --justdb --force $(find /srv/rpm -name 'lab-tool-2.0*')")
	h.patch(2, "not in patch_ignore_held: fixed, held. Partly installed: lab-tool.", "-e", `{"patch_packages": ["fix*", "held.noarch"]}`)

	// A preferred repository has only the installed version.
	repository.Publish(harness.Package{Name: "lab-tool", Version: "3", Security: true})
	h.MustExec("h1", `sed -i '/^\[lab\]/a priority=1' /etc/yum.repos.d/*.repo && dnf -q --refresh makecache`)
	h.ask("security updates contains lab-tool", 0, "lab-tool (held)")

	h.patch(2, "no package matches fxied", "-e", `{"patch_packages": ["held", "fxied"]}`)
	h.patch(2, "no package matches Fixed", "-e", `{"patch_packages": ["hel?", "Fixed"]}`)
	h.MustExec("h1", "echo skip_if_unavailable=True >>/etc/yum.repos.d/test.repo")
	if err := os.RemoveAll(filepath.Join(filepath.Dir(repository.File("fixed", "1")), "..", "repodata")); err != nil {
		t.Fatal(err)
	}
	h.patch(2, "Failed to download metadata")
	site := h.File("latest.yml", "[{hosts: all, gather_facts: false, become: true, tasks: [dnf: {name: '*', state: latest, update_cache: true}]}]")
	out, code = h.Run(time.Minute, "volant", "plan", "-i", h.Inventory(), site)
	h.Want(out, code, 0, "dnf has skipped unavailable repositories: test.")
}

func TestServersWithInvalidConfigurationAreNotRestarted(t *testing.T) {
	h := patchedHost{harness.ParallelHost(t)}
	h.MustExec("h1", `set -e; apt-get -qq update; export DEBIAN_FRONTEND=noninteractive
		apt-get -qq install --no-install-recommends apache2 bind9 haproxy >/dev/null
		echo 'Listen 8080' >/etc/apache2/ports.conf; systemctl restart apache2
		apt-get -qq install --no-install-recommends nginx >/dev/null
		cd /etc/bind; printf '$TTL 60\n@ SOA ns root 1 60 60 60 60\n@ NS ns\nns A 10.0.0.1\n' >db.test
		echo 'zone "example.test" { type primary; file "/etc/bind/db.test"; };' >>named.conf.local
		echo 'options { directory "/var/cache/bind"; recursion no; dnssec-validation no; notify no; };' >named.conf.options
		printf 'listen web\n  bind :8081\n' >>/etc/haproxy/haproxy.cfg
		systemctl restart haproxy named nginx; rm /etc/apt/sources.list
		for f in /usr/sbin/haproxy /usr/sbin/named /usr/sbin/nginx /usr/sbin/apache2; do cp $f $f.new; mv $f.new $f; done`)
	repository := h.AptRepository("h1")
	repository.Publish(harness.Package{Name: "tool", Version: "1"})
	h.MustExec("h1", "apt-get -qq update && apt-get -qq install tool")

	const files = "/etc/bind/db.test /etc/nginx/conf.d/test.conf /etc/apache2/conf-enabled/test.conf /etc/haproxy/haproxy.cfg"
	h.MustExec("h1", "echo broken | tee -a "+files)
	wantRefusal := func() {
		t.Helper()
		out := h.patch(2, "changed=0 ")
		for _, server := range []string{"apache2", "haproxy", "named", "nginx"} {
			h.Want(out, 0, 0, "failed: [h1] (item="+server+")")
		}
	}
	wantRefusal()
	repository.Publish(harness.Package{Name: "tool", Version: "2"})
	wantRefusal()

	h.MustExec("h1", "sed -i '$d' "+files)
	h.Want(h.patch(0, "item=named.service"), 0, 0, "item=nginx.service", "item=apache2.service", "item=haproxy.service")
}
