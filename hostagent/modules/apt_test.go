package modules

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/sandbox"
	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
)

// debs are the packages of the repository that cases install from: their
// control files, and scripts by name.
var debs = []struct {
	control string
	files   map[string]string
}{
	{control: "Package: vt-plain\nVersion: 1.0"},
	{control: "Package: vt-plain\nVersion: 1.1"},
	{control: "Package: vt-plain\nVersion: 2.0"},
	{control: "Package: vt-dep\nVersion: 1.0-1\nDepends: vt-lib\nRecommends: vt-rec"},
	{control: "Package: vt-lib\nVersion: 1:0.5~rc1"},
	{control: "Package: vt-rec\nVersion: 1.0"},
	{control: "Package: vt-conf\nVersion: 1.0", files: map[string]string{"DEBIAN/conffiles": "/etc/vt-conf\n", "etc/vt-conf": "one\n"}},
	{control: "Package: vt-conf\nVersion: 2.0", files: map[string]string{"DEBIAN/conffiles": "/etc/vt-conf\n", "etc/vt-conf": "two\n"}},
	{control: "Package: vt-broken\nVersion: 1.0", files: map[string]string{"DEBIAN/postinst": "#!/bin/sh\necho out of order >&2\nexit 3\n"}},
	{control: "Package: vt-policy\nVersion: 1.0", files: map[string]string{"DEBIAN/postinst": "#!/bin/sh\n" +
		"cat /usr/sbin/policy-rc.d 2>&1; stat -c %a /usr/sbin/policy-rc.d 2>&1; env | grep -E '^(LC_|LANG|DEB)' | grep -v DEBCONF_RECONF | sort\nexit 0\n"}},
	{control: "Package: vt-pa\nVersion: 1.0\nProvides: vt-virtual"},
	{control: "Package: vt-pb\nVersion: 1.0\nProvides: vt-virtual, vt-single (= 3)"},
	{control: "Package: vt-old\nVersion: 1.0\nProvides: vt-former"},
	{control: "Package: vt-old\nVersion: 2.0"},
	{control: "Package: vt-unmet\nVersion: 1.0\nDepends: vt-nowhere"},
	{control: "Package: vt-against\nVersion: 1.0\nConflicts: vt-plain"},
	{control: "Package: vt-c++\nVersion: 1.0"},
}

// debRepository builds the packages and their list in a directory that
// everybody may read.
func debRepository(t *testing.T) string {
	t.Helper()
	repo, err := os.MkdirTemp("", "vt-debs-")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(repo) })
	must(t, os.Chmod(repo, 0o755))
	var list strings.Builder
	for i, d := range debs {
		tree := filepath.Join(repo, "tree")
		control := d.control + "\nArchitecture: all\nMaintainer: Some One <one@example.org>\nDescription: for a test\n"
		files := map[string]string{"DEBIAN/control": control, "opt/vt/" + strconv.Itoa(i): d.control}
		for name, text := range d.files {
			files[name] = text
		}
		for name, text := range files {
			p := filepath.Join(tree, name)
			must(t, os.MkdirAll(filepath.Dir(p), 0o755))
			mode := os.FileMode(0o644)
			if strings.HasSuffix(name, "inst") {
				mode = 0o755
			}
			must(t, os.WriteFile(p, []byte(text), mode))
		}
		name := fmt.Sprintf("%d.deb", i)
		if out, err := exec.Command("dpkg-deb", "--build", "--root-owner-group", tree, filepath.Join(repo, name)).CombinedOutput(); err != nil {
			t.Fatalf("dpkg-deb: %v: %s", err, out)
		}
		must(t, os.RemoveAll(tree))
		b, err := os.ReadFile(filepath.Join(repo, name))
		must(t, err)
		fmt.Fprintf(&list, "%sFilename: ./%s\nSize: %d\nSHA256: %x\n\n", control, name, len(b), sha256.Sum256(b))
	}
	must(t, os.WriteFile(filepath.Join(repo, "Packages"), []byte(list.String()), 0o644))
	return repo
}

var (
	aptSpeed = regexp.MustCompile(`Fetched (\S+ k?B) in \S+ \(\S+ k?B/s\)`)
	aptPause = regexp.MustCompile(`Sleeping for [01] seconds`)
	aptStamp = regexp.MustCompile(`(cache_update_time = )(\d+)`)
	aptGone  = regexp.MustCompile(`/tmp/apt-dpkg-install-\w+|^/var/lib/apt/lists/.*`)
)

// aptVolatile replaces how fast apt was, and when what has just been done was done.
func aptVolatile(s string) string {
	s = aptPause.ReplaceAllString(s, "Sleeping for some seconds")
	s = aptGone.ReplaceAllString(aptSpeed.ReplaceAllString(s, "Fetched $1"), "some file")
	m := aptStamp.FindStringSubmatchIndex(s)
	if m == nil {
		return s
	}
	if n, err := strconv.ParseInt(s[m[4]:m[5]], 10, 64); err == nil && time.Since(time.Unix(n, 0)) < 10*time.Minute {
		return s[:m[4]] + "now"
	}
	return s
}

// TestAptIsThePythonModule installs, upgrades and removes packages of its own repository.
func TestAptIsThePythonModule(t *testing.T) {
	testneed.SystemTier(t)
	python := systemPython(t, "apt")
	d := systemWide(t, "/usr/bin", "/usr/sbin")
	repo := debRepository(t)
	d.python = python
	d.volatile = aptVolatile
	d.box.Start(t, sandbox.AptSystem+`rm -f /usr/bin/aptitude /usr/sbin/policy-rc.d
echo "deb [trusted=yes] file:`+repo+` ./" >/etc/apt/sources.list
apt-get update -qq
touch -d 2024-02-03T04:05:06Z /var/lib/apt/lists`)
	get := "apt-get install -qqy --allow-downgrades "
	l := func(items ...any) *value.List { return value.ListOf(items...) }
	a := func(kv ...any) *value.Dict { return value.DictOf(kv...) }
	name := func(n any, kv ...any) *value.Dict { return value.DictOf(append([]any{"name", n}, kv...)...) }
	fresh := int64(1 << 31)
	cases := []diffCase{
		{name: "installed", args: name("dpkg")},
		{name: "several, cache fresh", args: a("pkg", l("dpkg", " tar"), "cache_valid_time", fresh)},
		{name: "comma list, state", args: a("package", "dpkg,tar", "state", "present", "install_recommends", false)},
		{name: "absent is", args: name("no-such-package-here", "state", "absent")},
		{name: "only cache, fresh", args: a("update_cache", true, "cache_valid_time", fresh)},
		{name: "both", args: name("dpkg", "deb", "/x.deb")},
		{name: "no names", args: name(l())},
		{name: "nothing", args: a()},

		{name: "install", args: name("vt-plain")},
		{name: "install two, with dependencies", args: name(l("vt-dep", "vt-c++"))},
		{name: "one is there", args: name(l("vt-plain", "vt-rec")), setup: sandbox.Shell(get + "vt-plain")},
		{name: "an older one is there", args: name("vt-plain"), setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "counted as automatic", args: name("vt-lib"), setup: sandbox.Shell(get + "vt-dep")},
		{name: "configuration is left", args: name("vt-conf"), setup: sandbox.Shell(get + "vt-conf; apt-get remove -qqy vt-conf")},
		{name: "latest, new", args: name("vt-plain", "state", "latest")},
		{name: "latest, is", args: name("vt-plain", "state", "latest"), setup: sandbox.Shell(get + "vt-plain")},
		{name: "latest, older", args: name(l("vt-plain", "dpkg"), "state", "latest"), setup: sandbox.Shell(get + "vt-plain=1.1")},
		{name: "latest, changed configuration", args: name("vt-conf", "state", "latest"), setup: sandbox.Shell(get + "vt-conf=1.0; echo own >/etc/vt-conf")},
		{name: "latest, confnew", args: name("vt-conf", "state", "latest", "dpkg_options", "force-confnew"), setup: sandbox.Shell(get + "vt-conf=1.0; echo own >/etc/vt-conf")},
		{name: "version", args: name("vt-plain=1.1")},
		{name: "version, is", args: name("vt-plain=1.1"), setup: sandbox.Shell(get + "vt-plain=1.1")},
		{name: "version, latest, is", args: name("vt-plain=1.1", "state", "latest"), setup: sandbox.Shell(get + "vt-plain=1.1")},
		{name: "version, newer there", args: name("vt-plain=1.0"), setup: sandbox.Shell(get + "vt-plain=2.0")},
		{name: "version, downgrade", args: name("vt-plain=1.0", "allow_downgrade", true), setup: sandbox.Shell(get + "vt-plain=2.0")},
		{name: "version, epoch", args: name("vt-lib=1:0.5~rc1")},
		{name: "version, not there", args: name("vt-plain=3.0")},
		{name: "version, not there, installed", args: name("vt-plain=3.0"), setup: sandbox.Shell(get + "vt-plain")},
		{name: "begin of a version", args: name("vt-plain=1.*")},
		{name: "begin of a version, older there", args: name("vt-plain=1.*"), setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "begin of a version, newer there", args: name("vt-plain=1.*"), setup: sandbox.Shell(get + "vt-plain=2.0")},
		{name: "begin of a version, latest", args: name("vt-plain=1.*", "state", "latest"), setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "begin of a version, none", args: name("vt-plain=4*")},
		{name: "at least", args: name("vt-plain>=1.1")},
		{name: "at least, is", args: name("vt-plain>=1.1"), setup: sandbox.Shell(get + "vt-plain=1.1")},
		{name: "at least, latest", args: name("vt-plain>=1.1", "state", "latest"), setup: sandbox.Shell(get + "vt-plain=1.1")},
		{name: "at least, older", args: name("vt-plain>=1.1"), setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "at least, never", args: name("vt-plain>=9")},
		{name: "two versions", args: name("vt-plain=1=2")},
		{name: "odd version", args: name("vt-plain=[12].0"), handBack: true},
		{name: "pinned", args: name("vt-plain"), setup: sandbox.Shell("printf 'Package: vt-plain\\nPin: version 1.1\\nPin-Priority: 900\\n' >/etc/apt/preferences.d/x")},
		{name: "pinned, version", args: name("vt-plain=1.0"), handBack: true, setup: sandbox.Shell("printf 'Package: vt-plain\\nPin: version 1.1\\nPin-Priority: 900\\n' >/etc/apt/preferences.d/x")},
		{name: "others pinned, version", args: name("vt-plain=1.0"), setup: sandbox.Shell("printf 'Package: *\\nPin: release o=x\\nPin-Priority: 900\\n\\nPackage: vt-rec vt-lib\\nPin: version 1.1\\nPin-Priority: 900\\n' >/etc/apt/preferences.d/x")},
		{name: "never", args: name("vt-plain"), setup: sandbox.Shell("printf 'Package: vt-plain\\nPin: version *\\nPin-Priority: -1\\n' >/etc/apt/preferences.d/x")},
		{name: "unknown", args: name("vt-nothing")},
		{name: "unknown among others", args: name(l("vt-plain", "vt-nothing", "vt-rec"))},
		{name: "unknown with regular expression", args: name("vt-pl.in")},
		{name: "only mentioned", args: name("vt-nowhere")},
		{name: "provided by two", args: name("vt-virtual")},
		{name: "provided by two, one is there", args: name("vt-virtual"), setup: sandbox.Shell(get + "vt-pa")},
		{name: "provided by one", args: name("vt-single")},
		{name: "provided by one, is there", args: name("vt-single"), setup: sandbox.Shell(get + "vt-pb")},
		{name: "provided by one, is there, latest", args: name("vt-single", "state", "latest"), setup: sandbox.Shell(get + "vt-pb")},
		{name: "provided by an older version only", args: name("vt-former")},
		{name: "provided, version", args: name("vt-virtual=3")},
		{name: "provided, absent", args: name("vt-virtual", "state", "absent"), setup: sandbox.Shell(get + "vt-pa")},
		{name: "pattern", args: name("vt-p*")},
		{name: "pattern, latest", args: name("vt-[pr]*", "state", "latest"), setup: sandbox.Shell(get + "vt-plain=1.0 vt-rec")},
		{name: "pattern of nothing", args: name("vt-q*")},
		{name: "pattern, absent", args: name("vt-p?*", "state", "absent"), setup: sandbox.Shell(get + "vt-plain vt-pa vt-rec")},
		{name: "pattern of nothing, absent", args: name("vt-q*", "state", "absent")},
		{name: "unmet", args: name("vt-unmet")},
		{name: "unmet among others", args: name(l("vt-plain", "vt-unmet"))},
		{name: "conflict", args: name("vt-against"), setup: sandbox.Shell(get + "vt-plain")},
		{name: "conflict, nothing removed", args: name("vt-against", "fail_on_autoremove", true), setup: sandbox.Shell(get + "vt-plain")},
		{name: "script fails", args: name("vt-broken"), once: true},
		{name: "held", args: name("vt-plain", "state", "latest"), setup: sandbox.Shell(get + "vt-plain=1.0; apt-mark hold vt-plain")},
		{name: "held, change", args: name("vt-plain", "state", "latest", "allow_change_held_packages", true), setup: sandbox.Shell(get + "vt-plain=1.0; apt-mark hold vt-plain")},
		{name: "only upgrade, new", args: name("vt-plain", "only_upgrade", true)},
		{name: "only upgrade, older", args: name(l("vt-plain", "vt-rec"), "only_upgrade", true, "state", "latest"), setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "no recommends", args: name("vt-dep", "install_recommends", false)},
		{name: "recommends", args: name("vt-dep", "install_recommends", true)},
		{name: "autoremove with it", args: name("vt-plain", "autoremove", true), setup: sandbox.Shell(get + "vt-dep; dpkg --remove vt-dep")},
		{name: "unauthenticated, force", args: name("vt-plain", "allow_unauthenticated", true, "force", true)},
		{name: "lock timeout, options", args: name("vt-plain", "lock_timeout", int64(5), "dpkg_options", "force-confold")},
		{name: "no options", args: name("vt-plain", "dpkg_options", "")},
		{name: "odd options", args: name("vt-plain", "dpkg_options", "a b"), handBack: true},
		{name: "odd name", args: name("vt-plain/x"), handBack: true},
		{name: "other architecture", args: name("vt-plain:amd64"), handBack: true},
		{name: "empty name", args: name(""), handBack: true},
		{name: "fixed", args: name("vt-plain", "state", "fixed")},
		{name: "build-dep", args: name("vt-plain", "state", "build-dep")},
		{name: "policy", args: name("vt-policy", "policy_rc_d", int64(101))},
		{name: "policy, one is there", args: name("vt-policy", "policy_rc_d", int64(101)), setup: sandbox.Shell("printf '#!/bin/sh\\nexit 5\\n' >/usr/sbin/policy-rc.d; chmod 750 /usr/sbin/policy-rc.d")},
		{name: "no policy", args: name("vt-policy")},
		{name: "release", args: name("vt-plain", "default_release", "nosuch"), handBack: true},

		{name: "absent", args: name("vt-plain", "state", "absent"), setup: sandbox.Shell(get + "vt-plain")},
		{name: "absent, several", args: name(l("vt-plain", "vt-nothing", "vt-c++"), "state", "absent"), setup: sandbox.Shell(get + "vt-plain vt-c++")},
		{name: "absent, others need it", args: name("vt-lib", "state", "absent"), setup: sandbox.Shell(get + "vt-dep")},
		{name: "absent, version", args: name("vt-plain=2.0", "state", "absent"), setup: sandbox.Shell(get + "vt-plain")},
		{name: "absent, another version", args: name("vt-plain=1.0", "state", "absent"), setup: sandbox.Shell(get + "vt-plain")},
		{name: "absent, begin of a version", args: name("vt-plain=2*", "state", "absent"), setup: sandbox.Shell(get + "vt-plain")},
		{name: "absent, at least", args: name("vt-plain>=1", "state", "absent"), setup: sandbox.Shell(get + "vt-plain")},
		{name: "absent, configuration stays", args: name("vt-conf", "state", "absent"), setup: sandbox.Shell(get + "vt-conf")},
		{name: "absent, configuration is left", args: name("vt-conf", "state", "absent"), setup: sandbox.Shell(get + "vt-conf; apt-get remove -qqy vt-conf")},
		{name: "purge", args: name("vt-conf", "state", "absent", "purge", true), setup: sandbox.Shell(get + "vt-conf")},
		{name: "purge, configuration is left", args: name("vt-conf", "state", "absent", "purge", true), setup: sandbox.Shell(get + "vt-conf; apt-get remove -qqy vt-conf")},
		{name: "purge, is", args: name(l("vt-conf", "vt-plain"), "state", "absent", "purge", true)},
		{name: "absent, autoremove", args: name("vt-dep", "state", "absent", "autoremove", true), setup: sandbox.Shell(get + "vt-dep")},
		{name: "absent, policy and force", args: name("vt-plain", "state", "absent", "policy_rc_d", int64(0), "force", true, "allow_change_held_packages", true), setup: sandbox.Shell(get + "vt-plain")},
		{name: "absent, held", args: name("vt-plain", "state", "absent"), setup: sandbox.Shell(get + "vt-plain; apt-mark hold vt-plain")},
		{name: "absent, essential", args: name("dpkg", "state", "absent")},
		{name: "no names, absent", args: name(l(), "state", "absent")},

		{name: "autoremove", args: a("autoremove", true), setup: sandbox.Shell(get + "vt-dep; dpkg --remove vt-dep")},
		{name: "autoremove, purge", args: a("autoremove", true, "purge", true), setup: sandbox.Shell(get + "vt-dep; dpkg --remove vt-dep")},
		{name: "autoremove, nothing", args: a("autoremove", true)},
		{name: "autoclean", args: a("autoclean", true, "autoremove", true)},
		// Both modules run apt-get clean in check mode too. The setup keeps its locks from showing as changes.
		{name: "clean", args: a("clean", true, "update_cache", true), setup: sandbox.Shell("apt-get clean")},
		{name: "clean, package", args: name("vt-plain", "clean", true), setup: sandbox.Shell("apt-get clean")},

		{name: "upgrade", args: a("upgrade", "yes"), setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "upgrade safe", args: a("upgrade", "safe"), setup: sandbox.Shell(get + "vt-plain=1.0 vt-conf=1.0; echo own >/etc/vt-conf")},
		{name: "upgrade dist", args: a("upgrade", "dist", "autoremove", true), setup: sandbox.Shell(get + "vt-plain=1.0 vt-dep; dpkg --remove vt-dep")},
		{name: "upgrade full", args: a("upgrade", "full", "force_apt_get", true, "allow_downgrade", true, "fail_on_autoremove", true), setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "upgrade, nothing", args: a("upgrade", true)},
		{name: "upgrade no", args: a("upgrade", "no")},
		{name: "upgrade fails", args: a("upgrade", "dist"), setup: sandbox.Shell("dpkg -i " + repo + "/14.deb || true")},
		{name: "everything latest", args: name("*", "state", "latest"), setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "everything latest, more", args: name(l("*", "vt-plain"), "state", "latest")},
		{name: "everything present", args: name("*")},

		{name: "file, is", args: a("deb", repo+"/0.deb"), setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "files, are, update", args: a("deb", repo+"/0.deb,"+repo+"/5.deb", "update_cache", true, "cache_valid_time", fresh), setup: sandbox.Shell(get + "vt-plain=1.0 vt-rec")},
		{name: "file", args: a("deb", repo+"/0.deb"), handBack: true, once: true},
		{name: "file, another version", args: a("deb", repo+"/2.deb"), handBack: true, once: true, setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "file, none", args: a("deb", repo+"/none.deb"), handBack: true},
		{name: "file, absent", args: a("deb", repo+"/0.deb", "state", "absent"), handBack: true},

		{name: "update", args: a("update_cache", true), once: true}, // a second update within a second does not show
		{name: "update, nothing there", args: a("update_cache", true), once: true, setup: sandbox.Shell("rm -rf /var/lib/apt/lists/*; touch -d 2024-02-03T04:05:06Z /var/lib/apt/lists")},
		{
			name: "update, no Release file", args: a("update_cache", true, "update_cache_retries", int64(1), "update_cache_retry_max_delay", int64(0)), once: true,
			setup: sandbox.Shell("rm -rf /var/lib/apt/lists/*; echo 'deb file:" + repo + " ./' >/etc/apt/sources.list"),
		},
		{name: "update, stale", args: a("cache_valid_time", int64(3600), "update_cache", true)},
		{name: "update, install", args: name("vt-plain", "update_cache", true), once: true, setup: sandbox.Shell("rm -rf /var/lib/apt/lists/*; touch -d 2024-02-03T04:05:06Z /var/lib/apt/lists")},
		{name: "update, absent", args: name("vt-plain", "update_cache", true, "state", "absent"), once: true, setup: sandbox.Shell(get + "vt-plain")},
		{name: "update, upgrade", args: a("update_cache", true, "upgrade", "dist", "cache_valid_time", int64(60)), setup: sandbox.Shell(get + "vt-plain=1.0")},
		{name: "update, unknown", args: name("vt-nothing", "update_cache", true)},
		{name: "update, odd name", args: name("vt-plain:all", "update_cache", true), handBack: true},
		{name: "update, stamp", args: a("update_cache", true), setup: sandbox.Shell("mkdir /var/lib/apt/periodic; touch -d 2024-03-04T05:06:07Z /var/lib/apt/periodic/update-success-stamp")},
		{
			name: "update fails", args: a("update_cache", true, "update_cache_retries", int64(2), "update_cache_retry_max_delay", int64(0)),
			setup: sandbox.Shell("echo 'deb file:/nowhere x main' >>/etc/apt/sources.list"),
		},
		{
			name: "update fails, package", args: name("vt-plain", "update_cache", true, "update_cache_retries", int64(1), "update_cache_retry_max_delay", int64(0)),
			setup: sandbox.Shell("echo 'deb [trusted=yes] copy:/nowhere ./' >/etc/apt/sources.list"),
		}, // alone: messages of two methods come in any order
		{
			name: "update reaches nobody", args: a("update_cache", true, "update_cache_retries", int64(1), "update_cache_retry_max_delay", int64(0)), once: true,
			setup: sandbox.Shell("echo 'deb http://127.0.0.1:9/debian x main' >>/etc/apt/sources.list"),
		},
		{
			name: "update of two lists alike", args: a("update_cache", true, "update_cache_retries", int64(1)), once: true,
			setup: sandbox.Shell("cp /etc/apt/sources.list /etc/apt/sources.list.d.list; mkdir -p /etc/apt/sources.list.d; cp /etc/apt/sources.list /etc/apt/sources.list.d/again.list"),
		},
		{
			name: "update of a list that cannot be read", args: a("update_cache", true, "update_cache_retries", int64(1), "update_cache_retry_max_delay", int64(0)), handBack: true, once: true,
			setup: sandbox.Shell("echo 'debt what' >>/etc/apt/sources.list"),
		},
		{name: "install, a list that cannot be read", args: name("vt-plain"), handBack: true, setup: sandbox.Shell("echo 'debt what' >>/etc/apt/sources.list")},
		{name: "upgrade, a list that cannot be read", args: a("upgrade", "dist"), handBack: true, setup: sandbox.Shell("echo 'debt what' >>/etc/apt/sources.list; : >>/var/lib/dpkg/lock; : >>/var/lib/dpkg/lock-frontend")},
		{name: "valid for ages", args: a("cache_valid_time", int64(1<<40), "update_cache", true), handBack: true},
	}
	d.test(t, "apt", cases)
	d.test(t, "package_facts", []diffCase{{name: "no Release file", args: a(), once: true, setup: sandbox.Shell(get + "vt-plain")}})
}

func TestAptHandsBack(t *testing.T) {
	for name, args := range map[string]*value.Dict{
		"architecture": value.DictOf("name", "dpkg:amd64"),
		"odd name":     value.DictOf("name", "dpkg/stable"),
		"odd version":  value.DictOf("name", "dpkg=1.[12]"),
		"quoted":       value.DictOf("name", "dpkg", "dpkg_options", "a'b"),
		"release":      value.DictOf("name", "dpkg", "default_release", "a b"),
		"deb":          value.DictOf("deb", "/x.deb"),
		"stale cache":  value.DictOf("update_cache", true, "update_cache_retries", int64(0)),
		"no apt":       value.DictOf("name", "no-such-package-here"),
	} {
		_, err := Table["apt"](t.Context(), &native.Env{Name: "apt", Umask: -1, Environ: []string{"PATH=/nowhere"}}, args)
		if !native.IsHandBack(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
