package bootstrap

import (
	"io"
	"strings"
	"sync"

	"volant/internal/lazyregexp"

	"golang.org/x/crypto/ssh"
)

// usedKey records which key logged in: the last one that signed. The agent serves this controller
// only while the host authorizes that key.
type usedKey struct {
	mu     sync.Mutex // guards what follows
	key    ssh.PublicKey
	ends   expiry        // of all keys that signed, since a host may require several
	failed ssh.PublicKey // could not sign; nil: none since failure was called
}

// failure returns the key that failed to sign since the last call, or nil.
func (u *usedKey) failure() ssh.PublicKey {
	u.mu.Lock()
	defer u.mu.Unlock()
	key := u.failed
	u.failed = nil
	return key
}

// watch wraps the signers so that their use is recorded.
func (u *usedKey) watch(signers []ssh.Signer) []ssh.Signer {
	watched := make([]ssh.Signer, len(signers))
	for i, s := range signers {
		w := watchedSigner{Signer: s, used: u}
		switch s := s.(type) {
		case ssh.MultiAlgorithmSigner:
			watched[i] = watchedMulti{watchedAlgorithms{w, s}, s}
		case ssh.AlgorithmSigner:
			watched[i] = watchedAlgorithms{w, s}
		default:
			watched[i] = w
		}
	}
	return watched
}

// last is the key that signed last, nil for none.
func (u *usedKey) last() ssh.PublicKey {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.key
}

// expiry returns when the first of the certificates that signed ends.
func (u *usedKey) expiry() expiry {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.ends
}

// fingerprint returns the key's fingerprint as ssh-keygen prints it, or "" if no key has signed.
func (u *usedKey) fingerprint() string {
	if key := u.last(); key != nil {
		return ssh.FingerprintSHA256(key)
	}
	return ""
}

// watchedSigner records that it has signed. The interfaces of a signer decide which algorithms are
// tried, so each kind has its own wrapper.
type watchedSigner struct {
	ssh.Signer
	used *usedKey
}

func (w watchedSigner) note(err error) {
	w.used.mu.Lock()
	defer w.used.mu.Unlock()
	if err != nil {
		w.used.failed = w.PublicKey()
		return
	}
	w.used.key = w.PublicKey()
	w.used.ends = w.used.ends.earlier(expiryOf(w.used.key))
}

// Sign implements ssh.Signer.
func (w watchedSigner) Sign(rand io.Reader, data []byte) (*ssh.Signature, error) {
	signature, err := w.Signer.Sign(rand, data)
	w.note(err)
	return signature, err
}

type watchedAlgorithms struct {
	watchedSigner
	as ssh.AlgorithmSigner
}

// SignWithAlgorithm implements ssh.AlgorithmSigner.
func (w watchedAlgorithms) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	signature, err := w.as.SignWithAlgorithm(rand, data, algorithm)
	w.note(err)
	return signature, err
}

type watchedMulti struct {
	watchedAlgorithms
	ms ssh.MultiAlgorithmSigner
}

// Algorithms implements ssh.MultiAlgorithmSigner.
func (w watchedMulti) Algorithms() []string { return w.ms.Algorithms() }

var (
	acceptsLine = lazyregexp.New(`(?m)^debug1: Server accepts key: .* (SHA256:[A-Za-z0-9+/]+)`)
	usingLine   = lazyregexp.New(`(?m)^(?:debug1: )?Authenticated to .* using "([^"]+)"`)
)

// usedFingerprint returns the fingerprint of the login key from the output of ssh -v, or "" if no
// key was used. With jump hosts, the last login is the target's.
func usedFingerprint(said string) string {
	said = strings.ReplaceAll(said, "\r", "")
	using := usingLine.FindAllStringSubmatch(said, 8)
	if len(using) == 0 || using[len(using)-1][1] != "publickey" {
		return ""
	}
	if keys := acceptsLine.FindAllStringSubmatch(said, 64); len(keys) > 0 {
		// ssh prints the same fingerprint for a key and its certificate, but the host has
		// other rules for them.
		if last := keys[len(keys)-1]; !acceptsCertificate.MatchString(last[0]) {
			return last[1]
		}
	}
	return ""
}
