package plans

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// site is a project whose hosts share this machine's files. Each has a directory below root, which
// playbooks know as the variable dir.
type site struct {
	*harness.Lab
	root string
}

// newSite starts that many process hosts.
func newSite(t *testing.T, hosts string) *site {
	t.Helper()
	l := harness.NewLab(t, "process", hosts)
	return siteOf(t, l, l.Inventory())
}

// localSite has the hosts h1 and h2 with the connection local.
func localSite(t *testing.T) *site {
	t.Helper()
	l := harness.ProjectWith(t, map[string]string{"hosts.ini": "h1 ansible_connection=local\nh2 ansible_connection=local\n"})
	return siteOf(t, l, "hosts.ini")
}

func siteOf(t *testing.T, l *harness.Lab, inventory string) *site {
	t.Helper()
	s := &site{l, t.TempDir()}
	l.File("ansible.cfg", "[defaults]\ngathering = explicit\ninterpreter_python = auto_silent\ninventory = "+inventory+"\n[volant]\nundo_tracked = "+s.root+"\n")
	l.File("group_vars/all.yml", "root: "+s.root+"\ndir: "+s.root+"/{{ inventory_hostname }}\n")
	s.put("h1/conf", "old\n")
	s.put("h2/conf", "old\n")
	return s
}

// volant runs a command, which must exit with code and print all texts.
func (s *site) volant(args string, code int, texts ...string) string {
	s.T.Helper()
	out, got := s.Run(5*time.Minute, "volant", strings.Fields(args)...)
	s.Want(out, got, code, texts...)
	return out
}

// plan writes site.yml and saves its plan as site.plan.
func (s *site) plan(playbook string, args ...string) {
	s.T.Helper()
	s.File("site.yml", playbook)
	s.volant("plan site.yml --out site.plan "+strings.Join(args, " "), 0)
}

func (s *site) put(name, text string) {
	s.T.Helper()
	path := filepath.Join(s.root, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		s.T.Fatal(err)
	}
}

// missing is the content of a file that does not exist, for has.
const missing = "(missing)"

// has checks pairs of a file's name and content.
func (s *site) has(pairs ...string) {
	s.T.Helper()
	for i := 0; i < len(pairs); i += 2 {
		got, err := os.ReadFile(filepath.Join(s.root, pairs[i]))
		if errors.Is(err, fs.ErrNotExist) {
			got, err = []byte(missing), nil
		}
		if err != nil || string(got) != pairs[i+1] {
			s.T.Fatalf("expected %s to be %q, got %q (%v)", pairs[i], pairs[i+1], got, err)
		}
	}
}
