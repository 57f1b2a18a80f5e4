package upgrade

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// releasedCommits are the released commits, each with the directory of its fixtures and the number
// of tasks that its killed run had completed.
var releasedCommits = []struct{ commit, fixtures, tasksDone string }{
	{"4848190", "testdata/0.1.0", "2"},
	{"a5dd2967", "testdata/0.2.0", "4"},
}

// helpWithActions returns the long help of a command and of each action that it lists.
func helpWithActions(l *harness.Lab, command string) string {
	help, code := l.Run(time.Minute, "volant", command, "--help-all")
	l.Want(help, code, 0)
	_, actions, _ := strings.Cut(help, "\nActions:\n")
	actions, _, _ = strings.Cut(actions, "\n\n")
	pages := []string{help}
	for _, action := range regexp.MustCompile(`(?m)^  (\S+(?: \S+)?)  `).FindAllStringSubmatch(actions, -1) {
		out, code := l.Run(time.Minute, "volant", strings.Fields(command+" "+action[1]+" --help-all")...)
		l.Want(out, code, 0)
		pages = append(pages, out)
	}
	return strings.Join(pages, "\n")
}

// TestReleasedStateOpens: data of a released version can be opened, and its options and metrics still exist.
func TestReleasedStateOpens(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	file := filepath.Join(l.Home, "run.prom")
	out, code := l.Playbook("- hosts: all\n  tasks:\n    - copy: {content: x, dest: ./x}\n", "--metrics-file", file)
	l.Want(out, code, 0)
	metrics := readReleased(t, file)
	for _, r := range releasedCommits {
		t.Run(r.commit+"/options", func(t *testing.T) {
			l := *l
			l.T = t
			for line := range strings.Lines(readReleased(t, r.fixtures, "flags.txt")) {
				command, flags, _ := strings.Cut(strings.TrimSpace(line), ":")
				offered := regexp.MustCompile(`--[a-z][a-z-]+`).FindAllString(helpWithActions(&l, command), -1)
				for f := range strings.FieldsSeq(flags) {
					neverHadAnEffect := command == "agent" && f == "--flush-cache"
					if !neverHadAnEffect && !slices.Contains(offered, f) {
						t.Errorf("expected volant %s to have %s", command, f)
					}
				}
			}
		})
		t.Run(r.commit+"/metrics", func(t *testing.T) {
			for name := range strings.FieldsSeq(readReleased(t, r.fixtures, "metrics.txt")) {
				if counted, isCounter := strings.CutSuffix(name, "_total"); isCounter { // a gauge has replaced it
					name = "volant_run_" + strings.TrimPrefix(counted, "volant_")
				}
				if !regexp.MustCompile(`(?m)^` + name + `[{ ]`).MatchString(metrics) {
					t.Errorf("expected the metric %s", name)
				}
			}
		})
		t.Run(r.commit+"/state", func(t *testing.T) {
			l := *l
			l.T = t
			checkReleasedState(&l, r.fixtures, r.tasksDone)
		})
	}
}

// checkReleasedState expects a controller's state to list all its runs, the last of which was
// killed, and its fact cache to be read.
func checkReleasedState(l *harness.Lab, fixtures, tasksDone string) {
	t := l.T
	state := t.TempDir()
	if err := os.CopyFS(state, os.DirFS(fixtures)); err != nil {
		t.Fatal(err)
	}
	if err := filepath.WalkDir(state, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			err = os.Chmod(path, 0o600)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	journals, err := os.ReadDir(filepath.Join(state, "state", "runs"))
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"broken off  " + tasksDone + " ", "site.yml"}
	for _, j := range journals {
		want = append(want, strings.TrimSuffix(j.Name(), ".run"))
	}
	l.File("ansible.cfg", "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = "+state+"/facts\n")
	env := append(slices.Clone(l.Env), "VOLANT_STATE_DIR="+state+"/state")
	out, code := l.RunEnv(env, time.Minute, "volant", "runs")
	l.Want(out, code, 0, want...)
	out, code = l.RunEnv(env, time.Minute, "volant", "adhoc", "-i", "h1,", "-m", "debug", "-a", "msg={{ ansible_facts.colour }}", "all")
	l.Want(out, code, 0, `"msg": "blue"`)

	if harness.Exists(filepath.Join(fixtures, "state", "records")) { // 0.1.0 wrote none
		first := strings.TrimSuffix(journals[0].Name(), ".run")
		out, code = l.RunEnv(env, time.Minute, "volant", "undo", first, "--directory", l.Home, "-i", "h1,h2")
		l.Want(out, code, 2, "not undoable: h1", "release kept no undo data")
	}
}

func readReleased(t *testing.T, path ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
