package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/cli/doccmd"
	"volant/controller/engine/run"
)

// runDoc is `volant doc` with an environment; it gives what is said on standard
// error, and the code.
func runDoc(t *testing.T, env map[string]string, args ...string) (string, int) {
	t.Helper()
	var errs bytes.Buffer
	dir := t.TempDir()
	p := &cli.Process{
		App: newApp(), Name: "volant doc", Command: "doc", Stdout: &bytes.Buffer{}, Stderr: &errs, Dir: dir, Home: dir,
		Getenv: func(n string) (string, bool) { v, ok := env[n]; return v, ok },
	}
	code := p.Finish(context.Background(), doccmd.Command.Run(context.Background(), p, args))
	return errs.String(), code
}

// TestDocSaysWhyThereIsNoCore: an ansible-core that is named and is none is not
// the same as none at all.
func TestDocSaysWhyThereIsNoCore(t *testing.T) {
	if got, code := runDoc(t, map[string]string{"VOLANT_ANSIBLE_CORE": "/nosuch"}, "copy"); code != run.CodeError || !strings.Contains(got, "VOLANT_ANSIBLE_CORE is set to /nosuch") {
		t.Errorf("%d %q", code, got)
	}
}

func documentedModule(name string) string {
	return "DOCUMENTATION = '''\nmodule: " + name + "\nshort_description: About " + name +
		"\ndescription: D\noptions: {}\n'''\n"
}

// TestDocRunsAnsibleDoc passes each option on. ansible-doc on PATH is a link to Volant, and the
// locale is one that ansible-core refuses.
func TestDocRunsAnsibleDoc(t *testing.T) {
	const activated = "venv/lib/python3.11/site-packages/ansible_collections/acme/tools/"
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		line, want string
		code       int
	}{
		{"volant doc -j -M modules first", `"short_description": "About first"`, 0},
		{"ansible-doc -vs --playbook-dir play second", "using defaults\n- name: About second", 0},
		{"volant doc -t role -r other -e extra web", "ENTRY POINT: *extra* - The extra one", 0},
		{"volant doc -l acme.tools", "acme.tools.third About third", 0},
		{"volant doc --list-files acme.tools", "plugins/modules/third.py", 0},
		{"volant doc", "Missing name(s)", 5},
	} {
		t.Run(c.line, func(t *testing.T) {
			t.Parallel()
			dir, env := privateCore(t, map[string]string{
				"modules/first.py":                     documentedModule("first"),
				"play/library/second.py":               documentedModule("second"),
				activated + "plugins/modules/third.py": documentedModule("third"),
				"other/web/meta/argument_specs.yml":    "argument_specs: {extra: {short_description: The extra one}}",
			})
			if err := os.Symlink(self, filepath.Join(dir, "ansible-doc")); err != nil {
				t.Fatal(err)
			}
			env = append(env, "PATH="+dir, "LC_ALL=C", "VIRTUAL_ENV="+filepath.Join(dir, "venv"))
			words := strings.Fields(c.line)
			if out, code := program(t, dir, "", env, words[0], words[1:]...); code != c.code || !strings.Contains(out, c.want) {
				t.Errorf("want %q and exit code %d, got %d:\n%s", c.want, c.code, code, out)
			}
		})
	}
}
