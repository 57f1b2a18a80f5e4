package modules

import (
	"archive/zip"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/sandbox"
	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
)

// wheels are the packages that cases install: name, version, and more of the metadata.
var wheels = [][3]string{
	{"vtpip-a", "1.0", ""}, {"vtpip-a", "1.1", ""}, {"vtpip-a", "2.0", ""}, {"vtpip-a", "2.1rc1", ""},
	{"Vtpip.B", "1.0", "Requires-Dist: vtpip-a\n"},
	{"vtpip-c", "3.0", "Provides-Extra: more\nRequires-Dist: vtpip.b ; extra == 'more'\n"},
}

// makeWheels writes the packages into a directory.
func makeWheels(t *testing.T, dir string) {
	t.Helper()
	for _, w := range wheels {
		base := strings.NewReplacer("-", "_", ".", "_").Replace(w[0]) + "-" + w[1]
		f, err := os.Create(filepath.Join(dir, base+"-py3-none-any.whl"))
		must(t, err)
		z := zip.NewWriter(f)
		info, record := base+".dist-info/", ""
		for _, part := range [][2]string{
			{strings.ToLower(base[:7]) + ".py", "x = 1\n"},
			{info + "METADATA", "Metadata-Version: 2.1\nName: " + w[0] + "\nVersion: " + w[1] + "\n" + w[2]},
			{info + "WHEEL", "Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n"},
			{info + "RECORD", ""},
		} {
			record += part[0] + ",,\n"
			if part[1] == "" {
				part[1] = record
			}
			out, err := z.Create(part[0])
			must(t, err)
			_, err = out.Write([]byte(part[1]))
			must(t, err)
		}
		must(t, z.Close())
		must(t, f.Close())
	}
}

// virtualenv makes a virtual environment whose pip lies in lib, so that a case has little to
// copy and compare. Where the interpreter is one of a virtual environment, the new one gets a
// copy of its pip: ensurepip takes seconds to unpack another.
func virtualenv(t *testing.T, python, dir, lib string) {
	t.Helper()
	sites, _ := filepath.Glob(filepath.Join(filepath.Dir(python), "../lib/python3*/site-packages"))
	copied := len(sites) == 1 && native.Exists(sites[0]+"/pip")
	args := []string{"-m", "venv", dir}
	if copied {
		args = append(args, "--without-pip")
	}
	if out, err := exec.Command(python, args...).CombinedOutput(); err != nil {
		t.Fatalf("failed to create a virtual environment: %v: %s", err, out)
	}
	must(t, os.Mkdir(lib, 0o755))
	script := "mv * " + lib
	if copied {
		script = "cp -a $(ls -d " + sites[0] + "/* | grep -E '/(pip|setuptools|pkg_resources|_?distutils)[^/]*$') " + lib
	}
	sandbox.Shell("cd "+dir+"/lib/python3*/site-packages; "+script+"; echo "+lib+" >own.pth")(t, lib)
}

// warmPip makes the pip of the virtual environment in dir start fast until the test ends. It
// listens on the socket that WARM_PIP names.
func warmPip(t *testing.T, dir string) {
	t.Helper()
	script, err := filepath.Abs("testdata/warmpip.py")
	must(t, err)
	for _, name := range []string{"pip", "pip3"} {
		mkfile(name, fmt.Sprintf("#!%s/bin/python -S\nexec(open(%q).read())\n", dir, script), 0o755)(t, dir+"/bin")
	}
	server := exec.Command(dir+"/bin/python", script, "serve")
	server.Stderr = t.Output()
	in, err := server.StdinPipe()
	must(t, err)
	out, err := server.StdoutPipe()
	must(t, err)
	must(t, server.Start())
	t.Cleanup(func() { must(t, errors.Join(in.Close(), server.Wait())) })
	_, err = fmt.Fscanf(out, "ready\n")
	must(t, err)
}

// TestPipIsThePythonModule installs into virtual environments.
func TestPipIsThePythonModule(t *testing.T) {
	testneed.SystemTier(t)
	links := t.TempDir()
	makeWheels(t, links)
	for name, v := range map[string]string{
		"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": links, "PIP_DISABLE_PIP_VERSION_CHECK": "1", "PIP_NO_INPUT": "1",
		"PIP_CACHE_DIR": links, "PIP_CONFIG_FILE": os.DevNull, "PYTHONDONTWRITEBYTECODE": "1",
	} {
		t.Setenv(name, v)
	}
	t.Setenv("WARM_PIP", filepath.Join(t.TempDir(), "socket"))
	d := newDiffer(t)
	d.volatile = func(s string) string { return pipTemporary.ReplaceAllString(s, "some file$2") }
	virtualenv(t, d.core.Python, d.dir+"/venv", links+"/lib")
	warmPip(t, d.dir+"/venv")
	sandbox.Shell("cp -a venv "+links)(t, d.dir)

	setups := map[string]func(*testing.T, string){}
	with := func(script string) func(*testing.T, string) {
		if setups[script] == nil {
			setups[script] = cached(t, sandbox.Shell("cp -a "+links+"/venv .\n"+script))
		}
		return setups[script]
	}
	l := func(items ...any) *value.List { return value.ListOf(items...) }
	resolves := d.has(compat.PipEditableEach)
	venv := func(kv ...any) *value.Dict { return value.DictOf(append([]any{"virtualenv", "@D/venv"}, kv...)...) }
	name := func(n any, kv ...any) *value.Dict { return venv(append([]any{"name", n}, kv...)...) }
	get := "venv/bin/pip -q install "
	lines := func(s string) func(*testing.T, string) { return all(with(""), mkfile("r.txt", s, 0o644)) }
	cases := []diffCase{
		{name: "install", args: name("vtpip-a")},
		{name: "is", args: name("vtpip-a"), setup: with(get + "vtpip-a")},
		{name: "version", args: name("vtpip-a", "version", "1.1")},
		{name: "version, another", args: name("Vtpip_A", "version", "1.0"), setup: with(get + "vtpip-a")},
		{name: "version, number", args: name("vtpip-a", "version", 1.0), setup: with(get + "vtpip-a==1.0")},
		{name: "version, condition", args: name("vtpip-a", "version", ">=1.1"), setup: with(get + "vtpip-a==1.0")},
		{name: "conditions", args: name("vtpip-a <2, >= 1.0")},
		{name: "conditions, is", args: name(l("vtpip-a>1", "<2", "vtpip.b"), "state", "present"), setup: with(get + "vtpip-a==1.1 vtpip-b")},
		{name: "conditions, is not", args: name("vtpip-a!=1.1,~=1.0"), setup: with(get + "vtpip-a==1.1")},
		{name: "any of a version", args: name("vtpip-a==1.*"), setup: with(get + "vtpip-a==1.1")},
		{name: "not any of a version", args: name("vtpip-a!=1.*"), setup: with(get + "vtpip-a==1.1")},
		{name: "several", args: name(l("vtpip-a", "vtpip-c[more]"))},
		{name: "comma", args: name("vtpip-a,vtpip-c[ more ] >=2")},
		{name: "release candidate", args: name("vtpip-a==2.1rc1"), handBackCheck: true},
		{name: "candidate is there", args: name("vtpip-a>=1"), setup: with(get + "vtpip-a==2.1rc1"), handBackCheck: true},
		{name: "latest", args: name("vtpip-a", "state", "latest"), setup: with(get + "vtpip-a==1.0")},
		{name: "latest, is", args: name("vtpip-a", "state", "latest"), setup: with(get + "vtpip-a")},
		{name: "again", args: name("vtpip-a", "state", "forcereinstall"), setup: with(get + "vtpip-a")},
		{name: "absent", args: name("vtpip-a", "state", "absent"), setup: with(get + "vtpip-a")},
		{name: "absent, version", args: name("vtpip-a", "state", "absent", "version", "1.0"), setup: with(get + "vtpip-a")},
		{name: "absent is", args: name(l("vtpip-a", "vtpip-b"), "state", "absent")},
		{name: "unknown", args: name("vtpip-nothing")},
		{name: "unknown version", args: name("vtpip-a==7")},
		{name: "a file", args: name(links + "/vtpip_a-1.1-py3-none-any.whl"), handBackCheck: resolves},
		{name: "a URL that fails", args: name("http://127.0.0.1:9/x.whl"), setup: with(""), once: true, handBackCheck: resolves},
		{name: "a repository that fails", args: name("git+file:///nowhere/x"), once: true, handBackCheck: resolves},

		{name: "requirements", args: venv("requirements", "@D/r.txt"), setup: lines("# these\nvtpip-a==1.0\n\nvtpip-c[more] >=2 # and more\n")},
		{name: "requirements are", args: venv("requirements", "r.txt", "chdir", "@D"), setup: all(with(get+"vtpip-a"), mkfile("r.txt", "vtpip-a\n", 0o644))},
		{name: "requirements, latest", args: venv("requirements", "@D/r.txt", "state", "latest"), setup: all(with(get+"vtpip-a==1.0"), mkfile("r.txt", "vtpip-a\n", 0o644))},
		{name: "requirements again", args: venv("requirements", "@D/r.txt", "state", "forcereinstall"), setup: all(with(get+"vtpip-a"), mkfile("r.txt", "vtpip-a\n", 0o644))},
		{name: "requirements, absent", args: venv("requirements", "@D/r.txt", "state", "absent"), setup: all(with(get+"vtpip-a"), mkfile("r.txt", "vtpip-a\n", 0o644))},
		{name: "requirements with options", args: venv("requirements", "@D/r.txt"), setup: lines("--no-index\nvtpip-a\n")},
		{name: "requirements, nothing there", args: venv("requirements", "@D/none.txt")},
		{name: "requirements, unknown", args: venv("requirements", "@D/r.txt"), setup: lines("vtpip-nothing\n")},
		{name: "requirements, quiet", args: venv("requirements", "@D/r.txt", "extra_args", "-q"), setup: lines("vtpip-a\n")},

		{name: "extra arguments", args: name("vtpip-a", "extra_args", "--no-deps --pre")},
		{name: "extra arguments, quoted", args: name("vtpip-a", "extra_args", "--target '@D/a b'")},
		{name: "editable", args: name("@D/nowhere", "editable", true), handBack: resolves},
		{name: "environment with a slash", args: name("vtpip-a", "virtualenv", "@D/venv/")},
		{name: "umask", args: name("vtpip-a", "umask", "0077")},
		{name: "break system", args: name("vtpip-a", "break_system_packages", true)},
		{name: "relative environment", args: value.DictOf("name", "vtpip-a", "chdir", "@D", "virtualenv", "venv")},
		{name: "another pip", args: value.DictOf("name", "vtpip-a", "executable", "@D/venv/bin/pip3")},
		{name: "another pip, requirements", args: value.DictOf("requirements", "@D/r.txt", "executable", "@D/venv/bin/pip3"), setup: lines("vtpip-a\n")},
		{name: "the interpreter's", args: value.DictOf("name", "packaging")},
		{name: "the interpreter's, elsewhere", args: value.DictOf("name", "vtpip-a", "extra_args", "--target @D/there")},
		{name: "the interpreter's, absent", args: value.DictOf("name", "vtpip-a", "state", "absent")},

		{name: "no environment", args: value.DictOf("name", "vtpip-a", "virtualenv", "@D/none", "virtualenv_command", "false"), handBack: true},
		{name: "no name", args: name(l())},
		{name: "empty name", args: name(""), handBack: true},
		{name: "marker", args: name("vtpip-a; python_version > '3'"), handBack: true},
		{name: "both", args: name("a", "requirements", "b")},
		{name: "neither", args: venv()},
		{name: "two places", args: name("a", "executable", "pip")},
		{name: "version of several", args: name("a,b", "version", "1")},
		{name: "version twice", args: name("a>1", "version", "1")},
		{name: "latest version", args: name("a", "state", "latest", "version", "1")},
		{name: "odd umask", args: name("vtpip-a", "umask", "x"), handBack: true},
		{name: "no such pip", args: value.DictOf("name", "vtpip-a", "executable", "no-such-pip"), handBack: true},
	}
	for i := range cases {
		if cases[i].setup == nil {
			cases[i].setup = with("")
		}
	}
	d.test(t, "pip", cases)
}

var pipTemporary = regexp.MustCompile(`pip-req-build-\w+|/tmp/pip-[\w-]+(/[\w.-]+)*|\d+:\d+:\d+\.\d+|(/__pycache__/vtpip\S+\.pyc \S+ \S+).*`)
