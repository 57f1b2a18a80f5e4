// Package unitfile installs the agent's system services: the agent itself, lockout guards and root watchers.
// Callers write the unit's text and run systemctl, because they differ in syncing, reloading and environment.
package unitfile

import (
	"os"
	"path/filepath"
)

const (
	// Dir has the system's unit files.
	Dir = "/etc/systemd/system"
	// WantsDir links to the units that start at boot.
	WantsDir = Dir + "/multi-user.target.wants"
)

// Booted reports whether systemd manages the system at root, as sd_booted(3) does.
func Booted(root string) bool {
	st, err := os.Stat(filepath.Join(root, "/run/systemd/system"))
	return err == nil && st.IsDir()
}

// Service is a system service.
type Service struct {
	Root string // of the file system; empty means "/"
	Name string // with the suffix ".service"
}

// File returns the path of the unit file.
func (s Service) File() string { return filepath.Join(s.Root, Dir, s.Name) }

// Link returns the path of the link that enables the service.
func (s Service) Link() string { return filepath.Join(s.Root, WantsDir, s.Name) }

// MakeWantsDir creates the directory that Enable needs.
func (s Service) MakeWantsDir() error {
	return os.MkdirAll(filepath.Dir(s.Link()), 0o755) //nolint:gosec // as systemctl creates it
}

// Enable makes the service start at boot, and keeps an existing link. Unlike systemctl enable, it does not reload
// systemd, which would also apply the pending changes of other units.
func (s Service) Enable() error {
	if err := os.Symlink(s.File(), s.Link()); err != nil && !os.IsExist(err) {
		return err
	}
	return nil
}
