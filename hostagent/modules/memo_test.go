package modules

import (
	"os"
	"strings"
	"testing"

	"volant/internal/fileid"
	"volant/internal/py/value"
	"volant/internal/testwait"
)

// settleFiles waits until the files that were written so far have settled.
func settleFiles(t *testing.T) {
	t.Helper()
	testwait.Until(t, "files to settle", fileid.Stat(t.TempDir()).Settled)
}

func TestUnknownOptionIsHandedBack(t *testing.T) {
	for name, module := range Table {
		if name == "raw" { // it is no module and has no options
			continue
		}
		env := &Env{Name: name, Umask: -1, Cwd: t.TempDir(), Check: true}
		if res, err := module(t.Context(), env, value.DictOf("option_of_a_later_release", true)); !isHandBack(err) || env.logged {
			t.Errorf("%s: got %s, %v, logged %v; expected it to be handed back", name, value.Repr(res), err, env.logged)
		}
	}
	if _, err := Table["file"](t.Context(), &Env{Umask: -1}, value.DictOf("path", t.TempDir(), "state", "later")); !isHandBack(err) {
		t.Errorf("an unknown choice: got %v, expected it to be handed back", err)
	}
}

func TestMemoIsEmptiedWithoutFastPaths(t *testing.T) {
	reads := 0
	for i, want := range []struct {
		noFastPaths bool
		reads       int
	}{{true, 1}, {false, 1}, {true, 2}} {
		_, err := Table["ping"](t.Context(), &Env{Umask: -1, NoLog: true, NoFastPaths: want.noFastPaths}, value.DictOf())
		must(t, err)
		_, _ = archived.get("key", func() ([]byte, error) { reads++; return nil, nil })
		if reads != want.reads {
			t.Errorf("task %d: got %d reads, expected %d", i, reads, want.reads)
		}
	}
}

func TestWrapperIsNotRunAhead(t *testing.T) {
	dir := t.TempDir()
	mkfile("getent", "#!/bin/sh\n: >"+dir+"/ran\n", 0o755)(t, dir)
	env := &Env{Name: "getent", Umask: -1, Environ: []string{"PATH=" + dir}}
	if _, refused := readAhead(t, env, "getent", value.DictOf("database", "passwd")); !refused || exists(dir+"/ran") {
		t.Errorf("refused: %v; expected the wrapper not to run", refused)
	}
}

func TestSystemctlShortcutsNeedKnownInputs(t *testing.T) {
	dir := t.TempDir()
	mkfile("systemctl", "#!/bin/sh\n", 0o755)(t, dir)
	for _, c := range []struct {
		env  Env
		bin  string
		want bool
	}{
		{Env{Environ: []string{"SYSTEMD_EXEC_PID=1"}}, "/bin/sh", !inChroot()},
		{Env{}, dir + "/systemctl", false},
		{Env{NoFastPaths: true}, "/bin/sh", false},
		{Env{Environ: []string{"DBUS_SYSTEM_BUS_ADDRESS=x"}}, "/bin/sh", false},
		{Env{Environ: []string{"SYSTEMCTL_SKIP_SYSV=1"}}, "/bin/sh", false},
	} {
		if got := c.env.plainSystemctl(c.bin); got != c.want {
			t.Errorf("%s with %v: got %v, expected %v", c.bin, c.env.Environ, got, c.want)
		}
	}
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

func TestAptHandsBackUnknownInputs(t *testing.T) {
	needs(t, "dpkg", "apt-get")
	box := newSandbox(t)
	box.start(t, aptSystem)
	cache := t.TempDir()
	for _, c := range []struct{ setup, variable, why string }{
		{},
		{setup: "echo nonsense >/etc/apt/sources.list", why: "apt-cache failed"},
		{setup: "echo Pin-Priority: 1 >/etc/apt/preferences.d/x", why: "apt-cache failed"},
		{setup: `printf 'Package: x\nPin: version 1\nPin-Priority: 1\n' >/etc/apt/preferences.d/x`},
		{setup: `echo 'Dir::State::status "/x";' >/etc/apt/apt.conf.d/x`, why: "directories"},
		{setup: "mkdir -p /usr/local/bin; echo >/usr/local/bin/apt-mark; chmod +x /usr/local/bin/apt-mark", why: "wrapper"},
		{setup: `echo 'APT::Default-Release "stable";' >/etc/apt/apt.conf.d/x`},
		{variable: "APT_CONFIG=/x", why: "APT_CONFIG"},
	} {
		box.fresh(t)
		shell(c.setup)(t, t.TempDir())
		env := &Env{Name: "apt", Umask: -1, NoLog: true, Cache: cache, Environ: append(strings.Fields(c.variable), "PATH=/usr/local/bin:/usr/bin:/bin")}
		_, err := Table["apt"](t.Context(), env, value.DictOf("name", "tar"))
		if c.why == "" && err != nil || c.why != "" && (!isHandBack(err) || !strings.Contains(err.Error(), c.why)) {
			t.Errorf("%s%s: got %v, expected the reason %q", c.setup, c.variable, err, c.why)
		}
	}
}

func TestNamesFollowTheOrderOfNSSwitch(t *testing.T) {
	newSandbox(t)
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for _, c := range []struct{ sources, answer, want string }{
		{"files other", "one", "root"}, {"other files", "one", "one"}, {"other files", "two", "two"}, {"files [SUCCESS=continue] other", "three", "three"},
	} {
		mkfile("getent", "#!/bin/sh\necho "+c.answer+":x:0:0::/:\n", 0o755)(t, dir)
		if conf, _ := os.ReadFile("/etc/nsswitch.conf"); string(conf) != "passwd:"+c.sources {
			mkfile("nsswitch.conf", "passwd:"+c.sources, 0o644)(t, "/etc")
			settleFiles(t)
		}
		forgetNames()
		if got := userName(0); got != c.want {
			t.Errorf("%s: got %s, expected %s", c.sources, got, c.want)
		}
	}
}
