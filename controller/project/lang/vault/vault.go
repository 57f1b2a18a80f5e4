// Package vault reads and writes Ansible Vault files and strings (format 1.1
// and 1.2, AES256) and finds the secrets for them: password files, scripts and
// prompts.
package vault

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// DefaultID is the vault id of secrets given without one.
const DefaultID = "default"

const header = "$ANSIBLE_VAULT"

// NoSecrets is the message of the error about encrypted data where no password
// was given.
const NoSecrets = "Attempting to decrypt but no vault secrets found."

// Secret is a password with the vault id it belongs to.
type Secret struct {
	ID  string // DefaultID when none was given
	Key []byte
}

// String never shows the password.
func (s Secret) String() string { return s.ID }

// Vault decrypts with a list of secrets, in order. It is safe for concurrent
// use; derived keys are kept, so that many values under one password and salt
// cost one derivation.
type Vault struct {
	// MatchID tries only secrets whose id the data names
	// (DEFAULT_VAULT_ID_MATCH).
	MatchID bool
	// DefaultID is the id of data that names none; "" means the constant.
	DefaultID string
	// Opened, unless nil, is told what was decrypted.
	Opened func(plain []byte)
	// OpenedString, unless nil, is also told what DecryptString returns.
	OpenedString func(plain string)

	mu      sync.Mutex // guards secrets and keys
	secrets []Secret
	keys    map[string]*keys
}

// New returns a Vault with these secrets.
func New(secrets ...Secret) *Vault { return &Vault{secrets: secrets} }

// Secrets are the secrets in order.
func (v *Vault) Secrets() []Secret {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.secrets
}

// Add puts secrets behind those there are.
func (v *Vault) Add(secrets ...Secret) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.secrets = append(v.secrets[:len(v.secrets):len(v.secrets)], secrets...)
}

// IsEncrypted reports whether data is ASCII that begins with a vault header.
func IsEncrypted(data []byte) bool {
	return bytes.HasPrefix(data, []byte(header)) && isASCII(data)
}

func isASCII(data []byte) bool {
	for _, c := range data {
		if c >= 0x80 {
			return false
		}
	}
	return true
}

// Decrypt returns the text of an encrypted file; file is for messages.
func (v *Vault) Decrypt(data []byte, file string) ([]byte, error) {
	plain, _, err := v.Open(data, value.Pos{File: file})
	return plain, err
}

// DecryptString returns the text of an inline encrypted value written at pos.
func (v *Vault) DecryptString(ciphertext string, pos value.Pos) (string, error) {
	plain, _, err := v.Open([]byte(ciphertext), pos)
	if err == nil && v.OpenedString != nil {
		v.OpenedString(string(plain))
	}
	return string(plain), err
}

// Open decrypts data and returns the secret that opened it.
func (v *Vault) Open(data []byte, pos value.Pos) ([]byte, Secret, error) {
	env, _ := ReadEnvelope(bytes.NewReader(data), int64(len(data))) // reading memory cannot fail
	return v.OpenEnvelope(env, pos)
}

// OpenEnvelope is Open for data that was read. It decrypts in place, so env can be opened once.
func (v *Vault) OpenEnvelope(env *Envelope, pos value.Pos) ([]byte, Secret, error) {
	if err := env.checkHeader(pos); err != nil {
		return nil, Secret{}, err
	}
	secrets := v.Secrets()
	if len(secrets) == 0 {
		return nil, Secret{}, &usererr.Error{Msg: NoSecrets, Pos: pos}
	}
	id := env.ID()
	if id == "" {
		if id = v.DefaultID; id == "" {
			id = DefaultID
		}
	}
	for _, s := range secrets {
		// In the order given, as ansible-core does, not the matching id first.
		if v.MatchID && s.ID != id {
			continue
		}
		plain, err := v.decrypt(env, s)
		if err == nil {
			if v.Opened != nil {
				v.Opened(plain)
			}
			return plain, s, nil
		}
		if !errors.Is(err, errWrongKey) {
			return nil, Secret{}, placed(err, pos)
		}
	}
	return nil, Secret{}, &usererr.Error{Msg: "Decryption failed (no vault secrets were found that could decrypt).", Pos: pos}
}

func (v *Vault) decrypt(env *Envelope, secret Secret) ([]byte, error) {
	salt, sum, text, err := env.body()
	if err != nil {
		return nil, err
	}
	k, err := v.derive(secret.Key, salt)
	if err != nil {
		return nil, err
	}
	return k.decrypt(text, sum)
}

// placed gives an error its place.
func placed(err error, pos value.Pos) error {
	var e *usererr.Error
	if errors.As(err, &e) && e.Pos.IsZero() {
		e.Pos = pos
	}
	return err
}

// Encrypt writes plain under secret with the vault id ("" or DefaultID leaves
// it out: format 1.1); salt nil draws one.
func (v *Vault) Encrypt(plain []byte, secret Secret, id string, salt []byte) ([]byte, error) {
	sealed, err := v.Seal(plain, secret, id, salt)
	if err != nil {
		return nil, err
	}
	b := bytes.NewBuffer(make([]byte, 0, sealed.Size()))
	_, err = sealed.WriteTo(b)
	return b.Bytes(), err
}

// EncryptionSecret picks the secret to encrypt with: the first of the id asked
// for, or the first of all when none is.
func EncryptionSecret(secrets []Secret, id string) (Secret, error) {
	if id == "" {
		if len(secrets) == 0 {
			return Secret{}, &usererr.Error{Msg: "A vault password must be specified to encrypt data"}
		}
		return secrets[0], nil
	}
	var known []string
	for _, s := range secrets {
		if s.ID == id {
			return s, nil
		}
		known = append(known, "'"+s.ID+"'")
	}
	return Secret{}, &usererr.Error{Msg: fmt.Sprintf("Did not find a match for --encrypt-vault-id=%s in the known vault-ids [%s]",
		id, strings.Join(known, ", "))}
}
