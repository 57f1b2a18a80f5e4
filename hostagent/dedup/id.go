package dedup

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"

	"volant/internal/atomicfile"
)

// ID is the random id of a directory of journals. A directory that was lost gets a new one,
// so that the controller does not take an empty journal as proof that nothing ran.
func ID(dir string) (string, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("creating the journal: %w", err)
	}
	path := filepath.Join(dir, "id")
	if b, err := os.ReadFile(path); err == nil && len(b) == 32 {
		return string(b), nil
	}
	return newID(dir)
}

// newID gives the directory another id.
func newID(dir string) (string, error) {
	id := RandomID()
	return id, atomicfile.Write(filepath.Join(dir, "id"), []byte(id), atomicfile.Options{Mode: 0o600, Anew: true})
}

// RandomID is an id for a journal that is in no directory.
func RandomID() string {
	var raw [16]byte
	_, _ = rand.Read(raw[:]) // never fails, see crypto/rand
	return hex.EncodeToString(raw[:])
}
