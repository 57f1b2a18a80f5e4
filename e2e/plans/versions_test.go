package plans

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
)

var versionProfiles = flag.String("versions.profiles", "", "run all cases of TestPackageVersions on these profiles, separated by commas")

// mirror is a host with a repository of its package manager.
type mirror struct {
	*site
	*harness.Repository
	isDNF bool
}

type pkg = harness.Package

func newMirror(t *testing.T, profile string) *mirror {
	t.Helper()
	m := &mirror{site: &site{Lab: harness.ProfileLab(t, profile, 1)}, isDNF: harness.HasDNF(profile)}
	m.site.File("ansible.cfg", "[defaults]\ngathering = explicit\ninventory = "+m.Inventory()+"\n")
	if m.isDNF {
		m.Repository = m.DNFRepository("h1")
	} else {
		m.MustExec("h1", "rm -f /etc/apt/sources.list /var/lib/apt/lists/*_*")
		m.Repository = m.AptRepository("h1")
	}
	return m
}

// pick returns the text for the host's package manager.
func (m *mirror) pick(apt, dnf string) string {
	if m.isDNF {
		return dnf
	}
	return apt
}

// install installs packages, and leaves the host with fresh lists.
func (m *mirror) install(names string) {
	m.T.Helper()
	m.MustExec("h1", m.pick("apt-get update && apt-get -o DPkg::Lock::Timeout=120 install -y ", "dnf --refresh install -y ")+names)
}

// planTasks saves the plan of some tasks, in which MODULE is apt or dnf. It must have the lines,
// in which -R is the release of an RPM package.
func (m *mirror) planTasks(tasks string, lines ...string) {
	m.T.Helper()
	m.site.File("site.yml", "[{hosts: all, become: true, tasks: ["+strings.ReplaceAll(tasks, "MODULE", m.pick("apt", "dnf"))+"]}]")
	out := m.volant("plan site.yml --out site.plan", 0)
	for _, line := range lines {
		if line = strings.ReplaceAll(line, "-R", m.pick("", "-1")); !strings.Contains(out, line) {
			m.T.Fatalf("expected %q in the plan, got:\n%s", line, out)
		}
	}
}

// expect checks pairs of a package and its version, and that no download is left.
func (m *mirror) expect(pairs ...string) {
	m.T.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := m.InstalledVersion("h1", pairs[i]); got != pairs[i+1] {
			m.T.Fatalf("expected version %q of %s, got %q", pairs[i+1], pairs[i], got)
		}
	}
	m.MustExec("h1", "! ls -R /var/cache/volant-packages")
}

// managerFiles lists the configuration and the lists of the package manager.
func (m *mirror) managerFiles() string {
	m.T.Helper()
	return m.MustExec("h1", "find "+m.pick("/etc/apt /var/lib/apt", "/etc/dnf /etc/yum.repos.d /var/cache/*dnf*")+" -type f -printf '%p %s %T@\\n' | sort")
}

func TestPackageVersions(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	profiles, cases := "default,redhat", []func(*mirror){upgradeInstallsPlannedVersions, pinnedVersionIsStale, droppedVersionIsStale, unconfiguredPackageIsShown}
	if *versionProfiles != "" {
		profiles = *versionProfiles
		cases = append(cases, heldPackageIsStale, supersededNameIsApplied, skippedRepositoryIsShown,
			loopsAndConstraints, removals, removedDependencyNeedsANewPlan, addedRepository,
			alteredDownloadIsStale, fullDiskIsStale, selectedUpgrades, backgroundTask, withoutFastPaths,
			localRepositoryAndOtherPython, lockedVersionIsStale, killedApply)
	}
	for profile := range strings.SplitSeq(profiles, ",") {
		t.Run(profile, func(t *testing.T) {
			t.Parallel()
			m := newMirror(t, profile)
			for _, run := range cases {
				run(m)
			}
		})
	}
}

func upgradeInstallsPlannedVersions(m *mirror) {
	m.Publish(pkg{Name: "demo", Version: "1"}, pkg{Name: "other", Version: "1"})
	m.install("demo other")
	m.volant("ask demo"+m.pick(":all", ".noarch")+" and not demo"+m.pick(":s390x", ".s390x"), 0, "1 of 1 host")
	m.Publish(pkg{Name: "demo", Version: "2", Requires: []string{"library"}}, pkg{Name: "library", Version: "1"})

	before := m.managerFiles()
	m.planTasks(m.pick("apt: {upgrade: dist, update_cache: true}", "dnf: {name: '*', state: latest, update_cache: true}"),
		"~ package  demo  1-R -> 2-R", "+ package  library  1-R")
	if after := m.managerFiles(); after != before {
		m.T.Fatalf("expected the plan to leave the host's lists:\n%s\ngot:\n%s", before, after)
	}

	m.Publish(pkg{Name: "demo", Version: "3"}, pkg{Name: "library", Version: "2"}, pkg{Name: "other", Version: "2"})
	m.volant("apply site.plan", 0)
	m.expect("demo", "2", "library", "1", "other", "1")
	manual := m.MustExec("h1", m.pick("apt-mark showmanual demo library", "dnf -qC repoquery --userinstalled --qf '%{name}' demo library"))
	if manual != "demo" {
		m.T.Fatalf("expected only demo to be marked as manually installed, got %q", manual)
	}
}

func pinnedVersionIsStale(m *mirror) {
	if m.isDNF {
		return
	}
	m.planTasks("apt: {name: demo, state: latest}", "demo  2 -> 3")
	m.MustExec("h1", `printf 'Package: demo\nPin: version 2\nPin-Priority: 900\n' >/etc/apt/preferences.d/demo`)
	m.volant("apply site.plan", 6, "a pin in apt's preferences blocks demo 3")
	m.MustExec("h1", "rm /etc/apt/preferences.d/demo")
	m.expect("demo", "2")
}

func unconfiguredPackageIsShown(m *mirror) {
	if m.isDNF {
		return
	}
	m.Publish(pkg{Name: "unpacked", Version: "1"}, pkg{Name: "small", Version: "1"})
	m.MustExec("h1", "apt-get update && cd /tmp && apt-get download unpacked && dpkg --unpack unpacked_*.deb")
	m.planTasks("apt: {name: small}", "+ package  small  1", "+ package  unpacked  1")
	m.volant("apply site.plan", 0)
	m.expect("small", "1", "unpacked", "1")
}

func droppedVersionIsStale(m *mirror) {
	m.planTasks("file: {path: /root/first, state: touch}, MODULE: {name: demo, state: latest, update_cache: true}", "demo  2-R -> 3-R")
	m.Publish(pkg{Name: "demo", Version: "4"})
	m.Delete("demo", "3")
	m.volant("apply site.plan", 6, staleText, "cannot be downloaded", m.pick("demo 3", "demo-3-1"))
	m.expect("demo", "2")
	m.MustExec("h1", "test ! -e /root/first")
}

func heldPackageIsStale(m *mirror) {
	m.planTasks(m.pick("apt: {upgrade: dist, update_cache: true}", "dnf: {name: '*', state: latest, update_cache: true}"), "demo  2-R -> 4-R")
	for _, name := range []string{"demo", "demo library other"} {
		m.MustExec("h1", m.pick("apt-mark hold "+name, "echo exclude="+name+" >>/etc/yum.repos.d/test.repo"))
		m.volant("apply site.plan", 6, m.pick("blocked by apt-mark hold: demo", "held, excluded or changed since the plan: demo"))
		m.MustExec("h1", m.pick("apt-mark unhold "+name, "sed -i /^exclude/d /etc/yum.repos.d/test.repo"))
	}
	m.expect("demo", "2")
}

func supersededNameIsApplied(m *mirror) {
	if !m.isDNF {
		return
	}
	m.Publish(pkg{Name: "more", Version: "1"})
	m.planTasks("dnf: {name: [demo-1, more], update_cache: true}", "+ package  more  1-R")
	m.volant("apply site.plan", 0)
	m.expect("demo", "2", "more", "1")
}

func skippedRepositoryIsShown(m *mirror) {
	if !m.isDNF {
		return
	}
	m.MustExec("h1", `printf '[down]\nbaseurl=file:///missing\nskip_if_unavailable=1\n' >/etc/yum.repos.d/down.repo`)
	m.planTasks("dnf: {name: demo, state: latest, update_cache: true}", "demo  2-R -> 4-R", "an unavailable repository was skipped")
	m.planTasks("dnf: {name: more, state: latest, update_cache: true}", "1 may change", "a repository is unavailable")
	m.volant("apply site.plan", 0, "skipped unavailable repositories: down")

	m.Publish(pkg{Name: "withdrawn", Version: "1"})
	m.planTasks("dnf: {name: withdrawn, update_cache: true}", "withdrawn  1-R")
	m.Delete("withdrawn", "1")
	m.volant("apply site.plan", 6, "not in the repositories that answered; unavailable: down")
	m.MustExec("h1", "rm /etc/yum.repos.d/down.repo")
}

func loopsAndConstraints(m *mirror) {
	shared := []string{"shared"}
	m.Publish(pkg{Name: "shared", Version: "1"}, pkg{Name: "one", Version: "1.1", Requires: shared}, pkg{Name: "one", Version: "2.0"},
		pkg{Name: "two", Version: "1", Requires: shared})
	m.planTasks("MODULE: {update_cache: true}, {package: {name: '{{ item }}'}, loop: ['"+m.pick("one=1.*", "one-1.*")+"', two]}, "+
		"MODULE: {name: other, state: latest}", "+ package  one  1.1-R", "+ package  two  1-R", "+ package  shared  1-R", "other  1-R -> 2-R")
	m.Publish(pkg{Name: "shared", Version: "2"}, pkg{Name: "one", Version: "1.2"}, pkg{Name: "two", Version: "2"})
	m.volant("apply site.plan", 0)
	m.expect("one", "1.1", "two", "1", "shared", "1", "other", "2")

	// A task without work gets none from a later version.
	m.planTasks("MODULE: {name: other, state: latest, update_cache: true}", "No changes.")
	m.Publish(pkg{Name: "other", Version: "3"})
	m.volant("apply site.plan", 0)
	m.expect("other", "2")

	m.planTasks("MODULE: {name: '"+m.pick("other=1", "other-1")+"', allow_downgrade: true}", "other  2-R -> 1-R")
	m.volant("apply site.plan", 0)
	m.expect("other", "1")
}

func removals(m *mirror) {
	m.planTasks("MODULE: {name: one, state: absent}", "- package  one  1.1-R")
	m.volant("apply site.plan", 0)
	m.expect("one", "")

	m.Publish(pkg{Name: "rival", Version: "1", Conflicts: []string{"two"}})
	m.planTasks("MODULE: {name: rival, update_cache: true"+m.pick("", ", allowerasing: true")+"}", "+ package  rival  1-R", "- package  two  1-R")
	m.MustExec("h1", m.pick("dpkg --remove two", "rpm --erase two"))
	m.volant("apply site.plan", 6, "would make another change than planned (held, excluded or changed since the plan: the removal of two")
	m.install(m.pick("two=1", "two-1"))
	m.volant("apply site.plan", 0)
	m.expect("rival", "1", "two", "")
}

func removedDependencyNeedsANewPlan(m *mirror) {
	m.Publish(pkg{Name: "engine", Version: "1"}, pkg{Name: "client", Version: "1", Requires: []string{"engine"}})
	m.install("engine")
	m.planTasks("MODULE: {name: engine, state: absent}, MODULE: {name: client}", "- package  engine  1-R", "+ package  client  1-R")
	m.volant("apply site.plan", 2, "If it needs others, make a new plan.")
	m.expect("engine", "", "client", "")
}

func addedRepository(m *mirror) {
	m.Publish(pkg{Name: "late", Version: "1"})
	source := m.pick("/etc/apt/sources.list.d/test.list", "/etc/yum.repos.d/test.repo")
	m.MustExec("h1", "mv "+source+" /root/source && "+m.pick("apt-get update", "dnf clean all"))
	m.planTasks("copy: {src: /root/source, dest: "+source+", remote_src: true, mode: '644'}, MODULE: {name: late, update_cache: true}", "versions known at apply")
	m.volant("apply site.plan", 0)
	m.expect("late", "1")
}

func alteredDownloadIsStale(m *mirror) {
	m.Publish(pkg{Name: "altered", Version: "1"})
	m.planTasks("MODULE: {name: altered, update_cache: true}", "altered  1-R")
	path := m.File("altered", "1")
	content, err := os.ReadFile(path)
	if err == nil {
		content[len(content)-1]++
		err = os.WriteFile(path, content, 0o644)
	}
	if err != nil {
		m.T.Fatal(err)
	}
	m.volant("apply site.plan", 6, "cannot be downloaded")
	m.expect("altered", "")
	m.Delete("altered", "1")
}

func fullDiskIsStale(m *mirror) {
	m.planTasks("MODULE: {name: demo, state: latest, update_cache: true}", "demo  2-R -> 4-R")
	m.MustExec("h1", "mkdir /var/cache/volant-packages && mount -t tmpfs -o size=20m small /var/cache/volant-packages")
	m.volant("apply site.plan", 6, "needs 65 MiB of free space")
	m.MustExec("h1", "umount /var/cache/volant-packages && rmdir /var/cache/volant-packages")
	m.expect("demo", "2")
}

func selectedUpgrades(m *mirror) {
	m.Publish(pkg{Name: "late", Version: "2", Security: true})
	m.planTasks(m.pick("apt: {name: [late, one], state: latest, only_upgrade: true, default_release: test, update_cache: true}",
		"dnf: {name: '*', state: latest, security: true, update_cache: true}"), "late  1-R -> 2-R", "1 to change")
	m.Publish(pkg{Name: "late", Version: "3", Security: true})
	m.volant("apply site.plan", 0)
	m.expect("late", "2", "demo", "2", "one", "")
}

func backgroundTask(m *mirror) {
	// The module dnf5 refreshes only expired lists, despite update_cache.
	m.MustExec("h1", "! command -v dnf5 || dnf5 clean expire-cache")
	m.planTasks("{MODULE: {name: late, state: latest, update_cache: true}, async: 120, poll: 1}", "versions known at apply")
	m.volant("apply site.plan", 0)
	m.expect("late", "3")
}

func withoutFastPaths(m *mirror) {
	defer func(env []string) { m.Env = env }(m.Env)
	m.Env = append(slices.Clip(m.Env), "VOLANT_FAST_PATHS=off")
	m.planTasks("MODULE: {name: demo, state: latest, update_cache: true}", "demo  2-R -> 4-R")
	m.Publish(pkg{Name: "demo", Version: "5"})
	m.volant("apply site.plan", 0)
	m.expect("demo", "4")
}

// The module starts again with the system's Python, because the virtual environment lacks dnf.
func localRepositoryAndOtherPython(m *mirror) {
	if !m.isDNF {
		return
	}
	m.MustExec("h1", "python3 -m venv --without-pip /opt/venv")
	before := m.MustExec("h1", "ls -R /srv/rpm")
	m.planTasks("{dnf: {name: lab-app}, vars: {ansible_python_interpreter: /opt/venv/bin/python}}", "+ package  lab-app  2.0-R")
	m.volant("apply site.plan", 0)
	m.expect("lab-app", "2.0", "lab-lib", "1.0")
	if after := m.MustExec("h1", "ls -R /srv/rpm"); after != before {
		m.T.Fatalf("expected the repository to keep its files:\n%s\ngot:\n%s", before, after)
	}
}

func lockedVersionIsStale(m *mirror) {
	if _, code := m.Exec("h1", "command -v dnf5"); code != 0 { // dnf 4 needs a plugin for it
		return
	}
	m.planTasks("dnf: {name: other, state: latest, update_cache: true}", "other  1-R -> 3-R")
	m.MustExec("h1", "dnf versionlock add other")
	m.volant("apply site.plan", 6, "held, excluded or changed since the plan: other")
	m.MustExec("h1", "dnf versionlock clear")
	m.expect("other", "1")
}

func killedApply(m *mirror) {
	m.Publish(pkg{Name: "slow", Version: "1", Script: "touch /run/started; until [ -e /run/continue ]; do sleep 0.2; done"})
	m.planTasks("MODULE: {name: slow, update_cache: true}", "slow  1-R")
	configuration := "ls -lR " + m.pick("/etc/apt && apt-mark showhold", "/etc/dnf /etc/yum.repos.d")
	before := m.MustExec("h1", configuration)
	apply := exec.CommandContext(m.T.Context(), filepath.Join(m.Bin, "volant"), "apply", "site.plan")
	apply.Env, apply.Dir = m.Env, m.Home
	if err := apply.Start(); err != nil {
		m.T.Fatal(err)
	}
	m.Eventually("h1", "ls /run/started", "/run/started")
	_ = apply.Process.Kill()
	_ = apply.Wait() // it was killed
	if after := m.MustExec("h1", configuration); after != before {
		m.T.Fatalf("expected no pin or hold during the task:\n%s\ngot:\n%s", before, after)
	}
	m.MustExec("h1", "touch /run/continue")
}
