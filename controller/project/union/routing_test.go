package union

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// routedProject returns a union whose collection acme.tools is on the Python path.
func routedProject(t *testing.T) *Union {
	t.Helper()
	dir := t.TempDir()
	const collection = "path/ansible_collections/acme/tools/"
	writeFiles(t, map[string]string{
		"ansible/module_utils/basic.py":              "",
		"ansible/config/ansible_builtin_runtime.yml": "plugin_routing: {callback: {moved: {redirect: acme.tools.old}}}",
		"library/_retired.py":                        "",
		collection + "plugins/modules/plain.py":      "",
		collection + "plugins/modules/orphan.py":     "from ansible_collections.no.such.plugins.module_utils.x import y\n",
		collection + "meta/runtime.yml": `
plugin_routing:
  modules:
    not_a_mapping: {redirect: acme.tools.replaced_by_the_duplicate}
    not_a_mapping: acme.tools.plain
  callback:
    old: {redirect: acme.tools.replaced_by_the_duplicate}
    old: {redirect: acme.tools.new}
    gone: {tombstone: {removal_version: 2.0.0}}
    cycle: {redirect: acme.tools.cycle}
`,
	}, dir)
	return New(Options{
		Core: &Core{Path: filepath.Join(dir, "ansible")}, PythonPath: []string{filepath.Join(dir, "path")},
		ModulePath: []string{filepath.Join(dir, "library")},
	})
}

func TestEmptyRoutingHasNoRoutes(t *testing.T) {
	for _, text := range []string{"", "---\n", "# a comment\n", "plugin_routing:\n", "requires_ansible: '>=2.15'\n"} {
		dir := t.TempDir()
		writeFiles(t, map[string]string{"runtime.yml": text}, dir)
		if r, err := readRouting(filepath.Join(dir, "runtime.yml")); err != nil || r.Modules != "" {
			t.Errorf("readRouting of %q = %v, %v; want no routes", text, r, err)
		}
	}
}

func TestFollowResolvesRedirects(t *testing.T) {
	u := routedProject(t)
	for name, want := range map[string]string{
		"moved":            "acme.tools.new",
		"default":          "default",
		"no.such.plugin":   "no.such.plugin",
		"acme.tools.cycle": "acme.tools.cycle",
		"acme.tools.gone":  "The 'acme.tools.gone' callback plugin has been removed. This feature was removed from collection 'acme.tools' version 2.0.0.",
	} {
		got, err := u.Follow("callback", name)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("Follow(%q) = %q, want %q", name, got, want)
		}
	}
}

func TestResolveUnusualModules(t *testing.T) {
	u := routedProject(t)
	for name, want := range map[string]string{
		"acme.tools.plain":  "acme.tools.plain",
		"retired":           "ansible.legacy._retired: Plugin 'retired' automatically redirected to '_retired'.",
		"acme.tools.orphan": "unable to locate collection no.such",
	} {
		var got string
		if m, err := u.Resolve(name, Scope{}); err != nil {
			got = err.Error()
		} else if len(m.Deprecations) > 0 {
			got = m.Name + ": " + m.Deprecations[0].Msg
		} else {
			got = m.Name
		}
		if !strings.HasSuffix(got, want) {
			t.Errorf("Resolve(%q) = %q, want it to end with %q", name, got, want)
		}
	}
}

func TestPythonOfPackageDirectory(t *testing.T) {
	venv := t.TempDir()
	pkg := filepath.Join(venv, "lib/python3.13/site-packages/ansible")
	python := filepath.Join(venv, "bin/python3.13")
	writeFiles(t, map[string]string{pkg + "/release.py": "__version__ = '2.22.0'", pkg + "/module_utils/basic.py": "", python: ""}, "")
	for _, named := range []string{pkg, filepath.Dir(pkg)} {
		if core, err := FindCore(Places{Env: named}); err != nil || core.Python != python {
			t.Errorf("%s: got %+v, %v; want the interpreter %s", named, core, err, python)
		}
	}
}

func writeFiles(t *testing.T, files map[string]string, dir string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
