package change

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"filippo.io/age"

	"volant/internal/keyfile"
	"volant/internal/source"
	"volant/wire"
	"volant/wire/frame"
)

// IdentityFile is the name of the default identity in the state directory.
const IdentityFile = "undo.key"

const (
	maxIdentityFile = 64 << 10
	maxWrappedKey   = 64 << 10
)

// Keys are the age identities that decrypt undo data.
type Keys struct{ identities []*age.X25519Identity }

// ReadKeys reads a file of age identities.
func ReadKeys(path string) (*Keys, error) {
	text, err := source.Read(nil, path, maxIdentityFile)
	if err != nil {
		return nil, fmt.Errorf("reading the undo identity: %w", err)
	}
	if len(text) > maxIdentityFile {
		return nil, fmt.Errorf("the undo identity %s is larger than %d bytes", path, maxIdentityFile)
	}
	parsed, err := age.ParseIdentities(bytes.NewReader(text))
	if err != nil { // its text may quote a part of the key
		return nil, fmt.Errorf("%s is not a file of age identities", path)
	}
	k := &Keys{}
	for _, id := range parsed {
		x, ok := id.(*age.X25519Identity)
		if !ok {
			return nil, fmt.Errorf("%s has an age identity that is not of type X25519", path)
		}
		k.identities = append(k.identities, x)
	}
	return k, nil
}

// DefaultKeys reads the identity in the state directory, and creates it if it is missing.
// Processes that do so concurrently get the same one.
func DefaultKeys(stateDir string) (*Keys, error) {
	path := filepath.Join(stateDir, IdentityFile)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		id, err := age.GenerateX25519Identity()
		if err == nil {
			err = keyfile.Create(path, fmt.Appendf(nil, "# public key: %s\n%s\n", id.Recipient(), id))
		}
		if err != nil {
			return nil, fmt.Errorf("creating the undo identity: %w", err)
		}
	}
	return ReadKeys(path)
}

// Recipients returns the public keys.
func (k *Keys) Recipients() []string {
	var out []string
	for _, id := range k.identities {
		out = append(out, id.Recipient().String())
	}
	return out
}

// ErrOtherIdentity means that undo data was not encrypted to any of the identities.
var ErrOtherIdentity = errors.New("the undo data is encrypted to another identity; set undo_identity to the identity that the run used")

// Unwrap decrypts one of wire.UndoReply.Keys. It refuses the key of another run or host, so that
// a host cannot have a key decrypted that it copied from elsewhere.
func (k *Keys) Unwrap(wrapped []byte, run, host string) ([]byte, error) {
	if len(wrapped) > maxWrappedKey {
		return nil, errors.New("the key of the undo data is too large")
	}
	identities := make([]age.Identity, len(k.identities))
	for i, id := range k.identities {
		identities[i] = id
	}
	r, err := age.Decrypt(bytes.NewReader(wrapped), identities...)
	if errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, ErrOtherIdentity
	}
	var plain []byte
	if err == nil {
		plain, err = io.ReadAll(r)
	}
	var key wire.UndoKey
	if err != nil || frame.Unmarshal(plain, &key) != nil || len(key.Key) == 0 { // their errors may quote the input
		return nil, errors.New("the key of the undo data is damaged")
	}
	if key.Run != run || key.Host != host {
		return nil, errors.New("the key of the undo data belongs to another run or host")
	}
	return key.Key, nil
}
