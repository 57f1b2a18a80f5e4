package secrets

import (
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
)

// Derive returns a secret for a purpose. Servers with the same seal key get the same one. It
// makes the seal key if there is none yet.
func (s *Sealed) Derive(purpose string) ([]byte, error) {
	key, err := s.identity()
	if errors.Is(err, fs.ErrNotExist) {
		if _, err = s.All(); err == nil { // else there are secrets whose key is missing
			key, err = s.newKey()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("reading the encryption key: %w", err)
	}
	return hkdf.Key(sha256.New, []byte(key.String()), nil, purpose, sha256.Size)
}
