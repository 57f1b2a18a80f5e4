package agentcmd

import (
	"crypto/ed25519"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/atomicfile"
	"volant/wire/session"
)

const maxRetiredKeysSize = 1 << 20

// retireKey records the fingerprint of a key that is being replaced, and returns all that are
// recorded. A host that missed a rotation still accepts one of the earlier keys.
func retireKey(stateDir string, key ed25519.PrivateKey) (retired []string, err error) {
	if err := os.MkdirAll(stateDir, 0o700); err != nil {
		return nil, err
	}
	fingerprint := session.Fingerprint(key.Public().(ed25519.PublicKey))
	path := filepath.Join(stateDir, "retired-keys")
	err = atomicfile.Update(path, maxRetiredKeysSize, atomicfile.Options{Mode: 0o600, Sync: true}, func(old []byte) ([]byte, error) {
		retired = strings.Fields(string(old))
		if !slices.Contains(retired, fingerprint) {
			retired = append(retired, fingerprint)
		}
		return []byte(strings.Join(retired, "\n") + "\n"), nil
	})
	if err != nil {
		return nil, fmt.Errorf("recording the old controller key: %w", err)
	}
	return retired, nil
}
