package union

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNativeMayStandIn(t *testing.T) {
	dir := t.TempDir()
	root := filepath.Join(dir, "ansible_collections/ansible/posix")
	path := filepath.Join(root, "plugins/modules/sysctl.py")
	iniFile := filepath.Join(dir, "ansible_collections/community/general/plugins/modules/ini_file.py")
	for _, c := range []struct {
		name, file, version string
		want                nativeKind
	}{
		{"ansible.posix.sysctl", path, "2.1.0", withChanges},
		{"ansible.posix.sysctl", path, "1.6.2", withChanges},
		{"ansible.posix.sysctl", path, "1.5.4", notNative},
		{"ansible.posix.sysctl", path, "2.3.0", notNative},
		{"ansible.posix.sysctl", path, "3.0.0", notNative},
		{"ansible.posix.sysctl", path, "2.x", notNative},
		{"ansible.posix.sysctl", path, "", notNative},
		{"ansible.posix.mount", filepath.Join(root, "plugins/modules/mount.py"), "2.1.0", withChanges},
		{"ansible.posix.mount", filepath.Join(root, "plugins/modules/mount.py"), "2.2.0", notNative},
		{"ansible.posix.firewalld", filepath.Join(root, "plugins/modules/firewalld.py"), "2.1.0", notNative},
		{"sysctl", path, "2.1.0", notNative},
		{"ansible.posix.sysctl", filepath.Join(dir, "library/sysctl.py"), "2.1.0", notNative},
		{"other.posix.sysctl", filepath.Join(dir, "ansible_collections/other/posix/plugins/modules/sysctl.py"), "2.1.0", notNative},
		{"community.general.ini_file", iniFile, "10.6.0", notNative},
		{"community.general.ini_file", iniFile, "11.4.2", whenUnchanged},
		{"community.general.ini_file", iniFile, "14.2.0", notNative},
	} {
		root := filepath.Dir(filepath.Dir(filepath.Dir(c.file)))
		if !strings.Contains(root, "ansible_collections") {
			root = dir
		}
		if err := os.MkdirAll(root, 0o755); err != nil {
			t.Fatal(err)
		}
		manifest := filepath.Join(root, "MANIFEST.json")
		_ = os.Remove(manifest)
		if c.version != "" {
			if err := os.WriteFile(manifest, []byte(`{"collection_info": {"version": "`+c.version+`"}}`), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got := (&Union{}).nativeFor(&found{name: c.name, path: c.file}); got != c.want {
			t.Errorf("%s %s at %s: %v", c.name, c.version, c.file, got)
		}
	}
}

func TestDeprecatedImportsRunInPython(t *testing.T) {
	const legacy = "from ansible.module_utils._text import to_native\n"
	for _, c := range []struct {
		core, source string
		want         bool
	}{{"2.19.15", legacy, false}, {"2.20.10", legacy, true}, {"2.22.0", "import os\n", false}} {
		path := filepath.Join(t.TempDir(), "sysctl.py")
		if err := os.WriteFile(path, []byte(c.source), 0o600); err != nil {
			t.Fatal(err)
		}
		u := &Union{opt: Options{Core: &Core{Version: c.core}}}
		if got := u.importsDeprecated(path); got != c.want {
			t.Errorf("%q with %s: got %v, want %v", c.source, c.core, got, c.want)
		}
	}
}
