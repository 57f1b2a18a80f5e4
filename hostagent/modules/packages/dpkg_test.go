package packages

import (
	"os"
	"path/filepath"
	"testing"
)

func TestReadDpkgFindsInstalledPackages(t *testing.T) {
	path := filepath.Join(t.TempDir(), "status")
	const text = `Package: dpkg
Status: install ok installed
Architecture: amd64
Description: x
 Package: not-this

Package: gone
Status: deinstall ok config-files
Architecture: all

Package: libc6
Status: install ok installed
Architecture: i386

Package: libc6
Status: hold ok installed
Architecture: amd64

Package: only32
Status: install ok installed
Architecture: i386

Package: half
Status: install ok unpacked
Architecture: all
`
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	p, err := readDpkg(path)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"dpkg": true, "gone": false, "libc6": true, "only32": false, "half": false, "not-this": false} {
		if p.native(name) != want {
			t.Errorf("%s: %v", name, !want)
		}
	}
	if p["gone"] == nil || p["not-this"] != nil {
		t.Error("a package that left its configuration is known, text of a description is not")
	}
}
