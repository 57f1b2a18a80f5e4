package modules

import (
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/sandbox"
	"volant/hostagent/selinux"
	"volant/internal/py/value"
)

// labelOf is the SELinux label in the description of a file.
func labelOf(path string) string {
	if !selinux.Enabled() {
		return ""
	}
	label, err := selinux.Label(path)
	if err != nil {
		return " " + err.Error()
	}
	return " " + label
}

func needSELinux(t *testing.T) {
	t.Helper()
	if !selinux.Enabled() || sandbox.ErrUnavailable != nil {
		t.Skip("runs in make check NAME=test-vm, as root on a host with SELinux")
	}
}

// labelDiffer is a differ with file contexts of its own, which only this process sees. Names in
// the case's directory select their default label.
func labelDiffer(t *testing.T) (d *differ, localRules string) {
	t.Helper()
	needSELinux(t)
	d = newDiffer(t)
	base, err := selinux.Locate(selinux.ConfigDir)
	must(t, err)
	sandbox.Tmpfs(t, filepath.Dir(base))
	dir := regexp.QuoteMeta(d.dir)
	must(t, os.WriteFile(base, []byte("/.* system_u:object_r:usr_t:s0\n"+
		dir+"/web(/.*)? system_u:object_r:var_log_t:s0\n"+
		dir+"/.*\\.sh -- system_u:object_r:bin_t:s0\n"+
		dir+"/none.* <<none>>\n"+
		dir+"/invalid.* system_u:object_r:missing_t:s0\n"+
		dir+"/pcre(?!x).* system_u:object_r:etc_t:s0\n"), 0o644))
	return d, base + ".local"
}

func relabel(name, kind string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		must(t, selinux.SetLabel(filepath.Join(dir, name), "system_u:object_r:"+kind+":s0"))
	}
}

func TestSELinuxFile(t *testing.T) {
	d, local := labelDiffer(t)
	args, f := value.DictOf, all(mkfile("f", "a\n", 0o644), relabel("f", "etc_t"))
	link := all(f, symlink("l.sh", "f"))
	tree := all(mkdir("web/d", 0o755), mkfile("web/d/x.sh", "", 0o644), f, symlink("web/l", "../f"))
	d.test(t, "file", []diffCase{
		{name: "no options", args: args("path", "@D/f"), setup: f, once: true},
		{name: "all parts", args: args("path", "@D/f", "seuser", "unconfined_u", "serole", "object_r", "setype", "bin_t", "selevel", "s0:c1,c2", "mode", "600"), setup: f},
		{name: "invalid type", args: args("path", "@D/f", "setype", "missing_t"), setup: f, once: true},
		{name: "invalid user of a new file", args: args("path", "@D/n", "state", "touch", "seuser", "missing_u"), once: true},
		{name: "default", args: args("path", "@D/f", "setype", "_default", "selevel", "_default"), setup: f},
		{name: "no default", args: args("path", "@D/none", "state", "directory", "setype", "_default"), once: true},
		{name: "default for parents", args: args("path", "@D/a/b.sh", "state", "directory", "seuser", "_default", "setype", "_default"), once: true},
		{name: "default with a slash", args: args("path", "@D/web/", "state", "directory", "setype", "_default"), once: true},
		{name: "link", args: args("path", "@D/l.sh", "state", "link", "src", "f", "follow", false, "setype", "_default"), setup: link, once: true},
		{name: "link followed", args: args("path", "@D/l.sh", "state", "file", "setype", "bin_t"), setup: link, once: true},
		{name: "dangling link", args: args("path", "@D/l", "state", "link", "src", "x", "force", true, "follow", false, "setype", "bin_t")},
		{name: "recurse", args: args("path", "@D/web", "recurse", true, "setype", "_default"), setup: tree},
		{name: "new local rule", args: args("path", "@D/f", "setype", "_default"), once: true, setup: all(f, func(t *testing.T, _ string) {
			must(t, os.WriteFile(local, []byte("/.*/f system_u:object_r:var_t:s0\n"), 0o644))
		})},
	})
}

func TestSELinuxWrites(t *testing.T) {
	d, _ := labelDiffer(t)
	d.volatile = func(s string) string { return temporaryName.ReplaceAllString(s, "TEMPORARY") }
	args, f := value.DictOf, all(mkfile("f", "a\n", 0o644), relabel("f", "etc_t"))
	src := all(f, mkfile("src", "new\n", 0o644), relabel("src", "var_t"))
	link := all(src, symlink("l", "f"))
	for module, cases := range map[string][]diffCase{
		"copy": {
			{name: "new", args: args("src", "@D/src", "dest", "@D/n.sh"), setup: src},
			{name: "no default", args: args("src", "@D/src", "dest", "@D/none"), setup: src},
			{name: "invalid default", args: args("src", "@D/src", "dest", "@D/invalid"), setup: src},
			{name: "pattern for PCRE", args: args("src", "@D/src", "dest", "@D/pcre"), setup: src},
			{name: "linked directory", args: args("src", "@D/src", "dest", "@D/l/n"), setup: all(src, mkdir("web", 0o755), symlink("l", "web"))},
			{name: "replaces", args: args("src", "@D/src", "dest", "@D/f", "backup", true), setup: src},
			{name: "replaces a link", args: args("src", "@D/src", "dest", "@D/l", "backup", true), setup: link},
			{name: "remote", args: args("src", "@D/src", "dest", "@D/f", "remote_src", true), setup: src},
			{name: "directories", args: args("src", "@D/src", "dest", "@D/web/a/", "_original_basename", "n.sh", "setype", "_default"), setup: src},
		},
		"lineinfile": {
			{name: "new", args: args("path", "@D/web/n", "line", "b", "create", true)},
			{name: "link", args: args("path", "@D/l", "line", "b", "setype", "bin_t", "backup", true), setup: link},
		},
		"blockinfile": {{name: "type", args: args("path", "@D/f", "block", "b", "setype", "_default"), setup: f}},
		"replace":     {{name: "keeps", args: args("path", "@D/f", "regexp", "a", "replace", "b"), setup: f}},
		"get_url": {{name: "present", setup: f, args: args("url", "http://127.0.0.1/f", "dest", "@D/f", "setype", "bin_t",
			"checksum", "sha1:3f786850e387550fdab836ed7e6dc881de23001b")}},
		"unarchive": {{
			name: "type", args: args("src", "@D/a.tar", "dest", "@D/web", "remote_src", true, "setype", "_default"),
			setup: cached(t, sandbox.Shell("mkdir web d; echo a >d/x; tar --mtime 2020-01-01 -cf a.tar d")),
		}},
		"known_hosts": {{name: "new", args: args("path", "@D/n.sh", "name", "h", "key", "h "+labelTestKey)}},
	} {
		for i := range cases {
			cases[i].once = true
		}
		t.Run(module, func(t *testing.T) { d.test(t, module, cases) })
	}
}

const labelTestKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

var temporaryName = regexp.MustCompile(`\.ansible_tmp\w+`)

func TestSELinuxSystemFiles(t *testing.T) {
	d, _ := labelDiffer(t)
	d.test(t, "cron", []diffCase{{name: "cron_file", args: value.DictOf("name", "n", "job", "true", "user", "root", "cron_file", "@D/web"), once: true}})
	posix(t, d).test(t, "ansible.posix.authorized_key", []diffCase{
		{name: "authorized_key", args: value.DictOf("user", "root", "key", labelTestKey, "path", "@D/web/keys.sh"), once: true},
	})
	d.test(t, "ansible.posix.sysctl", []diffCase{
		{name: "sysctl", args: value.DictOf("name", "vm.x", "value", "1", "sysctl_file", "@D/web", "reload", false), once: true},
	})
}

func TestSELinuxStat(t *testing.T) {
	d, _ := labelDiffer(t)
	args := value.DictOf("path", "@D/l", "follow", true, "get_mime", false)
	if d.has(compat.StatSELinuxContext) {
		args.Set("get_selinux_context", true)
	}
	d.test(t, "stat", []diffCase{{name: "link", args: args, setup: all(mkfile("f", "", 0o644), symlink("l", "f"), relabel("l", "bin_t")), once: true}})
}

// The case's directory is on a file system of its own, so new files are also moved across devices.
func TestSELinuxFileSystems(t *testing.T) {
	d, _ := labelDiffer(t)
	d.dir = filepath.Join(d.dir, "web")
	must(t, os.MkdirAll(d.dir, 0o755))
	sandbox.Tmpfs(t, filepath.Dir(d.dir))
	f := all(mkfile("f", "a\n", 0o644), relabel("f", "etc_t"))
	for name, kinds := range map[string]*value.List{"ordinary": value.ListOf(), "special": value.Strings("tmp")} {
		d.specialFS = kinds
		d.test(t, "lineinfile", []diffCase{
			{name: name + " new", args: value.DictOf("path", "@D/n", "line", "b", "create", true), once: true},
			{name: name + " type", args: value.DictOf("path", "@D/f", "line", "a", "setype", "bin_t"), setup: f, once: true},
		})
	}
}

func TestSELinuxTranslationHandsBack(t *testing.T) {
	d, _ := labelDiffer(t)
	sandbox.Tmpfs(t, "/run")
	must(t, os.Mkdir("/run/setrans", 0o755))
	l, err := new(net.ListenConfig).Listen(t.Context(), "unix", "/run/setrans/.setrans-unix")
	must(t, err)
	defer func() { must(t, l.Close()) }()
	env := d.environment("file", false, t.TempDir())
	env.NoPython = false
	if _, err := Table["file"](t.Context(), env, value.DictOf("path", d.dir, "state", "directory")); !native.IsHandBack(err) {
		t.Errorf("expected a hand-back while mcstrans runs, got %v", err)
	}
}

// TestSELinuxLookup compares the default labels of the host's real files and policy with libselinux.
func TestSELinuxLookup(t *testing.T) {
	needSELinux(t)
	var paths []string
	for _, root := range []string{"/etc", "/var", "/home", "/root", "/run", "/dev", "/boot", "/usr/bin", "/usr/sbin", "/usr/lib/systemd", "/usr/libexec"} {
		must(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Type()&fs.ModeSymlink == 0 && filepath.Dir(path) != "/var/lib/dpkg/info" {
				paths = append(paths, path)
				if e.IsDir() {
					paths = append(paths, path+"/né.conf")
				}
			}
			return ignoreMissing(err)
		}))
	}
	paths = append(paths, "/", "/tmp/new", "/lib/systemd/system/new.service", "/bin/new", "/var/run/new", "/home/u/.ssh/new", "/srv//www/new", "new")
	base, err := selinux.Locate(selinux.ConfigDir)
	must(t, err)
	contexts, err := selinux.Load(base)
	must(t, err)
	undecided := 0
	for chunk := range slices.Chunk(paths, 5000) {
		want, err := selinux.AskLibrary(systemPython(t), "/", chunk...)
		must(t, err)
		for i, path := range chunk {
			got, err := contexts.Lookup(path)
			if got != "" {
				got = selinux.Canonical(got)
			}
			if err != nil {
				undecided++
				t.Logf("%s: %v", path, err)
			} else if got != want[i] {
				t.Errorf("%s: got %q, want %q", path, got, want[i])
			}
		}
	}
	t.Logf("%d paths, %d left to libselinux", len(paths), undecided)
	if undecided > len(paths)/100 {
		t.Error("expected at most 1% of the paths to be left to libselinux")
	}
}
