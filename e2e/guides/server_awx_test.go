package guides

import (
	"os"
	"testing"

	"volant/e2e/harness"
)

func TestAWXGuide(t *testing.T) {
	t.Parallel()
	s := newShell(t, harness.ProjectWith(t, nil))
	export, err := os.ReadFile("testdata/server/export.json")
	if err != nil {
		t.Fatal(err)
	}
	s.write("export.json", string(export))
	s.write("patch.yml", "- hosts: all\n  tasks: [{ping: }]\n")
	p := s.open("moving-from-awx.md")
	p.through("volant serve convert", 0)
	s.must("volant serve check server.yml")
	p.rest()
}
