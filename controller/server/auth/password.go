package auth

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"
)

// The cost of one hash: two passes over 19 MB, as OWASP recommends where logins compete for memory.
const (
	hashMemory = 19 << 10 // KB
	hashRounds = 2
	hashSize   = 32
	saltSize   = 16
)

// maxConcurrentHashes bounds the memory that logins take together.
const maxConcurrentHashes = 2

// hashWithin is how long a login waits for others.
const hashWithin = 10 * time.Second

// ErrBusy means that a login waited too long for others.
const ErrBusy = InputError("Too many logins are in progress. Try again in a minute.")

var encoding = base64.RawStdEncoding

// hasher computes hashes of passwords, a few at a time.
type hasher struct {
	turns          chan struct{}
	memory, rounds uint32 // of new hashes
}

func newHasher() hasher {
	return hasher{turns: make(chan struct{}, maxConcurrentHashes), memory: hashMemory, rounds: hashRounds}
}

func (h hasher) compute(ctx context.Context, password string, salt []byte, memory, rounds uint32) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, hashWithin)
	defer cancel()
	select {
	case h.turns <- struct{}{}:
		defer func() { <-h.turns }()
	case <-ctx.Done():
		return nil, ErrBusy
	}
	// The same letters can be typed as different characters.
	return argon2.IDKey([]byte(norm.NFC.String(password)), salt, rounds, memory, 1, hashSize), nil
}

// hash returns the stored form of a password.
func (h hasher) hash(ctx context.Context, password string) (string, error) {
	salt := make([]byte, saltSize)
	_, _ = rand.Read(salt) // never fails
	sum, err := h.compute(ctx, password, salt, h.memory, h.rounds)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=1$%s$%s", argon2.Version, h.memory, h.rounds, encoding.EncodeToString(salt), encoding.EncodeToString(sum)), nil
}

// matches reports whether a hash belongs to the password. The empty hash matches none, but takes as long as any other.
func (h hasher) matches(ctx context.Context, hash, password string) (bool, error) {
	if len(password) > maxPassword {
		password = password[:maxPassword] // longer than any accepted password
		hash = ""
	}
	salt, sum := make([]byte, saltSize), make([]byte, hashSize)
	memory, rounds := h.memory, h.rounds
	if hash != "" {
		parts := strings.Split(hash, "$")
		if len(parts) != 6 || parts[1] != "argon2id" {
			return false, fmt.Errorf("the password hash has an unexpected format")
		}
		var err error
		if _, err = fmt.Sscanf(parts[3], "m=%d,t=%d,p=1", &memory, &rounds); err == nil {
			salt, err = encoding.DecodeString(parts[4])
		}
		if err == nil {
			sum, err = encoding.DecodeString(parts[5])
		}
		if err != nil {
			return false, fmt.Errorf("reading the password hash: %w", err)
		}
	}
	got, err := h.compute(ctx, password, salt, memory, rounds)
	if err != nil {
		return false, err
	}
	return subtle.ConstantTimeCompare(got, sum) == 1 && hash != "", nil
}
