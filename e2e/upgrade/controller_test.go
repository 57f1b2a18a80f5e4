package upgrade

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

// TestArchivedController uses the state of each release's controller, and the homes and undo
// stores of its agents. testdata/archive-controller.sh shows their content.
func TestArchivedController(t *testing.T) {
	if !inSandbox(t) {
		return
	}

	eachArchive(t, "controller", "0.3.0", func(a *archive) {
		a.Env = append(a.Env, "VOLANT_STATE_DIR="+a.path("state"))
		var runs map[string]string
		a.readJSON("runs.json", &runs)

		showRecords(a, runs)
		resumeKilledRun(a, runs["killed"])
		undoRuns(a, runs)
	})
}

func showRecords(a *archive, runs map[string]string) {
	for _, run := range runs {
		a.volant("runs", run)
	}
	a.volant("runs show "+runs["files"], "Replace a large file", "h1", "h2")
	a.volant("runs events "+runs["files"], "Remove a tree")
	a.volant("runs changes "+runs["files"], "/files/h1/changed", "/files/h2/created", "/files/h1/large")
	a.volant("blame h1 "+a.path("files/h1/edited"), runs["files"], "Add a line")
	a.volant("adhoc h1 -m debug -a msg={{ansible_facts.color}}", `"msg": "blue"`)

	// Only the release that made a plan can apply it.
	a.run("volant", 6, "apply files.plan", a.version)
}

func resumeKilledRun(a *archive, run string) {
	a.File("continue", "")
	a.volant("playbook --resume "+run, "failed=0")
	a.expectFile("marks", "begun\nblue\n")
}

// undoRuns expects all files to return to their state before the archived runs.
func undoRuns(a *archive, runs map[string]string) {
	// The archived undo was killed after it had restored the file, so only the restart is due.
	a.must(os.Symlink(a.path("init.d"), "/etc/init.d"))
	a.T.Cleanup(func() { a.must(os.Remove("/etc/init.d")) })
	a.expectFile("loaded", "after\n")
	a.volant("undo "+runs["interrupted"], "Hosts: 1 undone.")
	if a.since("0.4.0") { // 0.3.0 did not store which restarts are due
		a.expectFile("loaded", "before\n")
	}

	a.volant("undo "+runs["undo"], "Hosts: 1 undone.")
	a.expectFile("files/h1/undone", "after\n")
	a.volant("undo last", "Hosts: 1 undone.")

	// The other effects of a command are unknown.
	a.run("volant", 2, "undo "+runs["command"], "partly undone: h1")

	changed := describeTree(a, "files")
	a.volant("undo "+runs["files"], "1. h2\n  2. h1\n", "Hosts: 2 undone.")
	if diff := cmp.Diff(describeTree(a, "before"), describeTree(a, "files")); diff != "" {
		a.T.Errorf("expected the files from before the runs (-want +got):\n%s", diff)
	}

	a.volant("undo last", "Hosts: 2 undone.")
	if diff := cmp.Diff(changed, describeTree(a, "files")); diff != "" {
		a.T.Errorf("expected the undo to have saved what it replaced (-want +got):\n%s", diff)
	}
}

// describeTree returns the mode, and the digest or link target, of everything in a directory.
func describeTree(a *archive, dir string) map[string]string {
	a.T.Helper()
	tree, files := os.DirFS(a.path(dir)), map[string]string{}
	a.must(fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}

		var content string
		switch {
		case info.Mode().IsRegular():
			content = fmt.Sprintf("%x", sha256.Sum256([]byte(a.read(filepath.Join(dir, name)))))
		case info.Mode()&fs.ModeSymlink != 0:
			content, err = fs.ReadLink(tree, name)
		}
		files[name] = fmt.Sprint(info.Mode(), " ", content)
		return err
	}))
	return files
}

// TestArchivedLockFiles expects each release's lock file to be intact and up to date.
func TestArchivedLockFiles(t *testing.T) {
	locks, err := filepath.Glob("testdata/*/lock")
	if err != nil || len(locks) == 0 {
		t.Fatalf("expected archived lock files, got none (%v)", err)
	}

	for _, dir := range locks {
		t.Run(filepath.Base(filepath.Dir(dir)), func(t *testing.T) {
			a := &archive{Lab: harness.ProjectWith(t, nil)}
			a.must(os.CopyFS(a.Home, os.DirFS(dir)))
			a.volant("lock --check")
			a.expectFile("volant.lock", readReleased(t, dir, "volant.lock"))

			a.File("requirements.txt", "ansible-core==2.18.2\n")
			a.run("volant", 1, "lock --check", "requirements.txt")
		})
	}
}
