// Package locktest provides lock files, and a stand-in for the program that builds their environments.
package locktest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"volant/controller/project/lock"
)

// Write writes a volant.lock that has only a release of ansible-core, and returns its digest.
func Write(t testing.TB, dir, core string) string {
	t.Helper()
	f := lock.File{
		Format: 1, Core: core, Python: []string{"3.12"},
		Packages: []lock.Entry{{Name: "ansible-core", Version: core, Hashes: []string{"sha256:" + strings.Repeat("0", 64)}}},
	}
	text, err := f.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "volant.lock"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// Builder returns a program that takes the place of `volant lock --install`. Its environments are
// empty, except for the file login with the git credentials that it got.
func Builder(t testing.TB) string {
	t.Helper()
	script := `#!/bin/sh
set -e
[ "$VOLANT_LOCKED" = true ]
dir=${VOLANT_ENVIRONMENTS_DIR:?}/$(sha256sum volant.lock | cut -c1-32)-` + runtime.GOARCH + `
mkdir -p "$dir/bin"
cat "${VOLANT_GIT_LOGIN:-/dev/null}" > "$dir/login"
touch "$dir/bin/python3" "$dir/volant.json"
`
	path := filepath.Join(t.TempDir(), "volant")
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	return path
}
