package plan

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/argon2"

	"volant/controller/report/record"
)

// Key makes the digests of a plan. It depends on the plan's salt and the vault passwords, and on
// nothing that only one controller has. Without a vault password anybody can derive it, so
// the digest of a text that may hold a secret then goes through Argon2id.
// It is safe for concurrent use.
type Key struct {
	salt, key []byte
	secret    bool // it needs a vault password
	// planned is Plan.ByHost of the plan that is applied; nil for a new plan.
	planned map[string]map[string][]*Binding

	mu   sync.Mutex // guards slow, and bounds the memory of Argon2id
	slow map[string]string
}

const (
	slowMark = "$" // begins a digest that went through Argon2id
	nameMark = "@" // see digestWords
)

// NewKey returns the key of a new plan.
func NewKey(vaultPasswords [][]byte) *Key {
	salt := make([]byte, 16)
	_, _ = rand.Read(salt) // never fails, see crypto/rand
	return deriveKey(salt, vaultPasswords)
}

// Key returns the key of the plan's digests. It fails if the plan was made with other vault passwords.
func (p *Plan) Key(vaultPasswords [][]byte) (*Key, error) {
	for _, passwords := range [][][]byte{nil, vaultPasswords} {
		if k := deriveKey(p.Salt, passwords); k.Matches(p.KeyCheck, nil) {
			k.planned = p.ByHost()
			return k, nil
		}
	}
	return nil, errors.New("the vault passwords differ from those that the plan was made with")
}

func deriveKey(salt []byte, passwords [][]byte) *Key {
	k := &Key{salt: salt, key: salt, secret: len(passwords) > 0, slow: map[string]string{}}
	if k.secret {
		sorted := slices.CompactFunc(slices.SortedFunc(slices.Values(passwords), bytes.Compare), bytes.Equal)
		k.key = k.stretch(bytes.Join(sorted, []byte{0}))
	}
	return k
}

// stretch has the parameters that OWASP recommends for passwords.
func (k *Key) stretch(text []byte) []byte { return argon2.IDKey(text, k.salt, 2, 19<<10, 1, 32) }

// Digest returns the digest of text. sensitive says that text may hold a secret.
func (k *Key) Digest(text []byte, sensitive bool) string {
	mac := hmac.New(sha256.New, k.key)
	mac.Write(text)
	sum := mac.Sum(nil)
	if !sensitive || k.secret {
		return base64.RawURLEncoding.EncodeToString(sum[:16])
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	digest, ok := k.slow[string(sum)]
	if !ok {
		digest = slowMark + base64.RawURLEncoding.EncodeToString(k.stretch(sum)[:16])
		k.slow[string(sum)] = digest
	}
	return digest
}

// digestWords is Digest for a host's text whose secrets are the words of source at some places.
// Only those go through Argon2id, and without the host's name, so that many hosts share its cost
// even if each has a word such as /etc/ssl/web1.key. Without places, the whole text is a secret.
//
// The digest begins with the places, and with the name in hexadecimal if those words have it.
func (k *Key) digestWords(host string, text, source []byte, places []int) string {
	if len(places) == 0 {
		return k.Digest(text, true)
	}
	all := words(source)
	var secrets []byte
	for _, i := range places {
		secrets = append(append(secrets, all[i]...), 0)
	}
	form := record.Ranges(places)
	if host != "" && bytes.Contains(secrets, []byte(host)) {
		form += nameMark + hex.EncodeToString([]byte(host))
		secrets = bytes.ReplaceAll(secrets, []byte(host), []byte{1}) // no word has this byte
	}
	// The prefix keeps this value, which must not be stored, apart from the digests that are.
	stretched := k.Digest(append([]byte("\x00words\x00"), secrets...), true)
	return slowMark + form + slowMark + k.Digest(append([]byte(stretched), text...), false)
}

// shuffle sorts names by their digests.
func (k *Key) shuffle(names []string) {
	digests := make(map[string]string, len(names))
	for _, name := range names {
		digests[name] = k.Digest([]byte(name), false)
	}
	slices.SortFunc(names, func(a, b string) int { return strings.Compare(digests[a], digests[b]) })
}

// Matches reports whether digest is that of text.
func (k *Key) Matches(digest string, text []byte) bool { return k.matchesWords(digest, text, text) }

// matchesWords is Matches for a digest that digestWords may have made.
func (k *Key) matchesWords(digest string, text, source []byte) bool {
	return digest == k.digestLike(digest, text, source)
}

// digestForm returns the beginning of a digest, which says how it was made.
func digestForm(digest string) string { return digest[:strings.LastIndex(digest, slowMark)+1] }

// digestLike returns the digest of text that has the form of another digest.
func (k *Key) digestLike(other string, text, source []byte) string {
	rest, slow := strings.CutPrefix(other, slowMark)
	form, _, ofWords := strings.Cut(rest, slowMark)
	if !ofWords {
		return k.Digest(text, slow)
	}
	places, name, _ := strings.Cut(form, nameMark)
	host, _ := hex.DecodeString(name) // a malformed name gives another digest
	return k.digestWords(string(host), text, source, record.Numbers(places, len(words(source))))
}
