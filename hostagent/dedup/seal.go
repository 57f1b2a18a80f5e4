package dedup

import (
	"fmt"

	"volant/internal/aead"
	"volant/wire"
)

// sealer encrypts journalled results with the session key that the controller
// gave: the agent holds it only in memory, so a journal file alone tells nothing.
type sealer struct{ cipher aead.Cipher }

func newSealer(key []byte) (*sealer, error) {
	if len(key) != wire.SessionKeyLen {
		return nil, fmt.Errorf("session key of %d bytes", len(key))
	}
	cipher, err := aead.NewAES(key)
	if err != nil {
		return nil, err
	}
	return &sealer{cipher: cipher}, nil
}

func (s *sealer) seal(id wire.TaskID, plain []byte) []byte {
	return s.cipher.Seal(nil, plain, []byte(id.String()))
}

func (s *sealer) open(id wire.TaskID, sealed []byte) ([]byte, error) {
	plain, err := s.cipher.Open(sealed, []byte(id.String()))
	if err != nil {
		return nil, errSealed
	}
	return plain, nil
}
