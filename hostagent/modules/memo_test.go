package modules

import (
	"strings"
	"testing"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/sandbox"
	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
)

func TestUnknownOptionIsHandedBack(t *testing.T) {
	for name, module := range allModules() {
		if name == "raw" { // it is no module and has no options
			continue
		}
		env := &native.Env{Name: name, Umask: -1, Cwd: t.TempDir(), Check: true}
		if res, err := module(t.Context(), env, value.DictOf("option_of_a_later_release", true)); !native.IsHandBack(err) || env.Logged {
			t.Errorf("%s: got %s, %v, logged %v; expected it to be handed back", name, value.Repr(res), err, env.Logged)
		}
	}
	if _, err := Table["file"](t.Context(), &native.Env{Umask: -1}, value.DictOf("path", t.TempDir(), "state", "later")); !native.IsHandBack(err) {
		t.Errorf("an unknown choice: got %v, expected it to be handed back", err)
	}
}

func TestMemoIsEmptiedWithoutFastPaths(t *testing.T) {
	var cache native.Memo[[]byte]
	reads := 0
	for i, want := range []struct {
		noFastPaths bool
		reads       int
	}{{true, 1}, {false, 1}, {true, 2}} {
		_, err := Table["ping"](t.Context(), &native.Env{Umask: -1, NoLog: true, NoFastPaths: want.noFastPaths}, value.DictOf())
		must(t, err)
		_, _ = cache.Get("key", func() ([]byte, error) { reads++; return nil, nil })
		if reads != want.reads {
			t.Errorf("task %d: got %d reads, expected %d", i, reads, want.reads)
		}
	}
}

func TestWrapperIsNotRunAhead(t *testing.T) {
	dir := t.TempDir()
	mkfile("getent", "#!/bin/sh\n: >"+dir+"/ran\n", 0o755)(t, dir)
	env := &native.Env{Name: "getent", Umask: -1, Environ: []string{"PATH=" + dir}}
	if _, refused := readAhead(t, env, "getent", value.DictOf("database", "passwd")); !refused || native.Exists(dir+"/ran") {
		t.Errorf("refused: %v; expected the wrapper not to run", refused)
	}
}

func TestAptHandsBackUnknownInputs(t *testing.T) {
	testneed.Programs(t, "dpkg", "apt-get")
	box := sandbox.New(t)
	box.Start(t, sandbox.AptSystem)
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
		box.Fresh(t)
		sandbox.Shell(c.setup)(t, t.TempDir())
		env := &native.Env{Name: "apt", Umask: -1, NoLog: true, Cache: cache, Environ: append(strings.Fields(c.variable), "PATH=/usr/local/bin:/usr/bin:/bin")}
		_, err := Table["apt"](t.Context(), env, value.DictOf("name", "tar"))
		if c.why == "" && err != nil || c.why != "" && (!native.IsHandBack(err) || !strings.Contains(err.Error(), c.why)) {
			t.Errorf("%s%s: got %v, expected the reason %q", c.setup, c.variable, err, c.why)
		}
	}
}
