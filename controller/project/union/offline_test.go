package union

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestOldestReleaseIsThatOfTheMostDemandingWheel(t *testing.T) {
	for wheels, want := range map[string][2]int{
		"a-1-py3-none-any.whl a.tar.gz": {},
		"a-1-cp311-abi3-manylinux2014_x86_64.manylinux_2_28_x86_64.whl b-1-cp311-abi3-manylinux1_x86_64.whl": {2, 17},
		"a-1-cp311-abi3-manylinux_2_5_x86_64.whl b-1-cp311-abi3-manylinux_2_34_x86_64.whl":                   {2, 34},
		"a-1-cp311-abi3-manylinux_2_17_x86_64.whl b-1-cp311-cp311-linux_x86_64.whl":                          {2, 36},
		"a-1-cp311-abi3-macosx_10_9_universal2.whl b-1-cp311-cp311-macosx_11_0_arm64.whl":                    {11, 0},
	} {
		if got := oldestRelease(strings.Fields(wheels), [2]int{2, 36}); got != want {
			t.Errorf("%s: got %v, want %v", wheels, got, want)
		}
	}
}

// bundlePython returns the Python of the reference and the system that it runs on.
func bundlePython(t *testing.T) (string, Fit) {
	t.Helper()
	core := coreAt(os.Getenv("VOLANT_ANSIBLE_CORE"), "")
	if core == nil {
		t.Skip("VOLANT_ANSIBLE_CORE is not set")
	}
	local, err := systemOf(t.Context(), core.Python)
	if err != nil {
		t.Fatal(err)
	}
	if local.Base != "glibc" {
		t.Skip("needs glibc")
	}
	return core.Python, local
}

func TestBundlePythonRefusesOtherSystems(t *testing.T) {
	python, local := bundlePython(t)
	for want, change := range map[string]func(*Fit){
		"":                                    func(*Fit) {},
		"but this is Linux " + local.Arch:     func(f *Fit) { f.Arch = "s390x" },
		"but this system has glibc":           func(f *Fit) { f.Release[1]++ },
		"is Python " + local.Pythons[0] + ":": func(f *Fit) { f.Pythons = []string{"3.8", "3.9"} },
		"it needs Python 3.99 or newer":       func(f *Fit) { f.Pythons = []string{"3.99"} },
		"has a damaged SYSTEMS.txt":           func(f *Fit) { f.Pythons = nil },
	} {
		dir, fit := t.TempDir(), local
		change(&fit)
		files(t, dir, map[string]string{fitFile: fit.String() + "\n"})
		_, err := BundlePython(t.Context(), dir, nil, python, nil)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", fit, err, want)
		}
	}
	if _, err := BundlePython(t.Context(), t.TempDir(), local.Pythons, python, nil); err != nil {
		t.Errorf("want a bundle of 0.3.0 accepted: %v", err)
	}
}

// wheel writes an empty wheel into dir and returns its --hash option.
func wheel(t *testing.T, dir, name, version, tag, metadata string) string {
	t.Helper()
	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	for file, text := range map[string]string{
		"METADATA": "Metadata-Version: 2.1\nName: " + name + "\nVersion: " + version + "\n" + metadata,
		"WHEEL":    "Wheel-Version: 1.0\nTag: " + tag + "\n",
	} {
		w, err := archive.Create(name + "-" + version + ".dist-info/" + file)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = w.Write([]byte(text))
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	files(t, dir, map[string]string{name + "-" + version + "-" + tag + ".whl": content.String()})
	return fmt.Sprintf(" --hash=sha256:%x", sha256.Sum256(content.Bytes()))
}

// unpacked writes a bundle from the packages in index and returns its directory.
func unpacked(t *testing.T, b *Bundle, index string) string {
	t.Helper()
	t.Setenv("PIP_NO_INDEX", "1")
	t.Setenv("PIP_FIND_LINKS", index)
	wheel(t, index, "pip", "99", "py3-none-any", "")
	var out strings.Builder
	dir := t.TempDir()
	b.Program, b.Name, b.Out = "/bin/sh", "site", &out
	if _, err := b.Write(t.Context(), filepath.Join(dir, "site.tar.gz")); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if out, err := exec.CommandContext(t.Context(), "tar", "-C", dir, "-xpzf", filepath.Join(dir, "site.tar.gz")).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return filepath.Join(dir, "site")
}

func checkBundle(t *testing.T, dir, fit string, want ...string) {
	t.Helper()
	var got []string
	for _, file := range filesIn(dir) {
		got = append(got, filepath.Base(file))
	}
	want = append(want, fitFile, "volant", "pip-99-py3-none-any.whl", "ansible_core-2.19.1-py3-none-any.whl")
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got files %q, want %q", got, want)
	}
	if text, err := os.ReadFile(filepath.Join(dir, fitFile)); string(text) != fit+"\n" {
		t.Errorf("got %q and error %v, want %q", text, err, fit)
	}
}

func TestBundleHasWheelsForOldSystems(t *testing.T) {
	python, local := bundlePython(t)
	index := t.TempDir()
	wheel(t, index, "ansible_core", "2.19.1", "py3-none-any", "Requires-Dist: compiled\nRequires-Dist: backport; python_version < '3.11'\n")
	wheel(t, index, "backport", "1", "py3-none-any", "")
	for _, glibc := range []string{"17", "28", "34"} {
		wheel(t, index, "compiled", "1", "cp39-abi3-manylinux_2_"+glibc+"_"+local.Arch, "")
	}
	wheel(t, index, "compiled", "2", "cp39-abi3-manylinux_2_34_"+local.Arch, "")
	dir := unpacked(t, &Bundle{Core: &Core{Python: python}, Pythons: []string{"3.10"}}, index)
	checkBundle(t, dir, "Linux "+local.Arch+", glibc 2.17 or newer, Python 3.10",
		"backport-1-py3-none-any.whl", "compiled-1-cp39-abi3-manylinux_2_17_"+local.Arch+".whl")
}

func TestBundleOfPinnedPackagesStatesWhatItsBuiltWheelsFit(t *testing.T) {
	python, local := bundlePython(t)
	index, source, tree := t.TempDir(), t.TempDir(), t.TempDir()
	tag := "py3-none-linux_" + local.Arch
	wheel(t, filepath.Join(source, "compiled-1"), "compiled", "1", tag, "")
	files(t, source, map[string]string{
		"compiled-1/pyproject.toml": "[build-system]\nrequires = []\nbuild-backend = 'backend'\nbackend-path = ['.']\n",
		"compiled-1/backend.py":     "import shutil\ndef build_wheel(out, *a, **k):\n    return shutil.copy('compiled-1-" + tag + ".whl', out).split('/')[-1]\n",
	})
	archive, err := exec.CommandContext(t.Context(), "tar", "-C", source, "-cz", "compiled-1").Output()
	if err != nil {
		t.Fatal(err)
	}
	files(t, index, map[string]string{"compiled-1.tar.gz": string(archive)})
	files(t, source, map[string]string{"packages.txt": "ansible-core==2.19.1" + wheel(t, index, "ansible_core", "2.19.1", "py3-none-any", "Requires-Dist: absent\n") +
		fmt.Sprintf("\ncompiled==1 --hash=sha256:%x\nwindows==1; sys_platform == 'win32'\n", sha256.Sum256(archive))})
	files(t, tree, map[string]string{"a/script": ""})
	if err := os.Chmod(filepath.Join(tree, "a/script"), 0o750); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	if err := os.Symlink("a/script", filepath.Join(tree, "link")); err != nil {
		t.Fatal(err)
	}
	b := &Bundle{Core: &Core{Python: python}, Packages: filepath.Join(source, "packages.txt"), Pythons: []string{"3.10", local.Pythons[0]}, Trees: map[string]string{"roles": tree}}
	dir := unpacked(t, b, index)
	checkBundle(t, dir, local.String(), "compiled-1-"+tag+".whl", "roles", BuiltFile)
	link, _ := os.Readlink(filepath.Join(dir, "roles/link"))
	if info, err := os.Stat(filepath.Join(dir, "roles/link")); err != nil || info.Mode() != 0o750 || link != "a/script" {
		t.Errorf("want a link to a/script with mode 0750, got %q, %v and error %v", link, info, err)
	}
}

func TestCreateVenvTakesPipFromItsWheel(t *testing.T) {
	python, _ := bundlePython(t)
	wheels, env := t.TempDir(), filepath.Join(t.TempDir(), "env")
	files(t, wheels, map[string]string{"pip-99-py3-none-any.whl/pip/__main__.py": "import sys; print(sys.prefix, sys.argv[1], sys.argv[-1])"})
	var out strings.Builder
	if err := createVenv(t.Context(), &out, python, env, wheels); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if want := env + " install " + wheels + "/pip-99-py3-none-any.whl\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
	if _, err := os.Stat(filepath.Join(env, "bin", "pip")); err == nil {
		t.Error("want ensurepip not to run")
	}
}
