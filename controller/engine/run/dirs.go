package run

import (
	"errors"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// ErrNoStateDir is the error of a command that must write to StateDir if there is none.
var ErrNoStateDir = errors.New("there is no home directory for keys and records; set HOME or VOLANT_STATE_DIR")

// CacheDir returns the cache directory, or "" if there is none.
func (p *Project) CacheDir() string {
	if d := p.Config.String("VOLANT_CACHE_DIR"); d != "" {
		return d
	}
	return p.orAnsibleHome(p.xdg("XDG_CACHE_HOME", ".cache"), "cache")
}

// StateDir is where keys, pins and journals are; "" if there is no home directory.
func (p *Project) StateDir() string {
	if d := p.Config.String("VOLANT_STATE_DIR"); d != "" {
		return d
	}
	return p.orAnsibleHome(p.xdg("XDG_STATE_HOME", ".local/state"), "state")
}

// DataDir is where Volant installs things for this user.
func (p *Project) DataDir() string { return p.xdg("XDG_DATA_HOME", ".local/share") }

// xdg returns Volant's directory below one of the user's XDG directories.
func (p *Project) xdg(env, below string) string {
	if d, ok := p.Getenv(env); ok && filepath.IsAbs(d) {
		return filepath.Join(d, "volant")
	}
	if p.Home == "" {
		return ""
	}
	return filepath.Join(p.Home, below, "volant")
}

// orAnsibleHome replaces a directory that cannot be written by one below ANSIBLE_HOME, if that is set.
func (p *Project) orAnsibleHome(dir, name string) string {
	if !p.Config.IsSet("ANSIBLE_HOME") || dir != "" && writable(dir) {
		return dir
	}
	return filepath.Join(p.Config.String("ANSIBLE_HOME"), "volant", name)
}

// writable reports whether dir can be written or created.
func writable(dir string) bool {
	err := unix.Access(dir, unix.W_OK)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return writable(parent)
	}
	return err == nil
}
