package modules

import (
	"testing"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/sandbox"
	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
)

// What dnf is asked for besides names goes to the Python module.
func TestDnfHandsBack(t *testing.T) {
	for name, kv := range map[string][]any{
		"latest": {"state", "latest"}, "cache": {"update_cache", true}, "exclude": {"exclude", "x"}, "root": {"installroot", "/mnt"},
		"autoremove": {"state", "absent", "autoremove", true}, "only updates": {"update_only", true}, "security": {"security", true},
		"configuration": {"conf_file", "/x"}, "release": {"releasever", "9"}, "plugin": {"enable_plugin", "x"}, "download": {"download_only", true},
		"deprecated": {"install_repoquery", true}, "cached": {"cacheonly", true}, "inner list": {"enablerepo", value.ListOf("a", "b,c")},
	} {
		for _, module := range []string{"dnf", "dnf5"} {
			args := value.DictOf("name", "bash")
			args.Update(value.DictOf(kv...))
			_, err := Table[module](t.Context(), &native.Env{Name: module, Umask: -1}, args)
			if !native.IsHandBack(err) {
				t.Errorf("%s, %s: %v", module, name, err)
			}
		}
	}
}

// rpmHost is a differ whose sandbox has the packages of rpmSystem.
func rpmHost(t *testing.T, libraries ...string) *differ {
	t.Helper()
	testneed.SystemTier(t)
	testneed.Programs(t, "rpmbuild", "createrepo_c")
	t.Setenv("HOME", t.TempDir())
	d := systemWide(t, "/usr/lib/sysimage") // for the state of dnf5
	d.python = systemPython(t, libraries...)
	d.noDiff = true
	d.box.Start(t, sandbox.RPMSystem)
	return d
}

// dnfCases are what both generations answer alike.
func dnfCases() []diffCase {
	a := value.DictOf
	back := func(name string, args *value.Dict) diffCase {
		return diffCase{name: name, args: args, handBack: true}
	}
	return []diffCase{
		{name: "installed", args: a("name", "lab-one")},
		{name: "installed, several", args: a("name", value.ListOf("lab-one", " lab-release"), "state", "installed")},
		{name: "present, comma list", args: a("pkg", "lab-one,lab-release", "state", "present")},
		{name: "older than the repository's", args: a("name", "lab-old", "state", "present")},
		{name: "options without effect", args: a("name", "lab-one", "disable_gpg_check", true, "enablerepo", "none", "disablerepo", "lab*", "skip_broken", true,
			"allow_downgrade", true, "allowerasing", true, "best", true, "install_weak_deps", false, "sslverify", false, "validate_certs", false, "lock_timeout", int64(5))},
		{name: "nobest", args: a("name", "lab-one", "nobest", true)},
		{name: "absent", args: a("name", "lab-none", "state", "absent")},
		{name: "absent, in the repository", args: a("name", "lab-available", "state", "absent")},
		{name: "absent, several", args: a("name", value.ListOf("lab-none", "lab-available", "lab-other"), "state", "removed")},
		{name: "name with a dot", args: a("name", "lab.dot")},
		{name: "name like a version", args: a("name", "java-11-lab")},
		{name: "both best", args: a("name", "lab-one", "best", true, "nobest", true)},
		{name: "unknown", args: a("name", "lab-one", "x", "y")},
		{name: "bad state", args: a("name", "lab-one", "state", "there")},
		{name: "name and list", args: a("name", "lab-one", "list", "installed")},
		back("no name", a("state", "present")),
		back("provided, present", a("name", "lab-capability")),
		back("provided, absent", a("name", "lab-capability", "state", "absent")),
		back("version", a("name", "lab-one-1.0")),
		back("version and release", a("name", "lab-one-1.0-1")),
		back("architecture", a("name", "lab-one.noarch")),
		back("file", a("name", "/usr/share/lab-one")),
		back("group", a("name", "@lab")),
		back("glob", a("name", "lab-o*")),
		back("range", a("name", "lab-one >= 1")),
		back("not installed", a("name", "lab-available")),
		back("unavailable", a("name", "lab-none")),
		back("installed, to go", a("name", "lab-one", "state", "absent")),
		back("latest", a("name", "lab-old", "state", "latest")),
		back("empty", a("name", "")),
		back("spaces", a("name", "lab-one lab-old")),
	}
}

func TestDnfIsThePythonModule(t *testing.T) {
	rpmHost(t, "dnf").test(t, "dnf", dnfCases())
}

// Only Debian testing has the library. make check NAME=debian-testing runs this test there.
func TestDnf5IsThePythonModule(t *testing.T) {
	rpmHost(t, "libdnf5").test(t, "dnf5", dnfCases())
}

func TestPackageFactsOfRPMAreThePythonModules(t *testing.T) {
	rpmHost(t, "rpm").test(t, "package_facts", []diffCase{
		{name: "rpm", args: value.DictOf("manager", "rpm")},
		{name: "by other names", args: value.DictOf("manager", value.ListOf("dnf", "Yum"))},
		{name: "all of them", args: value.DictOf("manager", "rpm", "strategy", "all"), handBack: true},
		{name: "with another", args: value.DictOf("manager", value.ListOf("rpm", "apt")), handBack: true},
	})
}
