package cli

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOutputReplacesOnlyAFileOfItsKind(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	if err := CheckOutputFile(path, "plan ", "a plan"); err != nil {
		t.Errorf("a new file: got %v, want no error", err)
	}

	for content, refused := range map[string]bool{"- hosts: all\n": true, "pl": true, "plan 1\n": false, "": false} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := CheckOutputFile(path, "plan ", "a plan"); (err != nil) != refused {
			t.Errorf("%q: got %v, want refused = %t", content, err, refused)
		}
	}
}
