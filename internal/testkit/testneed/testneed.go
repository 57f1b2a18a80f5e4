// Package testneed skips tests on machines that lack what they need.
package testneed

import (
	"os/exec"
	"testing"
)

// Programs skips the test unless all named programs are on PATH.
func Programs(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("needs the program %s", name)
		}
	}
}
