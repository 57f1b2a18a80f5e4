package packages

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/sandbox"
	"volant/internal/fileid"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// TestAptFetchFailuresAreDetected: apt-get counts lists that it could not fetch as updated; the
// Python module does not.
func TestAptFetchFailuresAreDetected(t *testing.T) {
	for text, want := range map[string]bool{
		"": false,
		"W: http://deb/dists/sid/InRelease: Key is stored in legacy trusted.gpg keyring\n":                              false,
		"W: Target Packages (Packages) is configured multiple times in /etc/apt/a.list:1 and b.list:1\n":                false,
		"W: Failed to fetch http://deb/InRelease  Unable to connect\n":                                                  true,
		"N: so\nW: Some index files failed to download. They have been ignored, or old ones used instead.\n":            true,
		"W: An error occurred during the signature verification. The repository is not updated\nW: Failed to fetch x\n": true,
	} {
		if got := unreached([]byte(text)); got != want {
			t.Errorf("%q: %v", text, got)
		}
	}
}

func TestSplitAptSpec(t *testing.T) {
	for text, want := range map[string]aptSpec{
		"a":         {"a", "a", "", ""},
		"a=1.0":     {"a=1.0", "a", "=", "1.0"},
		"a>=1:2-3~": {"a>=1:2-3~", "a", ">=", "1:2-3~"},
		"a*=1.*":    {"a*=1.*", "a*", "=", "1.*"},
		"a=":        {"a=", "a", "=", ""},
	} {
		if got := splitAptSpec(text); got != want {
			t.Errorf("%s: %+v", text, got)
		}
	}
}

func TestAptErrorsAreCollectedInOrder(t *testing.T) {
	for in, want := range map[string]string{
		"E: one\n":                       "E:one",
		"A: audit\nE: one\n":             "W:audit, E:one",
		"W: a\nN: b\nE: c\n   d\nN: e\n": "W:a, W:b, E:c\nd",
		"N: only\n":                      "",
		"text\n":                         "",
	} {
		if got, _ := aptErrors(nil, in); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
	_, left := aptErrors(nil, "E: one\nN: two\n")
	if got, left := aptErrors(left, "E: three\n"); got != "W:two, E:three" || len(left) > 0 {
		t.Errorf("%q, %q are left", got, left)
	}
}

func TestParseAptPolicy(t *testing.T) {
	got, ok := parseAptPolicy(`hello:
  Installed: (none)
  Candidate: 2.10-3
  Version table:
     2.10-3 500
        500 http://deb.example.org/debian bookworm/main amd64 Packages
tzdata:
  Installed: 2025b-0
  Candidate: 2025b-1
  Package pin: 2025b-1
  Version table:
     2025b-1 500 (phased 10%)
        500 http://deb.example.org/ubuntu noble/main amd64 Packages
 *** 2025b-0 100
        100 /var/lib/dpkg/status
awk:
  Installed: (none)
  Candidate: (none)
  Version table:
`)
	if !ok || len(got) != 3 {
		t.Fatalf("%v %v", got, ok)
	}
	h, z := got["hello"], got["tzdata"]
	if h.installed != "" || h.candidate != "2.10-3" || len(h.versions) != 1 || h.versions[0] != (aptVersion{"2.10-3", 500, false}) {
		t.Errorf("hello: %+v", h)
	}
	if z.installed != "2025b-0" || z.versions[0] != (aptVersion{"2025b-1", 500, true}) || z.versions[1] != (aptVersion{"2025b-0", 100, false}) {
		t.Errorf("tzdata: %+v", z)
	}
	for _, odd := range []string{"x\n", "  Installed: 1\n", "x:\n  What: 1\n", "x:\n  Version table:\n     1.0\n", "x:\n  Version table:\n     1.0 much\n"} {
		if _, ok := parseAptPolicy(odd); ok {
			t.Errorf("%q is taken", odd)
		}
	}
}

// TestAptIsAskedOnce changes each input of a cached answer.
func TestAptIsAskedOnce(t *testing.T) {
	testneed.Programs(t, "dpkg")
	sandbox.New(t).Start(t, sandbox.AptSystem)
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/apt", []byte("#!/bin/sh\nprintf x >>"+dir+"/calls; echo out; echo err >&2; eval \"$1\"\n"), 0o755))
	c := &native.Call{Env: &native.Env{Umask: -1, Cache: dir, Environ: []string{"PATH=/usr/bin:/bin"}}}
	shell := func(line string) func() { return func() { sandbox.Shell(line)(t, dir) } }
	setenv := func(v string) func() { return func() { c.Environ = append(c.Environ, v) } }
	for _, step := range []struct {
		name, argument string
		change         func()
		runs           int // of two
	}{
		{name: "first", runs: 1},
		{name: "another process", change: func() { aptKnown.state = "" }},
		{name: "another login", change: setenv("SSH_CLIENT=x")},
		{name: "an update without news", change: shell("cd /var/lib/apt/lists; touch . partial lock")},
		{name: "a variable", change: setenv("LANG=C"), runs: 1},
		{name: "a new list", change: shell("echo >/var/lib/apt/lists/x"), runs: 1},
		{name: "a changed list", change: shell("echo >>/var/lib/apt/lists/x"), runs: 1},
		{name: "a release", change: shell("echo a >/var/lib/apt/lists/x_InRelease"), runs: 1},
		{name: "the same release again", change: shell("echo a >/var/lib/apt/lists/x_InRelease")},
		{name: "another release", change: shell("echo b >/var/lib/apt/lists/x_InRelease"), runs: 1},
		{name: "preferences", change: shell("echo >/etc/apt/preferences.d/x"), runs: 1},
		{name: "dpkg's options", change: shell("echo >>/etc/dpkg/dpkg.cfg"), runs: 1},
		{name: "dpkg's status", change: shell("echo >>/var/lib/dpkg/status"), runs: 1},
		{name: "architectures", change: shell("echo i386 >/var/lib/dpkg/arch"), runs: 1},
		{name: "marks", change: shell("echo >/var/lib/apt/extended_states"), runs: 1},
		{name: "the program", change: shell("echo >>apt"), runs: 1},
		{name: "a failure", argument: "exit 1", runs: 2},
		{name: "a change by the program", argument: "echo >>/var/lib/apt/extended_states", runs: 2},
		{name: "before fast paths are off", runs: 1},
		{name: "fast paths are off", change: func() { c.NoFastPaths = true }, runs: 2},
	} {
		if step.change != nil {
			step.change()
		}
		must(t, os.WriteFile(dir+"/calls", nil, 0o600))
		testwait.Until(t, "files to settle", fileid.Stat(dir+"/calls").Settled)
		for range 2 {
			r, err := runApt(t.Context(), c, &native.Command{Argv: []string{dir + "/apt", step.argument}})
			must(t, err)
			if string(r.Stdout) != "out\n" || string(r.Stderr) != "err\n" {
				t.Errorf("%s: got %q and %q, expected the program's output", step.name, r.Stdout, r.Stderr)
			}
		}
		if b, err := os.ReadFile(dir + "/calls"); err != nil || len(b) != step.runs {
			t.Errorf("%s: %d runs, %v; expected %d", step.name, len(b), err, step.runs)
		}
	}
}

func TestAptSettingsThatRunPrograms(t *testing.T) {
	for conf, want := range map[string]bool{
		`AptCli::Hooks::Install:: "x";`: true, `APT::Install::Pre-Invoke {"x";};`: true, "APT { Install {\n Post-Invoke-Success {\"x\";}; }; };": true,
		`APT::Solver "aspcud";`: true, `DPkg::Pre-Install-Pkgs {"x";}; DPkg::Post-Invoke {"x";};`: false, `APT::Install-Recommends "0";`: false,
	} {
		if got := aptHooks.MatchString(conf); got != want {
			t.Errorf("%s: got %v, expected %v", conf, got, want)
		}
	}
}

func TestAptPicksTheBestMatchingVersion(t *testing.T) {
	k := &aptPackage{versions: []aptVersion{{"2.0", 500, false}, {"1.1", 500, true}, {"1.0", 100, false}, {"0.9", -1, false}}}
	for spec, want := range map[string]string{"a=1.0": "1.0", "a=2.*": "2.0", "a=3": "", "a=1.1": "back", "a=0.9": "back"} {
		s := splitAptSpec(spec)
		got, err := k.best(&s)
		if native.IsHandBack(err) {
			got = "back"
		}
		if got != want {
			t.Errorf("%s: %q, want %q", spec, got, want)
		}
	}
}

func TestCompareDebMatchesDpkg(t *testing.T) {
	bin, err := exec.LookPath("dpkg")
	if err != nil {
		t.Skip("needs dpkg")
	}
	versions := []string{
		"0", "1", "1.0", "1.00", "1.0-1", "1.0-0", "1.0-1+b1", "1:0", "0:1.0", "1.0~rc1", "1.0~rc1~", "1.0~", "1.0a", "1.0+", "1.0.", "1.10", "1.9",
		"1.0-1~deb12u1", "1.0-1.1", "2-1-1", "2-1-2", "10a2", "10a10", "1.0A", "1.0Z", "00.1", "1.0-", "1:",
	}
	for _, a := range versions {
		for _, b := range versions {
			op := map[bool]string{true: "lt", false: "ge"}[CompareDeb(a, b) < 0]
			if strings.HasSuffix(a+" "+b, ":") || strings.HasSuffix(a, ":") || strings.HasSuffix(a, "-") || strings.HasSuffix(b, "-") {
				continue // dpkg does not take them
			}
			if exec.Command(bin, "--compare-versions", a, op, b).Run() != nil {
				t.Errorf("%s %s %s is wrong", a, op, b)
			}
		}
	}
}

func FuzzAptPolicy(f *testing.F) {
	f.Add("hello:\n  Installed: (none)\n  Candidate: 2.10-3\n  Version table:\n *** 2.10-3 500\n        500 http://x\n", "1.0~rc1", "1.0-1")
	f.Fuzz(func(t *testing.T, text, a, b string) {
		_, _ = parseAptPolicy(text)
		_, _ = parseProviders(text)
		if CompareDeb(a, b) != -CompareDeb(b, a) || CompareDeb(a, a) != 0 {
			t.Errorf("%q and %q are in no order", a, b)
		}
	})
}

func TestAptSettingsThatMoveItsFiles(t *testing.T) {
	for conf, want := range map[string]bool{
		`Dir "/x";`: true, `RootDir "/x";`: true, `dir::state::status "/x";`: true, "Dir {\n State \"/x\"; };": true, `#include "/x";`: true,
		`Dir::Etc::SourceList "x";`: true, `Dir::Etc { Preferences "x"; };`: true, `APT::Architecture "i386";`: true,
		`Dir::Cache::pkgcache "";`: false, `Dir::Etc::apt-listchanges-main "x";`: false, `Dir::Media::MountPath "/m";`: false,
		`// Dir "/x";`: false, `DPkg::Post-Invoke {"ls dir x";};`: false, `Acquire::http::Proxy::h DIRECT;`: false, `APT::Architectures {"i386";};`: false,
	} {
		if got := movesApt(conf); got != want {
			t.Errorf("%s: got %v, expected %v", conf, got, want)
		}
	}
}
