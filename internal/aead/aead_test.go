package aead

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"testing"

	"golang.org/x/crypto/chacha20poly1305"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// TestStoredFormatIsNonceCiphertextTag compares each cipher with the primitive that defines its format.
func TestStoredFormatIsNonceCiphertextTag(t *testing.T) {
	key, plain, label := bytes.Repeat([]byte{7}, KeySize), []byte("a secret"), []byte("label")
	derived := must(hkdf.Key(sha256.New, key, []byte("salt"), "purpose", 32))
	for name, c := range map[string]struct {
		Cipher
		reference cipher.AEAD
	}{
		"AES":     {must(NewAES(key)), must(cipher.NewGCM(must(aes.NewCipher(key))))},
		"derived": {must(DeriveAES(key, []byte("salt"), "purpose")), must(cipher.NewGCM(must(aes.NewCipher(derived))))},
		"XChaCha": {must(NewXChaCha(key)), must(chacha20poly1305.NewX(key))},
	} {
		t.Run(name, func(t *testing.T) {
			sealed, ok := bytes.CutPrefix(c.Seal([]byte("head"), plain, label), []byte("head"))
			nonce := sealed[:c.reference.NonceSize()]
			if want := c.reference.Seal(bytes.Clone(nonce), nonce, plain, label); !ok || !bytes.Equal(sealed, want) {
				t.Fatalf("sealed %x, want %x after the existing bytes", sealed, want)
			}
			if bytes.HasPrefix(c.Seal(nil, plain, label), nonce) {
				t.Error("two messages have the same nonce, want different ones")
			}
			if _, err := c.Open(sealed, nil); err == nil {
				t.Error("opened with another label, want an error")
			}
			for _, open := range []func(sealed, label []byte) ([]byte, error){c.Open, c.OpenInPlace} {
				for n := range len(sealed) {
					if _, err := open(bytes.Clone(sealed[:n]), label); err == nil {
						t.Errorf("opened the first %d bytes, want an error", n)
					}
				}
				if got, err := open(sealed, label); err != nil || !bytes.Equal(got, plain) {
					t.Errorf("opened %q, %v, want %q", got, err, plain)
				}
			}
		})
	}
}
