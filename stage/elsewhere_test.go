package stage

import (
	"path/filepath"
	"regexp"
	"testing"
)

func TestDirectoryInRemoteTmpIsNamedAsInAnsibleCore(t *testing.T) {
	parent := t.TempDir()
	e := &elsewhere{parent: parent}
	if !e.open() {
		t.Fatalf("expected a directory in %s", parent)
	}

	name := regexp.MustCompile(`^ansible-tmp-\d+\.\d+-\d+-\d+$`)
	if filepath.Dir(e.path) != parent || !name.MatchString(filepath.Base(e.path)) {
		t.Errorf("expected a directory in %s that matches %s, got %s", parent, name, e.path)
	}
}
