package secrets

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
)

// digestLength is the number of bytes that a digest keeps.
const digestLength = 12

// Digest identifies the value of a secret that the project may use. Its key is among the sealed
// secrets and no run gets it, so a digest cannot be used to guess the value.
func (s *Store) Digest(ctx context.Context, project, name string) (string, error) {
	text, err := s.Read(ctx, project, name)
	if err != nil {
		return "", err
	}
	key, err := s.identity(digestKeyName(project))
	if err != nil {
		return "", err
	}
	return digestOf(key, name, text), nil
}

// AnswersDigest is like Digest, but for the text of secret answers to prompts.
func (s *Store) AnswersDigest(project, text string) (string, error) {
	key, err := s.identity(digestKeyName(project))
	if err != nil {
		return "", err
	}
	return digestOf(key, "", text), nil // no secret has an empty name
}

func digestKeyName(project string) string { return undoPrefix + project + "/digests" }

func digestOf(key, name, text string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(name + "\x00" + text))
	return hex.EncodeToString(mac.Sum(nil)[:digestLength])
}

// SealedVersion returns a value that changes with the sealed secrets. It decrypts nothing.
func (s *Store) SealedVersion() [sha256.Size]byte {
	encrypted, _ := s.sealed.load() // their loss is a change too
	return sha256.Sum256(encrypted)
}
