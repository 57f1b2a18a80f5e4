// Package health tests --verify, --drain and --undrain.
package health

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// site has the hosts app1, app2 and db1, which share this machine's files. Its playbooks append
// their steps to one log. A step fails on a host if the file STEP-fails-HOST exists.
type site struct {
	*harness.Lab
	root string
}

// all are the options with the site's three playbooks.
const all = " --drain drain.yml --verify verify.yml --undrain undrain.yml"

// logged returns a task that logs a step.
func logged(step string) string {
	const task = "    - name: %[1]s\n      shell: echo %[1]s {{ inventory_hostname }} >> {{ root }}/log; test ! -e {{ root }}/%[1]s-fails-{{ inventory_hostname }}\n" +
		"      throttle: 1\n"
	return fmt.Sprintf(task, step)
}

// newSite returns nil once the test has run again in a network namespace. Without one, the baseline
// of a process host would have the ports and web sites of this machine, and those of other tests.
func newSite(t *testing.T) *site {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root for a network namespace")
	}
	t.Parallel()
	if !harness.InPrivateNetwork(t) {
		return nil
	}
	s := &site{harness.NewLab(t, "process", "3"), t.TempDir()}
	text, err := os.ReadFile(s.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	names := strings.NewReplacer("\nh1 ", "\napp1 ", "\nh2 ", "\napp2 ", "\nh3 ", "\ndb1 ")
	s.File("hosts.ini", names.Replace("\n"+string(text))+"\n[app]\napp1\napp2\n")
	s.File("ansible.cfg", "[defaults]\ngathering = explicit\ninterpreter_python = auto_silent\ninventory = hosts.ini\n[volant]\nundo_tracked = "+s.root+"\n")
	s.File("group_vars/all.yml", "root: "+s.root+"\n")
	s.File("site.yml", "- hosts: all\n  tasks:\n"+logged("change"))
	s.File("drain.yml", "- hosts: app\n  tasks:\n"+logged("drain")+"      delegate_to: db1\n")
	s.File("verify.yml", "- hosts: app\n  tasks:\n"+logged("verify"))
	s.File("undrain.yml", "- hosts: app\n  tasks:\n"+logged("undrain")+"      delegate_to: db1\n")
	return s
}

// volant runs a command, which must exit with code and print all texts.
func (s *site) volant(args string, code int, texts ...string) string {
	s.T.Helper()
	out, got := s.Run(5*time.Minute, "volant", strings.Fields(args)...)
	s.Want(out, got, code, texts...)
	return out
}

func (s *site) put(name, text string) {
	s.T.Helper()
	if err := os.WriteFile(filepath.Join(s.root, name), []byte(text), 0o644); err != nil {
		s.T.Fatal(err)
	}
}

func (s *site) remove(name string) {
	s.T.Helper()
	if err := os.RemoveAll(filepath.Join(s.root, name)); err != nil {
		s.T.Fatal(err)
	}
}

// did checks the steps since its last call.
func (s *site) did(want string) {
	s.T.Helper()
	text, err := os.ReadFile(filepath.Join(s.root, "log"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.T.Fatal(err)
	}
	if got := strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", ", "); got != want {
		s.T.Fatalf("the steps were\n%s\nbut expected\n%s", got, want)
	}
	s.remove("log")
}

// report reads the record of the last run.
func (s *site) report() *record.Report {
	s.T.Helper()
	var dir record.Dir
	err := filepath.WalkDir(s.Home, func(path string, _ fs.DirEntry, err error) error {
		if err == nil && filepath.Base(path) == "records" {
			dir = record.Dir(path)
			return fs.SkipAll
		}
		return err
	})
	ids, listErr := dir.IDs()
	if err != nil || listErr != nil || len(ids) == 0 {
		s.T.Fatalf("no record in %q: %v, %v", dir, err, listErr)
	}
	report, err := dir.Read(ids[0])
	if err != nil {
		s.T.Fatal(err)
	}
	return report
}

// verdicts checks the verdicts of a host in the last run, and the hosts that it has left drained.
func (s *site) verdicts(host, want string, drained ...string) {
	s.T.Helper()
	lines := s.report().Health
	var got []string
	for _, l := range lines {
		if l.Host == host {
			got = append(got, fmt.Sprint(l.Step, " ", l.Verdict))
		}
	}
	if strings.Join(got, ", ") != want {
		s.T.Fatalf("expected %s for %s, got %+v", want, host, lines)
	}
	if diff := cmp.Diff(drained, record.StillDrained(lines)); diff != "" {
		s.T.Fatalf("still drained (-want +got):\n%s", diff)
	}
}
