// Package aead encrypts and authenticates stored data. A sealed message is a random nonce, the
// ciphertext and the tag, in that order.
package aead

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"slices"

	"golang.org/x/crypto/chacha20poly1305"
)

// KeySize is the length of a key in bytes.
const KeySize = 32

var errShort = errors.New("the encrypted data is shorter than its nonce")

// Cipher seals and opens messages with one key. It is safe for concurrent use.
type Cipher struct {
	aead cipher.AEAD // for AES, its nonce size is 0: it adds and removes the nonce itself
}

// NewAES returns an AES-GCM cipher.
func NewAES(key []byte) (Cipher, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return Cipher{}, err
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	return Cipher{gcm}, err
}

// DeriveAES returns an AES-GCM cipher whose key is derived from a secret with HKDF-SHA256.
func DeriveAES(secret, salt []byte, purpose string) (Cipher, error) {
	key, err := hkdf.Key(sha256.New, secret, salt, purpose, KeySize)
	if err != nil {
		return Cipher{}, err
	}
	return NewAES(key)
}

// NewXChaCha returns an XChaCha20-Poly1305 cipher.
func NewXChaCha(key []byte) (Cipher, error) {
	x, err := chacha20poly1305.NewX(key)
	return Cipher{x}, err
}

// Seal appends the sealed message to dst, which must not overlap plain. label is authenticated but not stored.
func (c Cipher) Seal(dst, plain, label []byte) []byte {
	n := c.aead.NonceSize()
	if n == 0 {
		return c.aead.Seal(dst, nil, plain, label)
	}
	start := len(dst)
	dst = slices.Grow(dst, n+len(plain)+c.aead.Overhead())[:start+n]
	_, _ = rand.Read(dst[start:]) // it never fails
	return c.aead.Seal(dst, dst[start:], plain, label)
}

// Open decrypts a message that was sealed with the same key and label.
func (c Cipher) Open(sealed, label []byte) ([]byte, error) {
	n := c.aead.NonceSize()
	if len(sealed) < n {
		return nil, errShort
	}
	return c.aead.Open(nil, sealed[:n], sealed[n:], label)
}

// OpenInPlace is like Open, but overwrites sealed instead of allocating.
func (c Cipher) OpenInPlace(sealed, label []byte) ([]byte, error) {
	n := c.aead.NonceSize()
	if len(sealed) < n {
		return nil, errShort
	}
	return c.aead.Open(sealed[n:n], sealed[:n], sealed[n:], label)
}
