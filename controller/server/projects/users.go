package projects

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/record"
	"volant/controller/server/osuser"
	"volant/controller/server/settings"
)

// account is the user of the machine that a project works as; nil for the server's own.
type account struct {
	*osuser.User
	err error // why the server cannot work as the one that the settings name
}

func accounts(projects map[string]settings.Project) map[string]account {
	out := map[string]account{}
	for name, p := range projects {
		if p.User != "" {
			u, err := osuser.Find(p.User)
			if err != nil {
				u, err = nil, mistake("The project %s cannot work as the user %s: %s.", name, p.User, err)
			}
			out[name] = account{u, err}
		}
	}
	return out
}

// User returns the user that a project runs as, or nil for the server's own user. The error
// says why the server cannot run it.
func (m *Manager) User(project string) (*osuser.User, error) {
	return m.accounts[project].User, m.accounts[project].err
}

// Users are those that projects work as, other than the server's own.
func (m *Manager) Users() (out []*osuser.User) {
	for _, a := range m.accounts {
		if a.User != nil {
			out = append(out, a.User)
		}
	}
	return out
}

// Separates tells whether some project works as a user of its own.
func (m *Manager) Separates() bool { return len(m.Users()) > 0 }

// Trust says which projects are not apart from others; "" where each is.
func (m *Manager) Trust() string {
	projects := m.Settings.Projects
	by := map[string][]string{} // names of projects by their user
	for _, name := range slices.Sorted(maps.Keys(projects)) {
		by[projects[name].User] = append(by[projects[name].User], name)
	}
	if len(projects) < 2 {
		return ""
	}
	if len(by[""]) == len(projects) {
		return "All projects are one trust domain: they run as the server's own user, so that whoever can change one can read the secrets of all."
	}
	var out []string
	for _, user := range slices.Sorted(maps.Keys(by)) {
		names := strings.Join(by[user], ", ")
		switch {
		case user == "":
			out = append(out, "Some projects run as the server's own user, so that whoever can change them can read the secrets of all: "+names+".")
		case len(by[user]) > 1:
			out = append(out, "These projects are one trust domain, since they have the same user: "+names+".")
		}
	}
	return strings.Join(out, " ")
}

// StateDir is where the runs of a project keep their key and what they know of agents.
func (m *Manager) StateDir(project string) string {
	if u := m.accounts[project].User; u != nil {
		return u.StateDir()
	}
	return m.Dir
}

// StateDirs are those of all runs, with the users that they belong to. The server's own has
// none.
func (m *Manager) StateDirs() map[string]*osuser.User {
	out := map[string]*osuser.User{m.Dir: nil}
	for project := range m.Settings.Projects {
		out[m.StateDir(project)] = m.accounts[project].User
	}
	return out
}

// folder is where a project in git is kept.
func (m *Manager) folder(name string) string {
	if u := m.accounts[name].User; u != nil {
		return filepath.Join(u.StateDir(), "projects", name)
	}
	return filepath.Join(m.Dir, "projects", name)
}

// maxFacts bounds the facts of one host, as they are kept.
const maxFacts = 4 << 20

// Facts takes over facts that a record names. Runs that work as another user keep them
// where the server has to look for them.
func (m *Manager) Facts(report *record.Report) {
	known := m.Records.Started(report.ID)
	if known == nil {
		return
	}
	project, _, _ := strings.Cut(known.Job, "/")
	u := m.accounts[project].User
	if u == nil {
		return
	}
	theirs, ours := record.Dir(filepath.Join(u.StateDir(), "records")), record.NewReceiver(m.Records)
	for _, f := range report.Facts {
		if m.Records.HasFacts(f.Facts) {
			continue
		}
		var text []byte
		err := u.Do(func() error {
			in, err := theirs.OpenFacts(f.Facts)
			if err != nil {
				return err
			}
			defer in.Close() //nolint:errcheck // only read
			text, err = io.ReadAll(io.LimitReader(in, maxFacts+1))
			return err
		})
		if err == nil {
			err = ours.TakeFacts(f.Facts, strings.NewReader(string(text)))
		}
		if err != nil && !os.IsNotExist(err) { // they are not kept for ever
			m.Log.Warn("Facts of a run cannot be taken over", "run", report.ID, "error", err)
			return
		}
	}
}
