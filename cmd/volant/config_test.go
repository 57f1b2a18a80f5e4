package main

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/cli"
	"volant/controller/cli/configcmd"
)

// localTmp is the one value that differs between any two runs.
var localTmp = regexp.MustCompile(`ansible-local-\w+`)

// What the config command writes, beside what the ansible-core that is installed
// writes of the same configuration.
func TestConfigBesideTheReference(t *testing.T) {
	python := referencePython(t)
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	cfg := "[defaults]\nforks = 9\nroles_path = here:/there\n[galaxy]\nserver_list = one, two\n[galaxy_server.one]\nurl = http://x\ntoken = t\n" +
		"[galaxy_server.two]\ntimeout = 5\nvalidate_certs = no\n[colors]\nok = blue\n[sudo_become_plugin]\nflags = -n\n"
	if err := os.WriteFile(filepath.Join(dir, "ansible.cfg"), []byte(cfg), 0o600); err != nil {
		t.Fatal(err)
	}
	core := filepath.Dir(filepath.Dir(python))
	env := map[string]string{"HOME": dir, "ANSIBLE_NOCOLOR": "1", "VOLANT_ANSIBLE_CORE": core, "ANSIBLE_BECOME_EXE": "dzdo", "XDG_CACHE_HOME": dir}
	for _, line := range []string{"dump -t all", "dump -t become sudo nosuch su", "validate -t all"} {
		t.Run(line, func(t *testing.T) {
			args := strings.Fields(line)
			want, refErr, refCode := reference(t, python, "ansible-config", dir, env, args)
			var out, errs bytes.Buffer
			p := &cli.Process{
				App: newApp(), Name: "ansible-config", Command: "config", Stdout: &out, Stderr: &errs, Dir: dir, Home: dir,
				Getenv: func(n string) (string, bool) { v, ok := env[n]; return v, ok },
			}
			code := p.Finish(context.Background(), configcmd.Command.Run(context.Background(), p, args))
			if code != refCode || errs.String() != refErr {
				t.Errorf("%d %q\nwant %d %q", code, errs.String(), refCode, refErr)
			}
			a, b := localTmp.ReplaceAllString(want, "TMP"), localTmp.ReplaceAllString(out.String(), "TMP")
			if a != b {
				t.Errorf("(-want +got)\n%s", cmp.Diff(strings.Split(a, "\n"), strings.Split(b, "\n")))
			}
		})
	}
}

func TestConfigRunsAnsibleConfig(t *testing.T) {
	for line, want := range map[string]string{
		"init --disabled":                    "\n;forks=5\n",
		"init -f env -t become sudo":         "\nANSIBLE_SUDO_USER=root\n",
		"list -f json -c other.cfg":          `"section": "galaxy_server.private"`,
		"dump -t lookup -c other.cfg custom": "\ncolor(default) = red",
		"dump -t lookup acme.tools.find":     "\ndepth(default) = 3",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			const class = "from ansible.plugins.lookup import LookupBase\nclass LookupModule(LookupBase): pass\n"
			dir, env := privateCore(t, map[string]string{
				"other.cfg":         "[defaults]\nlookup_plugins = lookups\nverbosity = 1\n[galaxy]\nserver_list = private\n",
				"lookups/custom.py": class + `DOCUMENTATION = "{name: custom, options: {color: {default: red}}}"`,
				".ansible/collections/ansible_collections/acme/tools/plugins/lookup/find.py": class +
					`DOCUMENTATION = "{name: find, options: {depth: {default: 3}}}"`,
			})
			out, code := program(t, dir, "", append(env, "LC_ALL=C"), "ansible-config", strings.Fields(line)...)
			if code != 0 || !strings.Contains(out, want) {
				t.Errorf("want %q, got exit code %d:\n%.2000s", want, code, out)
			}
		})
	}
}

func TestCommandsWithoutCore(t *testing.T) {
	const missing = " requires ansible-core, which is not installed; run `volant setup`"
	for _, c := range []struct {
		line, want string
		code       int
	}{
		{"config list", "\nDEFAULT_FORKS:\n", 0},
		{"config list -t all -f json", `"name": "ANSIBLE_SUDO_USER"`, 0},
		{"config dump -t become sudo", "become_user(default) = root", 0},
		{"config init", "ansible-config" + missing, 1},
		{"doc copy", "ansible-doc" + missing, 1},
		{"galaxy role list", "ansible-galaxy" + missing, 1},
	} {
		dir := t.TempDir()
		out, code := program(t, dir, "", []string{"PATH=" + dir}, "volant", strings.Fields(c.line)...)
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s: want %q and exit code %d, got %d:\n%.2000s", c.line, c.want, c.code, code, out)
		}
	}
}

// reference runs a command of the ansible-core whose Python that is, in dir and
// with an environment, and gives what it wrote and its code.
func reference(t *testing.T, python, command, dir string, env map[string]string, args []string) (stdout, stderr string, code int) {
	t.Helper()
	// Garbage collection would take a fifth of the time of these short commands.
	const withoutGC = `import atexit, gc, runpy, sys
gc.disable()
atexit.register(gc.freeze)
del sys.argv[0]
runpy.run_path(sys.argv[0], run_name="__main__")`
	ref := exec.CommandContext(t.Context(), python, append([]string{"-P", "-c", withoutGC, filepath.Join(filepath.Dir(python), command)}, args...)...)
	ref.Dir = dir
	ref.Env = append(ref.Env, "PATH="+os.Getenv("PATH"), "LC_ALL=C.UTF-8")
	for k, v := range env {
		ref.Env = append(ref.Env, k+"="+v)
	}
	var out, errs bytes.Buffer
	ref.Stdout, ref.Stderr = &out, &errs
	if err := ref.Run(); err != nil && ref.ProcessState == nil {
		t.Fatal(err)
	}
	return out.String(), errs.String(), ref.ProcessState.ExitCode()
}
