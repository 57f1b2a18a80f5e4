package modules

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
)

// TestResultsFollowTheInstalledCore has values that were recorded from the Python modules.
func TestResultsFollowTheInstalledCore(t *testing.T) {
	const missing = "<missing>"
	for _, c := range []struct {
		module        string
		args          *value.Dict
		key           string
		last, first   string // releases around the change
		before, after string
	}{
		{"ping", value.DictOf(), "invocation", "2.20.10", "2.21.6", "{'module_args': {'data': 'pong'}}", missing},
		{"command", value.DictOf("cmd", "false"), "msg", "2.20.10", "2.21.6", "non-zero return code", "The command exited with a non-zero return code."},
		{"command", value.DictOf("cmd", "/none --password x"), "cmd", "2.21.6", "2.22.0", "/none --password '********'", "['/none', '--password', 'x']"},
		{"slurp", value.DictOf("src", "f", "armor", false), "content", "2.20.10", "2.21.6", missing, "é\r\n"},
		{"stat", value.DictOf("path", "empty", "get_mime", false), "stat.disk_usage_bytes", "2.20.10", "2.21.6", missing, "0"},
		{"file", value.DictOf("path", "f/below", "state", "absent"), "failed", "2.20.10", "2.21.6", missing, "True"},
		{"lineinfile", value.DictOf("path", "f", "regexp", "^.$", "state", "absent"), "found", "2.19.15", "2.20.10", "0", "1"},
		{"replace", value.DictOf("path", "f", "regexp", "é$"), "changed", "2.19.15", "2.20.10", "False", "True"},
		{"user", value.DictOf("name", "root", "append", true), "msg", "", "2.21.6", "", "append is True but all of the following are missing: groups"},
	} {
		for version, want := range map[string]string{c.last: c.before, c.first: c.after} {
			if version == "" {
				continue
			}
			t.Run(fmt.Sprint(c.module, " ", c.key, " ", version), func(t *testing.T) {
				dir := t.TempDir()
				all(mkfile("f", "é\r\n", 0o600), mkfile("empty", "", 0o600))(t, dir)
				env := &native.Env{Name: c.module, Version: version, NoPython: true, NoLog: true, Environ: os.Environ(), Cwd: dir, Umask: -1, Tmpdir: given(dir)}
				res, err := Table[c.module](t.Context(), env, c.args.Clone())
				must(t, err)
				d, key := res, c.key
				if outer, inner, nested := strings.Cut(key, "."); nested {
					d, _ = res.Lookup(outer).(*value.Dict)
					key = inner
				}
				got := missing
				if v, ok := d.Get(key); ok {
					got = value.Str(v)
				}
				if got != want {
					t.Errorf("got %q, want %q in %s", got, want, value.Repr(res))
				}
			})
		}
	}
}

// TestChangedModules compares the cases in which versions differ with the newest ansible-core.
func TestChangedModules(t *testing.T) {
	core := testneed.NewestCore(t)
	t.Setenv("VOLANT_ANSIBLE_CORE", core)
	d, args := newDiffer(t), value.DictOf
	text, binary := mkfile("f", "é\r\nb\fc\rd\n", 0o600), mkfile("f", "\xff\n", 0o600)
	for module, cases := range map[string][]diffCase{
		"command": {
			{name: "fails", args: args("cmd", "false"), once: true},
			{name: "missing program", args: args("cmd", "/none --password x"), once: true},
			{name: "missing shell", args: args("cmd", "true", "_uses_shell", true, "executable", "/none"), once: true},
		},
		"stat": {
			{name: "file", args: args("path", "@D/f"), setup: text},
			{name: "context", args: args("path", "@D/f", "get_selinux_context", true), setup: text},
		},
		"find": {{name: "file", args: args("paths", "@D"), setup: text}},
		"slurp": {
			{name: "text", args: args("src", "@D/f", "armor", false), setup: text},
			{name: "binary", args: args("src", "@D/f", "armor", false), setup: binary, handBack: true, once: true},
		},
		"file": {{name: "below a file", args: args("path", "@D/f/g", "state", "absent"), setup: text, once: true}},
		"lineinfile": {
			{name: "line ends", args: args("path", "@D/f", "regexp", `^(\w)$`, "line", `\1ü`, "backrefs", true, "firstmatch", true), setup: text},
			{name: "encoding", args: args("path", "@D/f", "line", "x", "encoding", "latin-1"), setup: binary, handBack: true, once: true},
			{name: "open quote", args: args("path", "@D/f", "line", "x", "validate", "true '%s"), setup: text, once: true},
		},
		"blockinfile": {
			{name: "form feed", args: args("path", "@D/f", "block", "x\u2028y", "insertafter", "^b"), setup: text},
			{name: "binary", args: args("path", "@D/f", "block", "x"), setup: binary, handBack: true, once: true},
		},
		"replace": {{name: "line ends", args: args("path", "@D/f", "regexp", "c$", "replace", "x"), setup: text}},
	} {
		t.Run(module, func(t *testing.T) { d.test(t, module, cases) })
	}
}
