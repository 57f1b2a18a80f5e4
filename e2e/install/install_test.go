package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// pythonModule is a playbook that needs ansible-core on the controller.
const pythonModule = `
- hosts: all
  gather_facts: false
  tasks:
    - ping:
      register: r
    - assert: {that: r.ping == 'pong'}
`

// installed lists the files below a directory, without what Python compiled.
func installed(t *testing.T, dir string) []string {
	t.Helper()
	out := harness.Must(t, nil, "find", dir, "-name", "__pycache__", "-prune", "-o", "(", "-type", "f", "-o", "-type", "l", ")", "-print")
	files := strings.Fields(out)
	slices.Sort(files)
	return files
}

// environment leaves out what would name another ansible-core than the one to be found.
func environment(l *harness.Lab) []string {
	return append(slices.DeleteFunc(slices.Clone(l.Env), func(s string) bool {
		return strings.HasPrefix(s, "VOLANT_ANSIBLE_CORE=") || strings.HasPrefix(s, "PATH=")
	}), "PATH=/usr/bin:/bin")
}

// TestOneProgram: what a bare `go build` makes is all that a run needs: it is the agent,
// too.
func TestOneProgram(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	dir := t.TempDir()
	harness.Must(t, []string{"CGO_ENABLED=0"}, "go", "build", "-o", dir, "volant/cmd/volant")
	if err := os.Symlink(filepath.Join(l.Bin, "volant-lab"), filepath.Join(dir, "volant-lab")); err != nil {
		t.Fatal(err)
	}
	l = l.With(dir)
	out, code := l.Playbook(pythonModule)
	l.Want(out, code, 0, "ok=2")
	out, code = l.Run(time.Minute, "volant", "agent", "uninstall", "all", "-i", l.Inventory())
	l.Want(out, code, 0, "removed")
}

// TestWheel: the Python package works beside the ansible-core of its virtual environment,
// which need not be activated, and leaves nothing when it is removed.
func TestWheel(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	core, venv, dist := harness.Reference(t), filepath.Join(t.TempDir(), "venv"), t.TempDir()
	python := filepath.Join(core, "bin", "python3")
	harness.Must(t, nil, python, "-m", "venv", "--without-pip", venv)
	packages := strings.TrimSpace(harness.Must(t, nil, filepath.Join(venv, "bin", "python3"), "-c", "import sysconfig; print(sysconfig.get_path('purelib'))"))
	harness.Must(t, nil, "cp", "-a", strings.TrimSpace(harness.Must(t, nil, python, "-c", "import sysconfig; print(sysconfig.get_path('purelib'))"))+"/.", packages)
	before := installed(t, venv)

	arch := strings.TrimSpace(harness.Must(t, nil, "go", "env", "GOARCH"))
	python = filepath.Join(venv, "bin", "python3")
	pip := func(args ...string) string {
		return harness.Must(t, []string{"PIP_DISABLE_PIP_VERSION_CHECK=1", "PIP_ROOT_USER_ACTION=ignore"}, python, append([]string{"-m", "pip"}, args...)...)
	}
	for _, version := range []string{"0.0.0-20260102150405-0123456789ab", "0.1.0-rc.1", "0.1.0"} {
		program := filepath.Join(l.Bin, "volant")
		if version != "0.1.0" { // only its version matters
			program = filepath.Join(harness.Root(t), "scripts/version.sh")
		}
		wheel := strings.TrimSpace(harness.Must(t, nil, python, filepath.Join(harness.Root(t), "scripts/dist/volant_wheel.py"), program, arch, version, dist))
		if tags := strings.Split(strings.TrimSuffix(wheel[strings.LastIndex(wheel, "-")+1:], ".whl"), "."); !slices.IsSorted(tags) {
			t.Errorf("want the platform tags of %s sorted, as PEP 425 requires", wheel)
		}
		if out := pip("install", "--no-index", "--upgrade", filepath.Join(dist, wheel)); !strings.Contains(out, "Successfully installed volant") {
			t.Fatalf("%s is not newer than what was installed before:\n%s", wheel, out)
		}
	}
	env := append(environment(l), "VOLANT_NATIVE_MODULES=false")
	site := l.File("site.yml", pythonModule)
	out, code := l.RunEnv(env, time.Minute, filepath.Join(venv, "bin", "volant"), "playbook", "-i", l.Inventory(), site)
	l.Want(out, code, 0, "ok=2")
	out, code = l.RunEnv(env, time.Minute, python, "-m", "volant", "version")
	l.Want(out, code, 0, "volant ")
	pip("uninstall", "-y", "volant")
	if after := installed(t, venv); !slices.Equal(before, after) {
		t.Errorf("pip uninstall leaves %v", slices.DeleteFunc(after, func(f string) bool { return slices.Contains(before, f) }))
	}
}

// TestInstall: what make install puts below a prefix works there, and make uninstall takes
// all of it away.
func TestInstall(t *testing.T) {
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	prefix := filepath.Join(root, "usr/local")
	script := filepath.Join(harness.Root(t), "scripts/install.sh")
	built := t.TempDir()
	runScript(t, built, "mkdir reference search; touch index.html reference/runbook.html search/search_index.json")
	for _, site := range []string{"", built} {
		harness.Must(t, []string{"SITE=" + site}, script, filepath.Join(bin, "volant"), prefix, "/usr/local/")
		want := "file://" + prefix + "/share/doc/volant/html/index.html\n"
		if site == "" {
			want = "The manual is not installed"
		}
		address, err := exec.CommandContext(t.Context(), filepath.Join(prefix, "bin/volant"), "manual").CombinedOutput()
		if !strings.Contains(string(address), want) || (err == nil) != (site != "") {
			t.Errorf("expected volant manual to print %q, got %q: %v", want, address, err)
		}

		alerts := readFile(t, prefix, "share/doc/volant/examples/volant-alerts.yml")
		links := regexp.MustCompile(`runbook_url: .*file://([^{]+)`).FindAllSubmatch(alerts, -1)
		if len(links) == 0 {
			t.Error("expected links to the runbook in the alert rules")
		}
		for _, link := range links {
			if _, err := os.Stat(filepath.Join(root, string(link[1]))); err != nil {
				t.Errorf("expected the alert rules to link to the installed runbook: %v", err)
			}
		}
	}
	for _, file := range []string{"share/man/man1/volant-playbook.1.gz", "share/man/man8/volant-agent.8.gz", "share/zsh/site-functions/_volant", "share/fish/vendor_completions.d/volant.fish", "share/doc/volant/examples/helm/volant/templates/statefulset.yaml"} {
		if st, err := os.Stat(filepath.Join(prefix, file)); err != nil || st.Size() == 0 {
			t.Errorf("%s: %v", file, err)
		}
	}
	if out := harness.Must(t, nil, filepath.Join(prefix, "bin/volant-agent"), "version"); !strings.HasPrefix(out, "volant-agent ") {
		t.Errorf("volant-agent is %q", out)
	}
	inventory := filepath.Join(root, "hosts")
	if err := os.WriteFile(inventory, []byte("[web]\nw1\nw2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out := harness.Must(t, []string{"HOME=" + root, "PATH=" + filepath.Join(prefix, "bin") + ":" + os.Getenv("PATH")}, "bash", "-c", `source `+prefix+`/share/bash-completion/completions/volant
complete() { COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); COMPREPLY=(); _volant; echo "${COMPREPLY[*]}"; }
complete volant agent ""
complete volant agent status -i `+inventory+` w
complete ansible-playbook -i `+inventory+` -l w`)
	if out != "status upgrade keys uninstall enroll admit configure listen disarm drop-undo release-undo doctor\nw1 w2 web\nw1 w2 web\n" {
		t.Errorf("completions are %q", out)
	}
	harness.Must(t, nil, script, "--remove", prefix)
	if left := installed(t, prefix); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

// TestOffline: an archive of `volant setup --bundle` has all that a machine without a network
// and without ensurepip needs to run a module of a collection.
func TestOffline(t *testing.T) {
	harness.ReleaseTier(t) // it downloads ansible-core
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"tools/galaxy.yml": "{namespace: acme, name: tools, version: 1.2.3, readme: README.md, authors: [acme]}\n",
		"tools/README.md":  "Tools\n",
		"tools/plugins/modules/hello.py": `
from ansible.module_utils.basic import AnsibleModule
m = AnsibleModule(argument_spec={"name": {"type": "str"}})
m.exit_json(msg="hello " + m.params["name"])
`,
		"requirements.yml": "collections: [{name: ./tools, type: dir}]\n",
		"site.yml":         "- {hosts: localhost, gather_facts: false, tasks: [{acme.tools.hello: {name: world}, register: r}, {assert: {that: r.msg == 'hello world'}}]}\n",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	env := []string{"HOME=" + dir, "XDG_STATE_HOME=", "XDG_CACHE_HOME=", "VOLANT_ANSIBLE_CORE=", "PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	out := harness.Must(t, env, "unshare", "-m", "sh", "-exc", `cd "$1"; mount -t tmpfs none /var/lib
"$2/volant" setup --python "$3" --bundle site.tar.gz -r requirements.yml
umount /var/lib; mount -t tmpfs none /var/lib
tar -xzf site.tar.gz
mount -t tmpfs none "$("$3" -c 'import ensurepip; print(ensurepip.__path__[0])')"
exec unshare -n sh -exc 'ip link set lo up; site/volant setup --python "$1" --wheels site; site/volant playbook site.yml' sh "$3"`,
		"sh", dir, bin, filepath.Join(harness.Reference(t), "bin/python3"))
	if !strings.Contains(out, "ok=2 ") {
		t.Error(out)
	}
}
