package undo

import (
	"bytes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"filippo.io/age"
	"golang.org/x/crypto/chacha20poly1305"

	"volant/wire"
)

// dataKey encrypts what one process appends to one log.
type dataKey struct {
	id   uint64
	raw  []byte
	aead cipher.AEAD
}

func newKey() (*dataKey, error) {
	raw := make([]byte, chacha20poly1305.KeySize)
	_, _ = rand.Read(raw) // it never fails
	return keyOf(raw)
}

func keyOf(raw []byte) (*dataKey, error) {
	aead, err := chacha20poly1305.NewX(raw)
	if err != nil {
		return nil, fmt.Errorf("invalid undo key: %w", err)
	}
	return &dataKey{id: keyID(raw), raw: raw, aead: aead}, nil
}

// keyID names a key in the frames that it seals.
func keyID(raw []byte) uint64 {
	sum := sha256.Sum256(raw)
	return binary.BigEndian.Uint64(sum[:])
}

// wrap returns the key as an age file.
func (k *dataKey) wrap(run, host string, recipients []string) ([]byte, error) {
	to, err := age.ParseRecipients(strings.NewReader(strings.Join(recipients, "\n")))
	if err != nil {
		return nil, fmt.Errorf("parsing the undo recipients: %w", err)
	}
	var file bytes.Buffer
	w, err := age.Encrypt(&file, to...)
	if err == nil {
		_, err = w.Write(encode(wire.UndoKey{Run: run, Host: host, Key: k.raw}))
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("encrypting the undo key: %w", err)
	}
	return file.Bytes(), nil
}

// seal appends a random nonce and the encrypted secret to b.
func (k *dataKey) seal(b, secret, plain []byte) []byte {
	var nonce [chacha20poly1305.NonceSizeX]byte
	_, _ = rand.Read(nonce[:]) // it never fails
	b = slices.Grow(b, len(nonce)+len(secret)+chacha20poly1305.Overhead)
	return k.aead.Seal(append(b, nonce[:]...), nonce[:], secret, plain)
}

// unseal decrypts in place.
func (k *dataKey) unseal(sealed, plain []byte) ([]byte, error) {
	const n = chacha20poly1305.NonceSizeX
	if len(sealed) < n {
		return nil, errDamaged
	}
	secret, err := k.aead.Open(sealed[n:n], sealed[:n], sealed[n:], plain)
	if err != nil {
		return nil, errDamaged
	}
	return secret, nil
}
