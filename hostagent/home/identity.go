package home

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// keyFile has the agent's key and identifies the machine that it was made on.
type keyFile struct {
	Seed    []byte `json:"seed"`
	Machine string `json:"machine"` // hash of machine-id
}

// MachineHash is a hash of the machine's id, or empty if it has none.
func MachineHash() string {
	for _, path := range []string{"/etc/machine-id", "/var/lib/dbus/machine-id"} {
		if b, err := os.ReadFile(path); err == nil && len(strings.TrimSpace(string(b))) >= 16 {
			sum := sha256.Sum256(append([]byte("volant machine\x00"), strings.TrimSpace(string(b))...))
			return hex.EncodeToString(sum[:16])
		}
	}
	return ""
}

// LoadKey returns the agent's key, and makes one if there is none. If the home was cloned
// from another machine, the key, the controllers' keys and the journal are removed: every
// controller has to enrol again. Servers that an image is to call stay: the new agent is
// another host there.
func (h Home) LoadKey(machine string) (ed25519.PrivateKey, error) {
	var k keyFile
	b, err := os.ReadFile(h.Path("key"))
	switch {
	case err == nil && json.Unmarshal(b, &k) == nil && len(k.Seed) == ed25519.SeedSize && k.Machine == machine:
		return ed25519.NewKeyFromSeed(k.Seed), nil
	case err == nil: // the file is of another machine, or damaged
		for _, name := range []string{"keys", "journal"} {
			if err := os.RemoveAll(h.Path(name)); err != nil {
				return nil, fmt.Errorf("removing a cloned identity: %w", err)
			}
		}
		if err := h.forgetCalls(); err != nil {
			return nil, fmt.Errorf("removing a cloned identity: %w", err)
		}
	case !errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("reading the agent's key: %w", err)
	}
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, fmt.Errorf("making the agent's key: %w", err)
	}
	if b, err = json.Marshal(keyFile{Seed: key.Seed(), Machine: machine}); err != nil {
		return nil, fmt.Errorf("making the agent's key: %w", err)
	}
	return key, writeFile(h.Path("key"), b)
}

// ExistingKey returns the agent's key, or nil if the home has none that was made on this machine.
// Unlike LoadKey it changes nothing.
func ExistingKey(h Home, machine string) (ed25519.PrivateKey, error) {
	b, err := os.ReadFile(h.Path("key"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var k keyFile
	if err == nil {
		err = json.Unmarshal(b, &k)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the agent's key: %w", err)
	}
	if len(k.Seed) != ed25519.SeedSize || k.Machine != machine {
		return nil, nil
	}
	return ed25519.NewKeyFromSeed(k.Seed), nil
}

// noLogin are the shells of accounts that may not log in.
var noLogin = map[string]bool{"nologin": true, "false": true}

// ownLoginAllowed is loginAllowed for the account of this process.
func ownLoginAllowed(today int64) error {
	passwd, _ := os.ReadFile("/etc/passwd")
	shadow, _ := os.ReadFile("/etc/shadow") // root only; others rely on passwd
	return loginAllowed(string(passwd), string(shadow), os.Getuid(), today)
}

// loginAllowed reports an error if the account of uid may not log in according to passwd and
// shadow. shadow is empty where it cannot be read.
func loginAllowed(passwd, shadow string, uid int, today int64) error {
	var name string
	for line := range strings.Lines(passwd) {
		f := strings.Split(strings.TrimSpace(line), ":")
		if len(f) == 7 && f[2] == fmt.Sprint(uid) {
			name = f[0]
			if noLogin[filepath.Base(f[6])] {
				return fmt.Errorf("the account %s has the shell %s, which allows no logins", name, f[6])
			}
			break
		}
	}
	for line := range strings.Lines(shadow) {
		f := strings.Split(strings.TrimSpace(line), ":")
		if len(f) >= 8 && f[0] == name && f[7] != "" {
			var expires int64
			if _, err := fmt.Sscan(f[7], &expires); err == nil && expires >= 0 && today >= expires {
				return fmt.Errorf("the account %s has expired", name)
			}
		}
	}
	return nil
}
