package home

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/internal/agenthome"
)

// hostFile has the ID of the host that a home belongs to. See package agenthome.
const hostFile = "host"

// ErrOtherHost is returned for the home of another host that shares the home directory.
var ErrOtherHost = errors.New("it belongs to another host that shares this home directory")

// Locate returns the home of this user's agent on this host. dir is the user's home directory.
func Locate(dir string) (Home, error) {
	if os.Getuid() == 0 {
		return DefaultHome(0, dir), nil
	}
	path, err := locate(dir)
	return Home(path), err
}

// userDir returns the home directory that holds h under one of the usual names.
func (h Home) userDir() (string, bool) {
	parent, name := filepath.Split(string(h))
	dir, ok := strings.CutSuffix(parent, "/.local/share/")
	return dir, ok && (name == "volant-agent" || strings.HasPrefix(name, "volant-agent-"))
}

// hostID is the ID of the host that h belongs to, or empty if none is recorded.
func (h Home) hostID() string {
	b, _ := os.ReadFile(h.Path(hostFile))
	return strings.TrimSpace(string(b))
}

// CheckHost returns ErrOtherHost if h belongs to another host.
func (h Home) CheckHost() error {
	if h.hostID() == "" {
		return nil
	}
	_, err := h.identify()
	return err
}

func (h Home) identify() (string, error) {
	id, owned, err := identify(string(h))
	if err == nil && !owned && h.hostID() != "" {
		err = fmt.Errorf("agent home %s: %w", h, ErrOtherHost)
	}
	return id, err
}

// claim records that h belongs to this host. The caller holds the enrollment lock.
func (h Home) claim() error {
	if _, ok := h.userDir(); !ok || os.Getenv("VOLANT_AGENT_HOME") != "" {
		return nil
	}
	id, err := h.identify()
	if err != nil {
		return err
	}
	if id != agenthome.Local {
		saveFingerprint(h)
	}
	if id == h.hostID() {
		return nil
	}
	return writeFile(h.Path(hostFile), []byte(id+"\n"))
}

// saveFingerprint lets this host find h after a rename. A failure must not prevent a login, as on
// a full disk.
func saveFingerprint(h Home) {
	path := h.Path("fingerprint")
	saved, _ := os.ReadFile(path)
	if current := fingerprint(string(h)); current != "" && current+"\n" != string(saved) {
		_ = writeFile(path, []byte(current+"\n"))
	}
}

// removeParents removes the directories that may have been created for h, if they are empty.
func (h Home) removeParents() {
	if dir, ok := h.userDir(); ok {
		removeEmpty(dir+"/.local/share", dir+"/.local")
	}
}
