package projects

import (
	"bytes"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/storage/osuser"
)

// User returns the user that a project runs as, or nil for the server's own user. The error
// says why the server cannot run it.
func (m *Manager) User(project string) (*osuser.User, error) {
	return m.state(project).user, m.state(project).userErr
}

// Users returns the users that projects run as, other than the server's own.
func (m *Manager) Users() (out []*osuser.User) {
	for _, s := range m.allStates() {
		if s.user != nil {
			out = append(out, s.user)
		}
	}
	return out
}

// Separates reports whether any project runs as its own user.
func (m *Manager) Separates() bool { return len(m.Users()) > 0 }

// Trust returns a warning about projects that are not isolated from each other, or "".
func (m *Manager) Trust() string {
	projects := m.Settings.Current().Projects
	by := map[string][]string{} // names of projects by their user
	for _, name := range slices.Sorted(maps.Keys(projects)) {
		by[projects[name].User] = append(by[projects[name].User], name)
	}
	if len(projects) < 2 {
		return ""
	}
	if len(by[""]) == len(projects) {
		return "Projects are not isolated: they all run as the server's user, so anyone who can change one can read the secrets of all."
	}
	var out []string
	for _, user := range slices.Sorted(maps.Keys(by)) {
		names := strings.Join(by[user], ", ")
		switch {
		case user == "":
			out = append(out, "Some projects run as the server's user, so anyone who can change them can read the secrets of all projects: "+names+".")
		case len(by[user]) > 1:
			out = append(out, "These projects run as the same user and are not isolated from each other: "+names+".")
		}
	}
	return strings.Join(out, " ")
}

// StateDir returns the directory with the key and the known agents of a project's runs.
func (m *Manager) StateDir(project string) string { return m.state(project).stateDir() }

func (w *workspace) stateDir() string {
	if w.user != nil {
		return w.user.StateDir()
	}
	return w.Dir
}

// StateDirs returns all state directories with their users. That of the server has nil.
func (m *Manager) StateDirs() map[string]*osuser.User {
	out := map[string]*osuser.User{m.Dir: nil}
	for project := range m.Settings.Current().Projects {
		out[m.StateDir(project)] = m.state(project).user
	}
	return out
}

// directory returns the directory with the checkouts and requirements of a project.
func (w *workspace) directory() string {
	return filepath.Join(w.stateDir(), "projects", w.name)
}

// maxFacts bounds the stored facts of one host.
const maxFacts = 4 << 20

// Facts copies the facts that a record refers to from the state directory of the project's user.
func (m *Manager) Facts(report *record.Report) {
	known := m.Records.Started(report.ID)
	if known == nil {
		return
	}
	project, _, _ := strings.Cut(known.Job, "/")
	u := m.state(project).user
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
			err = ours.TakeFacts(f.Facts, bytes.NewReader(text))
		}
		if err != nil && !os.IsNotExist(err) { // they expire
			m.Log.Warn("Copying the facts of a run failed", "run", report.ID, "error", err)
			return
		}
	}
}

// Runnable returns the projects that this server can run.
func (m *Manager) Runnable() map[string]bool {
	out := map[string]bool{}
	for name := range m.Settings.Current().Projects {
		if m.state(name).userErr == nil {
			out[name] = true
		}
	}
	return out
}
