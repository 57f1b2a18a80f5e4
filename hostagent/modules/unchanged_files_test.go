package modules

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"volant/controller/project/compat"
	"volant/hostagent/modules/sandbox"
	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
)

// with returns a function that adds arguments to defaults.
func with(defaults ...any) func(...any) *value.Dict {
	return func(kv ...any) *value.Dict {
		args := value.DictOf(defaults...)
		args.Update(value.DictOf(kv...))
		return args
	}
}

// general is a differ for community.general.
func general(t *testing.T, d *differ) *differ {
	t.Helper()
	return collection(t, d, "community/general")
}

// withAndWithoutDiff runs the cases, and the first one also without --diff.
func (d *differ) withAndWithoutDiff(t *testing.T, module string, cases []diffCase) {
	t.Helper()
	d.test(t, module, cases)
	plain := cases[0]
	plain.name, d.noDiff = "no diff", true
	d.test(t, module, []diffCase{plain})
	d.noDiff = false
}

func TestIniFileIsThePythonModule(t *testing.T) {
	arg := with("path", "@D/a.ini", "section", "s")
	f := mkfile("a.ini", "top = 1\n[other]\nk = 9\n[ s ] ; é\n# note\nk = v\nm = 1\nm = 2\n  tight=x\nbare\n;off = 1\n\n[s]\nlate = 1\n", 0o640)
	general(t, newDiffer(t)).withAndWithoutDiff(t, "community.general.ini_file", []diffCase{
		{name: "value", args: arg("option", "k", "value", "v", "mode", "0640", "backup", true), setup: f},
		{name: "no section", args: arg("section", nil, "option", "top", "value", int64(1)), setup: f},
		{name: "values", args: arg("option", "m", "values", value.Strings("2", "1", "2")), setup: f},
		{name: "not exclusive", args: arg("option", "m", "value", "2", "exclusive", false), setup: f},
		{name: "spaces ignored", args: arg("option", "tight", "value", "x", "ignore_spaces", true), setup: f},
		{name: "no value", args: arg("option", "bare", "allow_no_value", true), setup: f},
		{name: "absent", args: arg("option", "off", "state", "absent"), setup: f},
		{name: "absent section", args: arg("section", "none", "state", "absent"), setup: f},
		{name: "link", args: arg("path", "@D/l", "option", "k", "value", "v", "follow", true, "mode", "0640"), setup: all(f, symlink("l", "a.ini"))},
		{name: "other value", args: arg("option", "k", "value", "w"), setup: f, handBack: true},
		{name: "other mode", args: arg("option", "k", "value", "v", "mode", "0600"), setup: f, handBack: true},
		{name: "surplus value", args: arg("option", "m", "value", "1"), setup: f, handBack: true, once: true},
		{name: "spaces", args: arg("option", "tight", "value", "x"), setup: f, handBack: true, once: true},
		{name: "inactive", args: arg("option", "off", "value", "1"), setup: f, handBack: true, once: true},
		{name: "second section", args: arg("option", "late", "value", "1"), setup: f, handBack: true, once: true},
		{name: "no final newline", args: arg("option", "k", "value", "v"), setup: mkfile("a.ini", "[s]\nk = v", 0o644), handBack: true, once: true},
		{name: "missing", args: arg("option", "k", "state", "absent"), handBack: true, once: true},
		{name: "invalid", args: arg("option", "k"), setup: f, handBack: true, once: true},
	})
}

func TestPamLimitsIsThePythonModule(t *testing.T) {
	arg := with("dest", "@D/limits", "domain", "*", "limit_type", "soft", "limit_item", "nofile", "value", "1024")
	f := mkfile("limits", "# note\n\n*  soft\tnofile 1024 # why\n@g - nice -5\nu hard core unlimited\nshort line", 0o640)
	general(t, newDiffer(t)).withAndWithoutDiff(t, "community.general.pam_limits", []diffCase{
		{name: "same", args: arg("comment", "other"), setup: f},
		{name: "priority", args: arg("domain", "@g", "limit_type", "-", "limit_item", "nice", "value", int64(-5)), setup: f},
		{name: "higher", args: arg("value", "10", "use_max", true), setup: f},
		{name: "lower", args: arg("value", "infinity", "use_min", true), setup: f},
		{name: "other value", args: arg("value", "10"), setup: f, handBack: true},
		{name: "too low", args: arg("value", "2000", "use_max", true), setup: f, handBack: true, once: true},
		{name: "new", args: arg("domain", "v"), setup: f, handBack: true, once: true},
		{name: "backup", args: arg("backup", true), setup: f, handBack: true, once: true},
		{name: "link", args: arg("dest", "@D/l"), setup: all(f, symlink("l", "limits")), handBack: true, once: true},
		{name: "hard link", args: arg(), setup: all(f, hardlink("l", "limits")), handBack: true, once: true},
		{name: "invalid line", args: arg(), setup: mkfile("limits", "* soft nofile 1024\nu - chroot /x\n", 0o644), handBack: true, once: true},
	})
}

func TestPamdIsThePythonModule(t *testing.T) {
	arg := with("path", "@D", "name", "svc", "type", "auth", "control", "required", "module_path", "pam_unix.so")
	const text = "# note\nauth [success=1 default=ignore] pam_a.so\n\nauth\trequired  pam_unix.so nullok n=1\n# between\n-auth optional pam_b.so # [1]\n@include common\n"
	f := mkfile("svc", text, 0o644)
	general(t, newDiffer(t)).test(t, "community.general.pamd", []diffCase{
		{name: "absent", args: arg("module_path", "pam_motd.so", "state", "absent", "backup", true), setup: f},
		{name: "updated", args: arg("new_control", "required", "module_arguments", "nullok n=1"), setup: f},
		{name: "arguments present", args: arg("state", "args_present", "module_arguments", "n=1"), setup: f},
		{name: "arguments absent", args: arg("state", "args_absent", "module_arguments", "n=2"), setup: f},
		{name: "before", args: arg("state", "before", "new_type", "auth", "new_control", "[success=1 default=ignore]", "new_module_path", "pam_a.so"), setup: f},
		{name: "after", args: arg("state", "after", "new_type", "-auth", "new_control", "optional", "new_module_path", "pam_b.so"), setup: f},
		{name: "present", args: arg("state", "absent"), setup: f, handBack: true, once: true},
		{name: "other argument", args: arg("state", "args_present", "module_arguments", "n=2"), setup: f, handBack: true, once: true},
		{name: "no arguments", args: arg("module_arguments", value.ListOf()), setup: f, handBack: true, once: true},
		{name: "indented comment", args: arg(), setup: mkfile("svc", text+" # x\n", 0o644), handBack: true, once: true},
		{name: "invalid control", args: arg(), setup: mkfile("svc", text+"auth never x.so\n", 0o644), handBack: true, once: true},
		{name: "missing", args: arg(), handBack: true, once: true},
	})
}

func TestAssembleIsThePythonModule(t *testing.T) {
	d := newDiffer(t)
	if compat.TooOld(d.version) {
		t.Skip("with this ansible-core, the module runs in Python")
	}
	arg := with("src", "@D/d", "dest", "@D/out")
	parts := all(mkdir("d/sub", 0o755), mkfile("d/.h", "h\n", 0o644), mkfile("d/B", "b", 0o644), mkfile("d/a.conf", "a\n", 0o644), symlink("d/gone", "none"))
	out := func(text string) func(*testing.T, string) { return all(parts, mkfile("out", text, 0o640)) }
	d.test(t, "assemble", []diffCase{
		{name: "all", args: arg("mode", "u=rw,g=r,o=", "validate", "false %s", "backup", true), setup: out("h\nb\na\n")},
		{name: "delimiter", args: arg("delimiter", "--", "ignore_hidden", true), setup: out("b\n--\na\n")},
		{name: "regexp", args: arg("regexp", `\.conf$`), setup: out("a\n")},
		{name: "empty fragment", args: arg("delimiter", "-\n"), setup: all(parts, mkfile("d/C", "", 0o644)), handBack: true},
		{name: "other content", args: arg(), setup: out("h\nb\na"), handBack: true, once: true},
		{name: "other mode", args: arg("mode", "0600"), setup: out("h\nb\na\n"), handBack: true, once: true},
		{name: "escape", args: arg("delimiter", `\n`), setup: out("h\n\\n\nb\n\\n\na\n"), handBack: true, once: true},
		{name: "no source", args: arg(), setup: mkfile("out", "", 0o644), handBack: true, once: true},
	})
}

func TestOpensshKeypairIsThePythonModule(t *testing.T) {
	testneed.SystemTier(t)
	testneed.Programs(t, "ssh-keygen")
	keys := cached(t, sandbox.Shell(`ssh-keygen -q -N '' -t ed25519 -C 'a b' -f ed; ssh-keygen -q -N '' -t ecdsa -b 384 -C '' -f ec
		ssh-keygen -q -N '' -t rsa -b 2048 -f rsa; ssh-keygen -q -N secret -a 1 -t ed25519 -f locked; chmod 600 ed.pub`))
	after := func(script string) func(*testing.T, string) { return all(keys, sandbox.Shell(script)) }
	arg := with("path", "@D/ed", "type", "ed25519")
	collection(t, newDiffer(t), "community/crypto").withAndWithoutDiff(t, "community.crypto.openssh_keypair", []diffCase{
		{name: "ed25519", args: arg("comment", "a b", "size", int64(1), "mode", "0600"), setup: keys},
		{name: "ecdsa", args: arg("path", "@D/ec", "type", "ecdsa", "size", "384", "regenerate", "never"), setup: keys},
		{name: "rsa", args: value.DictOf("path", "@D/rsa", "size", int64(2048)), setup: keys},
		{name: "other size", args: value.DictOf("path", "@D/rsa"), setup: keys, handBack: true, once: true},
		{name: "other type", args: arg("type", "ecdsa"), setup: keys, handBack: true, once: true},
		{name: "other comment", args: arg("comment", ""), setup: keys, handBack: true, once: true},
		{name: "other public key", args: arg(), setup: after("cp locked.pub ed.pub"), handBack: true, once: true},
		{name: "mode of the public key", args: arg("mode", "0600"), setup: after("chmod 644 ed.pub"), handBack: true},
		{name: "no private key", args: arg(), setup: after("rm ed"), handBack: true, once: true},
		{name: "passphrase", args: arg("path", "@D/locked"), setup: keys, handBack: true, once: true},
		{name: "force", args: arg("force", true), setup: keys, handBack: true, once: true},
	})
}

// TestUnchangedAgreesOnRandomFiles looks for a file that a native module takes for converged
// although the Python module would change it.
func TestUnchangedAgreesOnRandomFiles(t *testing.T) {
	testneed.SystemTier(t)
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(choices ...any) any { return choices[r.IntN(len(choices))] }
	file := func(lines ...any) func(*testing.T, string) {
		var text strings.Builder
		for range 1 + r.IntN(5) {
			fmt.Fprintln(&text, pick(lines...))
		}
		return mkfile("f", text.String(), 0o644)
	}
	generators := []struct {
		module string
		next   func() (*value.Dict, func(*testing.T, string))
	}{
		{"ini_file", func() (*value.Dict, func(*testing.T, string)) {
			args := value.DictOf("path", "@D/f", "section", pick(nil, nil, "s", " s"), "option", pick("k", "k", "k", "kk", nil), "state", pick("present", "present", "absent"))
			args.Update(pick(value.DictOf("value", "1"), value.DictOf("value", ""), value.DictOf("values", value.Strings("1", "2")), value.DictOf("allow_no_value", true)).(*value.Dict))
			for _, flag := range []string{"exclusive", "no_extra_spaces", "ignore_spaces", "modify_inactive_option"} {
				args.Set(flag, pick(true, false))
			}
			return args, file("[s]", "[ s ]x", "[st]", " [s]", "k = 1", "k = 1", "k=1", "k = 2", " k\t= 1", "k = 1 ", "k = ", "k", "#k = 1", " ; k", "kk = 1", "k 1", "")
		}},
		{"pam_limits", func() (*value.Dict, func(*testing.T, string)) {
			args := value.DictOf("dest", "@D/f", "domain", "u", "limit_type", "-", "limit_item", pick("core", "nice"), "value", pick("5", "-1", "0", "unlimited", "05"))
			args.Set(pick("use_max", "use_min"), pick(true, true, false))
			return args, file("u - core 5", "u - core 7#x", " u - core -1", "u - core infinity", "u - nice -1", "u - nice 5", "u - nice -7", "#u - core 0", "u - core")
		}},
		{"pamd", func() (*value.Dict, func(*testing.T, string)) {
			args := value.DictOf("path", "@D", "name", "f", "type", "auth", "control", "required", "module_path", "a.so",
				"state", pick("absent", "after", "before", "updated", "args_absent", "args_present"), "module_arguments", pick("x", "n=1", "x n=1", ""),
				"new_type", "auth", "new_control", "required", "new_module_path", pick("a.so", "b.so"))
			return args, file("auth required a.so", "auth required a.so x n=1", " auth required a.so n=1 n=2", "auth required b.so", "auth required b.so [x y]", "@include c", "# c", "")
		}},
	}
	for _, g := range generators {
		t.Run(g.module, func(t *testing.T) {
			cases := make([]diffCase, 60)
			for i := range cases {
				args, setup := g.next()
				cases[i] = diffCase{name: fmt.Sprint(i), args: args, setup: setup, either: true, once: g.module == "pamd"} // it writes the time
			}
			general(t, newDiffer(t)).test(t, "community.general."+g.module, cases)
		})
	}
}
