// Package undo tests volant undo and volant blame on lab hosts.
package undo

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// trackedLab starts process hosts, which share this machine's files. Each has a directory of its
// own below root, the only tracked directory. Playbooks know it as the variable dir.
func trackedLab(t *testing.T, hosts string) (l *harness.Lab, root string) {
	t.Helper()
	l, root = harness.NewLab(t, "process", hosts), t.TempDir()
	if err := os.Chmod(filepath.Dir(root), 0o755); err != nil { // so that diffs are shown
		t.Fatal(err)
	}
	l.File("ansible.cfg", "[defaults]\ngathering = explicit\n[volant]\nundo_tracked = "+root+"\n")
	l.File("group_vars/all.yml", "dir: "+root+"/{{ inventory_hostname }}\n")
	return l, root
}

// volant runs a command of the lab's controller.
func volant(l *harness.Lab, args ...string) (string, int) {
	l.T.Helper()
	return l.Run(time.Minute, "volant", args...)
}

// wantVolant runs a command, which must exit with code and print all texts.
func wantVolant(l *harness.Lab, args string, code int, texts ...string) string {
	l.T.Helper()
	out, got := volant(l, strings.Fields(args)...)
	l.Want(out, got, code, texts...)
	return out
}

// applyPlay runs a playbook that must succeed, and returns the ID of the run.
func applyPlay(l *harness.Lab, text string, args ...string) string {
	l.T.Helper()
	before := runIDs(l)
	out, code := l.Playbook(text, args...)
	l.Want(out, code, 0)
	return newRun(l, before)
}

func runIDs(l *harness.Lab) []string {
	l.T.Helper()
	ids, err := record.Dir(filepath.Join(l.Home, "state", "records")).IDs()
	if err != nil {
		l.T.Fatal(err)
	}
	return ids
}

// newRun returns the one recorded run that is not among before.
func newRun(l *harness.Lab, before []string) string {
	l.T.Helper()
	ids := slices.DeleteFunc(runIDs(l), func(id string) bool { return slices.Contains(before, id) })
	if len(ids) != 1 {
		l.T.Fatalf("expected one new run, got %q", ids)
	}
	return ids[0]
}

// undoResults runs volant undo --json, which must exit with code, and returns the results by host.
func undoResults(l *harness.Lab, code int, args ...string) map[string]record.Undone {
	l.T.Helper()
	out, got := volant(l, append([]string{"undo", "--json"}, args...)...)
	l.Want(out, got, code, "{\n")
	var report struct{ Hosts []record.Undone }
	if err := json.NewDecoder(strings.NewReader(out[strings.Index(out, "{\n"):])).Decode(&report); err != nil {
		l.T.Fatalf("expected JSON: %v\n%s", err, out)
	}
	results := map[string]record.Undone{}
	for _, h := range report.Hosts {
		results[h.Host] = h
	}
	return results
}

func putFile(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// absent is the content of a missing file for wantFile.
const absent = "(absent)"

func wantFile(t *testing.T, path, want string) {
	t.Helper()
	got, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		got, err = []byte(absent), nil
	}
	if err != nil || string(got) != want {
		t.Fatalf("expected %s to be %q, got %q (%v)", path, want, got, err)
	}
}
