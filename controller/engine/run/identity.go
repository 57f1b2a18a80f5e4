package run

import (
	"crypto/ed25519"
	"fmt"
	"os"
	"os/user"
	"path/filepath"

	"volant/internal/keyfile"
)

// UserName is the user that the process runs as.
func UserName() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return "unknown"
}

// ControllerName returns the name under which agents list this controller.
func ControllerName() string { return UserName() + "@" + hostName() }

func hostName() string {
	h, err := os.Hostname()
	if err != nil {
		return "localhost"
	}
	return h
}

// keyFile is where the controller's key is.
func (p *Project) keyFile() string {
	if path := p.Config.String("VOLANT_PRIVATE_KEY_FILE"); path != "" {
		return path
	}
	return filepath.Join(p.StateDir(), "controller.key")
}

// Identity is the controller's key; it is made at the first run.
func (p *Project) Identity() (ed25519.PrivateKey, error) {
	if p.StateDir() == "" {
		return nil, ErrNoStateDir
	}
	key, err := keyfile.Load(p.keyFile())
	if err != nil && p.Config.String("VOLANT_PRIVATE_KEY_FILE") == "" && !writable(p.StateDir()) {
		err = fmt.Errorf("%w; set VOLANT_STATE_DIR to a writable directory", err)
	}
	return key, err
}

// ReplaceIdentity makes key the controller's. Hosts that do not know it yet are
// enrolled at their next contact over SSH.
func (p *Project) ReplaceIdentity(key ed25519.PrivateKey) error {
	if err := keyfile.Replace(p.keyFile(), key); err != nil {
		return fmt.Errorf("replacing the controller's key: %w", err)
	}
	return nil
}
