package projects

import (
	"context"
	"errors"
	"slices"
	"strings"

	"volant/controller/server/secrets"
)

// passed are the variables of the server's environment that a run has, too.
var passed = []string{"PATH", "HOME", "USER", "LOGNAME", "LANG", "LC_ALL", "TZ", "TMPDIR", "XDG_STATE_HOME", "XDG_DATA_HOME", "XDG_CACHE_HOME", "SSL_CERT_FILE", "SSL_CERT_DIR"}

// Environ is the environment of the programs that the server starts for a project.
func (m *Manager) Environ(project string) []string {
	u := m.accounts[project].User
	out := []string{"VOLANT_STATE_DIR=" + m.StateDir(project)}
	for _, kv := range m.store.Environ() {
		if name, _, _ := strings.Cut(kv, "="); slices.Contains(passed, name) {
			out = append(out, kv)
		}
	}
	return u.Environ(out)
}

// Secret reads a secret that the project may use.
func (m *Manager) Secret(ctx context.Context, project, name string) (string, error) {
	text, err := m.store.Read(ctx, project, name)
	if errors.Is(err, secrets.ErrUnknown) {
		return "", mistake("The project %s has no secret %s. The server's settings and volant serve secret name secrets with the projects that may use them.", project, name)
	}
	return text, err
}

// OwnSecret returns a secret that the settings name for the server itself.
func (m *Manager) OwnSecret(ctx context.Context, name string) (string, error) {
	return m.store.Own(ctx, name)
}
