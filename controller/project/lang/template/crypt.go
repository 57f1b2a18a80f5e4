package template

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"strings"

	"github.com/go-crypt/x/bcrypt"
	"github.com/go-crypt/x/crypt"
	"github.com/go-crypt/x/yescrypt"

	"volant/controller/project/lang/jinja"
	"volant/internal/py/value"
)

// maxCryptPassword is the length from which libxcrypt refuses a password.
const maxCryptPassword = 512

// cryptPassword hashes secret as ansible-core does with libxcrypt. Unlike passlib, it takes the salt as
// random input and encodes it, so the same salt gives another hash. salt, size, rounds and ident may be nil.
func cryptPassword(c *jinja.Context, s scheme, secret, salt, size, rounds, ident any) (any, error) {
	seed, err := s.cryptSeed(c, salt, size)
	if err != nil {
		return nil, err
	}
	n := int64(s.rounds)
	if truth(c, rounds) {
		var ok bool
		if n, ok = value.ToInt(rounds); !ok {
			return nil, value.TypeErrorf("argument 2: TypeError: '%s' object cannot be interpreted as an integer", lazyName(rounds))
		}
	}
	id := s.ident
	if truth(c, ident) {
		id = value.Str(ident)
	}
	hash := cryptMethod(id, n, seed)
	if hash == nil {
		return nil, failBy(errors.New("crypt_gensalt failed: unable to generate salt"), "Failed to generate salt for '%s' algorithm", s.name)
	}
	pass, err := text(c, secret)
	if err != nil {
		return nil, err
	}
	pass, _, _ = strings.Cut(pass, "\x00")
	if len(pass) >= maxCryptPassword {
		return nil, failBy(errors.New("crypt failed: invalid salt or unsupported algorithm"), "crypt does not support '%s' algorithm", s.name)
	}
	return hash([]byte(pass))
}

// cryptSeed returns the bytes that the salt is made of: the given text, or random ones.
func (s scheme) cryptSeed(c *jinja.Context, salt, size any) ([]byte, error) {
	if size != nil && !value.IsInt(size) {
		return nil, value.TypeErrorf("salt_size must be an integer")
	}
	n, _ := value.ToInt(size)
	if n == 0 {
		n = int64(s.saltSize)
	}
	if err := s.checkSaltSize(n); err != nil {
		return nil, err
	}
	if !truth(c, salt) {
		if n < 0 {
			return nil, value.ValueErrorf("negative argument not allowed")
		}
		seed := make([]byte, n)
		rand.Read(seed)
		return seed, nil
	}
	given, ok := value.Text(salt)
	switch {
	case value.IsNumber(salt):
		return nil, value.TypeErrorf("'%s' object is not iterable", value.TypeName(salt))
	case !ok || strings.Trim(given, saltChars) != "":
		return nil, failf("invalid characters in salt")
	}
	return []byte(given), s.checkSaltSize(int64(len(given)))
}

func (s scheme) checkSaltSize(n int64) error {
	switch {
	case s.saltMin == s.saltMax && n != int64(s.saltMax):
		return failf("invalid salt size supplied (%d), expected %d", n, s.saltMax)
	case n > int64(s.saltMax):
		return failf("invalid salt size supplied (%d), expected at most %d", n, s.saltMax)
	}
	return nil
}

// cryptMethod returns the hash function for an identifier such as "6", or nil if libxcrypt rejects
// the identifier, the cost or the seed. A cost of 0 is the method's default.
func cryptMethod(id string, cost int64, seed []byte) func(pass []byte) (string, error) {
	if len(seed) < 3 {
		return nil
	}
	// Whole groups of three bytes are encoded, and never the last byte.
	salt := yescrypt.Encode64(seed[:min((len(seed)-1)/3*3, 12)])
	switch id {
	case "1":
		if cost != 0 {
			return nil
		}
		salt = salt[:min(len(salt), 8)]
		return func(pass []byte) (string, error) {
			return fmt.Sprintf("$1$%s$%s", salt, crypt.KeyMD5Crypt(pass, salt)), nil
		}
	case "5", "6":
		if cost < 0 { // libxcrypt would take it for the maximum, and run for minutes
			return nil
		}
		if cost == 0 {
			cost = 5000
		}
		cost = min(max(cost, 1000), 999999999)
		digest := sha512.New
		if id == "5" {
			digest = sha256.New
		}
		return func(pass []byte) (string, error) {
			return fmt.Sprintf("$%s$%s%s$%s", id, roundsText(cost), salt, crypt.KeySHACrypt(digest, pass, salt, int(cost))), nil
		}
	case "2a", "2b", "2y":
		if len(seed) < 16 || cost < 4 || cost > 31 {
			return nil
		}
		return func(pass []byte) (string, error) {
			key, err := bcrypt.Key(pass[:min(len(pass), 72)], seed[:16], int(cost))
			return fmt.Sprintf("$%s$%02d$%s%s", id, cost, bcrypt.Base64Encode(seed[:16]), key), err
		}
	case "y":
		costs := []string{"j75", "j85", "j7T", "j8T", "j9T", "jAT", "jBT", "jCT", "jDT", "jET", "jFT"}
		if len(seed) < 16 || cost < 1 || cost > int64(len(costs)) {
			return nil
		}
		return func(pass []byte) (string, error) {
			hash, err := yescrypt.Hash(pass, fmt.Appendf(nil, "$y$%s$%s", costs[cost-1], yescrypt.Encode64(seed)))
			return string(hash), err
		}
	}
	return nil
}
