package hostenv

import (
	"os"
	"path/filepath"
	"testing"

	"volant/internal/fileid"
	"volant/internal/testkit/testwait"
)

func TestProgramOverwrittenByScriptIsNotCompiled(t *testing.T) {
	path := filepath.Join(t.TempDir(), "program")
	for _, content := range []string{"\x7fELF one", "#!/bin/sh", "\x7fELF two"} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if !testwait.Poll(testwait.Timeout, fileid.Stat(path).Settled) {
			t.Fatal("expected the file to settle")
		}
		for range 2 { // the second answer may come from the cache
			if got, want := Compiled(path), content[0] != '#'; got != want {
				t.Errorf("Compiled of %q = %v, want %v", content, got, want)
			}
		}
	}
}
