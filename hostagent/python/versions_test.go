package python

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/compat"
	"volant/hostagent/proc"
	"volant/internal/py/value"
)

func TestSourcesHaveNoPostponedAnnotations(t *testing.T) {
	for name, source := range map[string]string{
		"hide.py": hideSource, "launch.py": launchSource, "release.py": releaseSource, "server.py": string(serverSource), "startup.py": string(startupSource),
		"bound.py": boundSource,
	} {
		if strings.Contains(source, "from __future__") {
			t.Errorf("%s imports from __future__, want it to run on Python 3.6", name)
		}
	}
}

// The scripts answer as these versions of Python do.
func TestUnsupportedPythonIsNamed(t *testing.T) {
	const (
		inCore   = "Traceback (most recent call last):\n  File \"/b/ansible/module_utils/basic.py\", line 9, in <module>\nAttributeError: x\n"
		inModule = "Traceback (most recent call last):\n  File \"/b/ansible/modules/m.py\", line 9, in <module>\nAttributeError: x\n"
		syntax   = "SyntaxError: future feature annotations is not defined\n"
		generic  = "Module result deserialization failed: No start of json char found"
		set      = " Set ansible_python_interpreter to a supported Python"
	)
	for _, c := range []struct{ core, python, stderr, want string }{
		{"2.19.15", "3.6.15", syntax, "is Python 3.6.15, but modules of ansible-core 2.19.15 need Python 3.8 to 3.13." + set + ", or install ansible-core 2.16 on the controller."},
		{"2.21.6", "3.15.1", inCore, "need Python 3.9 to 3.14." + set + ", or install ansible-core 2.22 on the controller."},
		{"2.16.20", "2.7.18", syntax, "need Python 3.6 to 3.12." + set + "."},
		{"2.22.0", "3.15.1", inCore, generic},
		{"2.19.15", "3.14.0", inModule, generic},
	} {
		python := filepath.Join(t.TempDir(), "python")
		if err := os.WriteFile(python, []byte("echo Python "+c.python+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		out := Output{RC: 1, Stderr: []byte(c.stderr)}
		out.Unsupported = unsupported(t.Context(), &Request{Core: c.core, Interpreter: "/bin/sh " + python, Umask: -1}, out)
		if got, _ := Parse(out, python).Str("msg"); !strings.HasSuffix(got, c.want) {
			t.Errorf("ansible-core %s, Python %s: got %q, want it to end with %q", c.core, c.python, got, c.want)
		}
	}
}

func TestWarningOfAnImportStaysWithItsTask(t *testing.T) {
	r := newRig(t)
	const old = "from ansible.module_utils.common.warnings import deprecate\ndeprecate('old', version='9.9')\n"
	if err := os.WriteFile(filepath.Join(r.base, "ansible/module_utils/old.py"), []byte(old), 0o600); err != nil {
		t.Fatal(err)
	}
	const exit = "AnsibleModule({}).exit_json()\n"
	importer := r.source(t, "importer", head+"import ansible.module_utils.old\n"+exit, value.DictOf())
	other := r.source(t, "other", head+exit, value.DictOf())
	for _, req := range []*Request{importer, other, importer} {
		if res := r.run(t, req); res.Has("deprecations") != (req == importer) || res.Bool("failed") {
			t.Errorf("%s: got %s, want a deprecation only from the importer", req.FQN, value.Repr(res))
		}
	}
}

func TestDiscoveryWarnsByVersion(t *testing.T) {
	for _, c := range []struct {
		behavior, mode, candidate, path string
		want                            []string
	}{
		{"2.19", "auto", "/bin/sh", "/bin/sh", []string{"/ansible-core/2.19/"}},
		{"2.22", "auto", "/bin/sh", "/bin/sh", []string{"/ansible-core/2.22/"}},
		{"2.22", "auto", "'quote", "/usr/bin/python3", []string{"Unhandled error in Python interpreter discovery", "interpreter at '/usr/bin/python3'"}},
		{"2.22", "auto_silent", "'quote", "/usr/bin/python3", nil},
	} {
		d := Discover(t.Context(), compat.Of(c.behavior), c.mode, []string{c.candidate}, proc.Launch{})
		ok := d.Path == c.path && len(d.Warnings) == len(c.want)
		for i, want := range c.want {
			ok = ok && strings.Contains(d.Warnings[i], want)
		}
		if !ok {
			t.Errorf("%s, %s, %s: got %+v, want %s with the warnings %q", c.behavior, c.mode, c.candidate, d, c.path, c.want)
		}
	}
}
