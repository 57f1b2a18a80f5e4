package cluster

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"

	"volant/controller/server/storage/store"
	"volant/internal/aead"
)

// Sealer encrypts and authenticates values with a key that all servers have and the database
// has not. Whoever can only write to the database cannot make a value that a server accepts.
type Sealer struct {
	secret []byte
	cipher aead.Cipher
}

// NewSealer derives its keys from a random secret.
func NewSealer(secret []byte) (*Sealer, error) {
	s := &Sealer{secret: secret}
	var err error
	s.cipher, err = aead.NewAES(s.Derive("values"))
	return s, err
}

// Derive returns a key of 32 bytes for a purpose.
func (s *Sealer) Derive(purpose string) []byte {
	mac := hmac.New(sha256.New, s.secret)
	mac.Write([]byte("volant servers\x00" + purpose))
	return mac.Sum(nil)
}

// ID identifies the key without revealing it. It is "" for a nil Sealer.
func (s *Sealer) ID() string {
	if s == nil {
		return ""
	}
	return hex.EncodeToString(s.Derive("id")[:4])
}

// Seal encrypts the JSON of a value. It opens only with the same label.
func (s *Sealer) Seal(label string, value any) (string, error) {
	text, err := json.Marshal(value)
	return base64.StdEncoding.EncodeToString(s.cipher.Seal(nil, text, []byte(label))), err
}

// Open is the reverse of Seal.
func (s *Sealer) Open(label, sealed string, value any) error {
	if s == nil {
		return errors.New("this server has no shared encryption key")
	}
	b, err := base64.StdEncoding.DecodeString(sealed)
	if err == nil {
		b, err = s.cipher.Open(b, []byte(label))
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(b, value)
}

// Kinds of shared values.
const (
	kindCard    = "card"
	kindRevoked = "revoked"
	kindPin     = "pin"
	kindRelay   = "relay"
)

// valuesTopic is notified when a shared value has changed.
const valuesTopic = "shared values"

// put writes a shared value, in a transaction of store.DB.Update.
func (s *Sealer) put(ctx context.Context, tx *store.Tx, kind, name string, value any) error {
	sealed, err := s.Seal(kind+" "+name, value)
	if err != nil {
		return err
	}
	return tx.PutSharedValue(ctx, s.ID(), kind, name, sealed)
}

// values reads the shared values of a kind that have changed after a version, by name, and
// returns the latest version. It leaves out rows that no server with this key has written.
func values[T any](ctx context.Context, s *Sealer, from store.Reader, kind string, after int64) (out map[string]T, version int64, err error) {
	rows, err := from.SharedValues(ctx, s.ID(), kind, after)
	if err != nil {
		return nil, after, err
	}
	out, version = map[string]T{}, after
	for _, row := range rows {
		var v T
		version = row.Version
		if s.Open(kind+" "+row.Name, row.Sealed, &v) == nil {
			out[row.Name] = v
		}
	}
	return out, version, nil
}
