package coretest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Version returns the release of the core, such as 2.19.15.
func (c Core) Version(t testing.TB) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(c.Path, "release.py"))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(b), "\n__version__ = ")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Trim(line, `'"`)
}
