package vault

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"

	"volant/controller/project/usererr"
)

const (
	iterations = 10000
	keyLength  = 32
	saltLength = 32
)

// errWrongKey says that a secret does not open the data; another may.
var errWrongKey = errors.New("HMAC verification failed: Signature did not match digest.") //nolint:staticcheck // ansible-core's text

// keys are what is derived from a password and a salt.
type keys struct {
	block    cipher.Block
	hmac, iv []byte
}

func (v *Vault) derive(password, salt []byte) (*keys, error) {
	id := string(password) + "\x00" + string(salt)
	v.mu.Lock()
	k := v.keys[id]
	v.mu.Unlock()
	if k != nil {
		return k, nil
	}
	raw, err := pbkdf2.Key(sha256.New, string(password), salt, iterations, 2*keyLength+aes.BlockSize)
	if err != nil {
		return nil, fmt.Errorf("deriving the vault key: %w", err)
	}
	block, err := aes.NewCipher(raw[:keyLength])
	if err != nil {
		return nil, fmt.Errorf("creating the vault cipher: %w", err)
	}
	k = &keys{block, raw[keyLength : 2*keyLength], raw[2*keyLength:]}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.keys == nil {
		v.keys = map[string]*keys{}
	}
	v.keys[id] = k
	return k, nil
}

// decrypt checks a ciphertext and turns it into its text, in place.
func (k *keys) decrypt(text, sum []byte) ([]byte, error) {
	mac := hmac.New(sha256.New, k.hmac)
	mac.Write(text)
	if !hmac.Equal(mac.Sum(nil), sum) {
		return nil, errWrongKey
	}
	cipher.NewCTR(k.block, k.iv).XORKeyStream(text, text)
	n := len(text)
	if n == 0 || n%aes.BlockSize != 0 {
		return nil, errors.New("Invalid padding bytes.") //nolint:staticcheck // ansible-core's text
	}
	pad := int(text[n-1])
	if pad == 0 || pad > aes.BlockSize || !bytes.Equal(text[n-pad:], bytes.Repeat([]byte{byte(pad)}, pad)) {
		return nil, errors.New("Invalid padding bytes.") //nolint:staticcheck // ansible-core's text
	}
	return text[:n-pad], nil
}

// padding is the number of bytes that complete the last block of a text.
func padding(plain []byte) int { return aes.BlockSize - len(plain)%aes.BlockSize }

// encrypt yields the ciphertext of a text in pieces, each valid until the next.
func (k *keys) encrypt(plain []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		stream, pad := cipher.NewCTR(k.block, k.iv), padding(plain)
		out := make([]byte, min(len(plain)+pad, pieceSize))
		for _, part := range [][]byte{plain, bytes.Repeat([]byte{byte(pad)}, pad)} {
			for piece := range slices.Chunk(part, pieceSize) {
				stream.XORKeyStream(out, piece)
				if !yield(out[:len(piece)]) {
					return
				}
			}
		}
	}
}

// Seal is Encrypt for a text that may be large.
func (v *Vault) Seal(plain []byte, secret Secret, id string, salt []byte) (*Sealed, error) {
	if IsEncrypted(plain) {
		return nil, &usererr.Error{Msg: "input is already encrypted"}
	}
	if salt == nil {
		salt = make([]byte, saltLength)
		if _, err := rand.Read(salt); err != nil {
			return nil, fmt.Errorf("drawing a salt: %w", err)
		}
	} else if len(salt) == 0 {
		return nil, &usererr.Error{Msg: "Empty or invalid salt passed to encrypt()"}
	}
	k, err := v.derive(secret.Key, salt)
	if err != nil {
		return nil, err
	}
	mac := hmac.New(sha256.New, k.hmac)
	for piece := range k.encrypt(plain) {
		mac.Write(piece)
	}
	s := &Sealed{header: header + ";1.1;AES256\n", fields: fmt.Appendf(nil, "%x\n%x\n", salt, mac.Sum(nil)), plain: plain, keys: k}
	if id != "" && id != DefaultID {
		s.header = header + ";1.2;AES256;" + id + "\n"
	}
	return s, nil
}
