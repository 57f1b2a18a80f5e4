package playbookcmd

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/cli/runscmd"
	"volant/controller/engine/run"
)

// TestRunsThatNeverBeganAreOver: a run that ended before any host did anything cannot be resumed.
func TestRunsThatNeverBeganAreOver(t *testing.T) {
	for name, c := range map[string]struct {
		text  string
		state string
	}{
		"no YAML":      {"- hosts: localhost\n  tasks: [\n", "ended with code 4"},
		"no module":    {"- hosts: localhost\n  tasks: [{nosuchmodule: }]\n", "ended with code"},
		"no such role": {"- hosts: localhost\n  roles: [nosuch]\n", "ended with code"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Chdir(dir)
			if err := os.WriteFile(filepath.Join(dir, "p.yml"), []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			var out bytes.Buffer
			p := &cli.Process{
				App: testApp(), Name: "volant playbook", Command: "playbook", Stdout: &out, Stderr: &out, Dir: dir, Home: dir,
				Getenv: func(string) (string, bool) { return "", false },
			}
			var opt playbookOptions
			if err := cli.Parse(p, &opt, "", []string{"p.yml"}); err != nil {
				t.Fatal(err)
			}
			j, err := new(tracker).runner(p, 0)
			if err != nil {
				t.Fatal(err)
			}
			if err := j.playbooks(t.Context(), &opt, &run.Journal{}); err == nil {
				t.Fatalf("no error\n%s", &out)
			}
			if run, err := runscmd.FindRun(j.Session, "last"); err == nil {
				t.Errorf("%s could be resumed", run)
			}
			out.Reset()
			if err := runscmd.ListRuns(j.Session); err != nil {
				t.Fatal(err)
			}
			if got := out.String(); strings.Contains(got, "p.yml") && !strings.Contains(got, c.state) {
				t.Errorf("listed as\n%s", got)
			}
		})
	}
}
