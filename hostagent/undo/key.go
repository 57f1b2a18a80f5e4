package undo

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"filippo.io/age"

	"volant/internal/aead"
	"volant/wire"
)

// dataKey encrypts what one process appends to one log.
type dataKey struct {
	id     uint64
	raw    []byte
	cipher aead.Cipher
}

func newKey() (*dataKey, error) {
	raw := make([]byte, aead.KeySize)
	_, _ = rand.Read(raw) // it never fails
	return keyOf(raw)
}

func keyOf(raw []byte) (*dataKey, error) {
	cipher, err := aead.NewXChaCha(raw)
	if err != nil {
		return nil, fmt.Errorf("invalid undo key: %w", err)
	}
	return &dataKey{id: keyID(raw), raw: raw, cipher: cipher}, nil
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

// unseal decrypts in place.
func (k *dataKey) unseal(sealed, plain []byte) ([]byte, error) {
	secret, err := k.cipher.OpenInPlace(sealed, plain)
	if err != nil {
		return nil, errDamaged
	}
	return secret, nil
}
