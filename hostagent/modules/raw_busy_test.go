package modules

import (
	"os"
	"path/filepath"
	"testing"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

// A process that is forked while a script is staged inherits the open file until it calls exec.
func TestScriptRunsWhileStagedFileIsOpenForWriting(t *testing.T) {
	dir := t.TempDir()
	staged, err := os.Create(filepath.Join(dir, "script"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = staged.Close() }()
	if _, err := staged.WriteString("#!/bin/sh\necho ran\n"); err != nil {
		t.Fatal(err)
	}
	env := &native.Env{Umask: -1, Tmpdir: func() string { return dir }}
	got, err := rawModule(t.Context(), env, value.DictOf("_raw_params", "SCRIPT", "SCRIPT", staged.Name()))
	if err != nil {
		t.Fatal(err)
	}
	if want := `{'rc': 0, 'stdout': 'ran\n', 'stderr': ''}`; value.Repr(got) != want {
		t.Errorf("got %s, want %s", value.Repr(got), want)
	}
}
