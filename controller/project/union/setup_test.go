package union

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// fakePython is a Python of the version in its first line, with venv and pip. pip installs the
// release in the file index beside it, and fails if that does not match.
const fakePython = `
PATH=/usr/bin:/bin
case "$1 $2" in
-c*) echo "$version" ;;
"-m venv") mkdir -p "$4/bin" && cp "$0" "$4/bin/python3" && echo "#!$4/bin/python3" >"$4/bin/pip" ;;
"-m pip")
	site=${0%/bin/python3}/lib/python$version/site-packages release=$(cat "$index")
	case "$*" in
	*--dry-run*) if grep -qF "'$release'" "$site/ansible/release.py"; then echo '{"install": []}'; else echo '{"install": [{}]}'; fi; exit ;;
	esac
	case "ansible-core==$release" in $5) ;; *) exit 1 ;; esac
	mkdir -p "$site/ansible/module_utils" && touch "$site/ansible/module_utils/basic.py"
	echo "__version__ = '$release'" >"$site/ansible/release.py"
	[ "$6" != netaddr ] || touch "$site/netaddr.py" ;;
esac
`

// fakePythons makes PATH a directory with these Pythons, by name, and returns it.
func fakePythons(t *testing.T, versions map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for name, version := range versions {
		text := "#!/bin/sh\nversion=" + version + " index='" + dir + "/index'" + fakePython
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil { //nolint:gosec // a program
			t.Fatal(err)
		}
	}
	return dir
}

func TestSetupFindsASuitablePython(t *testing.T) {
	fakePythons(t, map[string]string{"python3": "3.11", "python3.12": "3.12", "python3.9": "3.9"})
	for _, c := range []struct{ version, given, want string }{
		{"", "", "python3"},
		{"2.21", "", "python3.12"},
		{"2.22", "", "ansible-core 2.22 needs Python 3.13 or newer, and none was found"},
		{"2.19", "python3.9", "ansible-core 2.19 needs Python 3.11 or newer, and python3.9 is Python 3.9"},
		{"2.19", "missing", "ansible-core 2.19 needs Python 3.11 or newer, and missing cannot be run"},
	} {
		got, err := (&Setup{Version: c.version, Python: c.given}).findPython(t.Context())
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), ":")
		}
		if got != c.want {
			t.Errorf("version %q with Python %q: got %q, want %q", c.version, c.given, got, c.want)
		}
	}
}

func TestSetupReplacesAnEnvironmentOnlyAfterSuccess(t *testing.T) {
	bin := fakePythons(t, map[string]string{"python3": "3.11", "python3.13": "3.13"})
	s := &Setup{Dir: filepath.Join(t.TempDir(), "core"), Out: io.Discard}
	var announced string
	s.Replacing = func(old *Core, version string) {
		announced += old.Version + " (still " + s.Installed().Version + ") to " + version + "; "
	}
	for i, c := range []struct {
		version, index, want string
		fails                bool
	}{
		{"", "2.19.12", "2.19.12", false},
		{"", "2.19.15", "2.19.15", false},
		{"2.22", "2.19.15", "2.19.15", true},
		{"2.22", "2.22.1", "2.22.1", false},
	} {
		files(t, bin, map[string]string{"index": c.index})
		s.Version = c.version
		_, err := s.Install(t.Context())
		core := s.Installed()
		if (err != nil) != c.fails || core == nil || core.Version != c.want {
			t.Fatalf("step %d: got %+v and error %v, want %s", i, core, err, c.want)
		}
		site := filepath.Dir(core.Path)
		if i == 0 {
			files(t, site, map[string]string{"ansible_collections/a/b/MANIFEST.json": "{}", "netaddr.py": "", "netaddr-1.0.dist-info/REQUESTED": ""})
		}
		if _, err := os.Stat(filepath.Join(site, "netaddr.py")); err != nil && i == 1 {
			t.Errorf("want the added package installed again: %v", err)
		}
		if _, err := os.Stat(filepath.Join(site, "ansible_collections/a/b/MANIFEST.json")); err != nil {
			t.Errorf("step %d: want the collection kept: %v", i, err)
		}
		if script, _ := os.ReadFile(filepath.Join(s.Dir, "bin/pip")); string(script) != "#!"+s.Dir+"/bin/python3\n" {
			t.Errorf("step %d: a script has %q, want the environment's Python", i, script)
		}
		if left, _ := filepath.Glob(s.Dir + ".*"); len(left) > 0 {
			t.Errorf("step %d: want no leftovers, got %v", i, left)
		}
	}
	files(t, s.Dir, map[string]string{"mark": ""})
	_, err := s.Install(t.Context())
	if _, gone := os.Stat(filepath.Join(s.Dir, "mark")); err != nil || gone != nil {
		t.Errorf("want an environment that is up to date left alone: %v, %v", err, gone)
	}
	if want := "2.19.12 (still 2.19.12) to 2.19; 2.19.15 (still 2.19.15) to 2.22; 2.19.15 (still 2.19.15) to 2.22; "; announced != want {
		t.Errorf("want each replacement announced beforehand as %q, got %q", want, announced)
	}
}
