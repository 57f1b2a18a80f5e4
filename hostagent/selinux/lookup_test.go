package selinux

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// policy writes files, named by their suffix, and returns the path of file_contexts.
func policy(t *testing.T, files map[string]string) string {
	t.Helper()
	base := filepath.Join(t.TempDir(), "file_contexts")
	for suffix, text := range files {
		if err := os.WriteFile(base+suffix, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return base
}

func TestLookupAppliesRulePrecedence(t *testing.T) {
	c, err := Load(policy(t, map[string]string{
		"": `# a comment
/.*	default
/etc/exact\.conf	--	exact
/etc(/.*)?	etc
/etc/dirs(/.*)?	-d	dirs
/etc/colou?r	color
/etc/byte..	bytes
/etc/(a|b)	group
/etc/twice	-d	first
/etc/twice	--	second
/etc/digit\d	digit
/etc/pcre(?!x)	pcre
/etc/slash/?	slash
/opt/x|/opt/y	either
/tmp/.*	<<none>>
/tmp/kept	kept
/var/deep/down/.*	<<none>>
/var/.*\.log	log
/usr/lib(/.*)?	lib
/home/.*	base
`,
		".homedirs":  "/home/[^/]+/\\.ssh(/.*)? ssh\n/home/[^/]+/web home\n",
		".local":     "/home/[^/]+/web local\n/etc/exact.* local\n",
		".subs":      "# a comment\n/data /lib64\n/jail /\n/two /etc\n/two/ways /usr/lib\n",
		".subs_dist": "/lib64 /usr/lib\n",
	}))
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(c.rules, func(r rule) bool { return r.compiled != nil }) {
		t.Error("expected no compiled pattern before the first lookup")
	}
	const unknown = "only libselinux knows"
	for path, want := range map[string]string{
		"/": "default", "/etcetera": "default", "relative": "", "/etc": "etc", "//etc///x": "etc",
		"/etc/exact.conf": "exact", "/etc/exact-conf": "local", "/etc/dirs/file": "dirs",
		"/etc/color": "color", "/etc/byteé": "bytes", "/etc/b": "group", "/opt/x": "either",
		"/tmp/x": "", "/tmp/kept": "kept", "/var/deep/down/x": "", "/var/x.log": "log",
		"/home/u/x": "base", "/home/u/.ssh/id": "ssh", "/home/u/web": "local",
		"/lib64": "lib", "/lib64x": "default", "/data/x": "lib", "/jail/etc/x": "etc", "/jail": "default",
		"/etc/x/": unknown, "/etc/x\n": unknown, "/etc/twice": unknown, "/etc/digit1": unknown, "/etc/pcre": unknown,
		"/etc/slash": unknown, "/opt/y": "either", "/x/opt/y": unknown, "/var/deep/down/x.log": unknown, "/two/ways/x": unknown,
	} {
		got, err := c.Lookup(path)
		if err != nil {
			got = unknown
		}
		if got != want {
			t.Errorf("%q: got %q (%v), want %q", path, got, err, want)
		}
	}
}

func TestLoadRejectsInvalidFiles(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"no file_contexts":  {".local": "/a x\n"},
		"no label":          {"": "/a\n"},
		"unknown file type": {"": "/a -x x\n"},
		"not ASCII":         {"": "/a x\n", ".local": "/é x\n"},
		"only compiled":     {"": "/a x\n", ".local.bin": ""},
	} {
		if _, err := Load(policy(t, files)); err == nil {
			t.Errorf("%s: expected an error", name)
		}
	}
}

func TestLoadChecksCompiledFile(t *testing.T) {
	written := time.Unix(1e9, 5e8)
	for delay, usable := range map[time.Duration]bool{-time.Hour: true, -time.Millisecond: false, 0: true, time.Second: true, time.Hour: false} {
		base := policy(t, map[string]string{"": "/a x\n", ".bin": ""})
		for path, at := range map[string]time.Time{base: written, base + ".bin": written.Add(delay)} {
			if err := os.Chtimes(path, at, at); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := Load(base); (err == nil) != usable {
			t.Errorf("compiled %v after the source: got %v, want usable = %v", delay, err, usable)
		}
	}
}

func TestLocateFindsTheConfiguredPolicy(t *testing.T) {
	for config, name := range map[string]string{"# SELINUXTYPE=mls\n": "targeted", "SELINUXTYPE=a\n selinuxtype= b \n": "b"} {
		dir := t.TempDir()
		if err := os.WriteFile(dir+"/config", []byte(config), 0o644); err != nil {
			t.Fatal(err)
		}
		if got, err := Locate(dir); err != nil || got != dir+"/"+name+"/contexts/files/file_contexts" {
			t.Errorf("%q: got %q, %v; want the policy %s", config, got, err, name)
		}
	}
}
