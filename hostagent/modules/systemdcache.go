package modules

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/dbus"
	"volant/internal/atomicfile"
	"volant/internal/fileio"
)

// maxUnitAnswer bounds what is read of a unitAnswer.
const maxUnitAnswer = 1 << 20

// unitAnswer is a file that keeps an answer of systemd for later processes. A worker that
// needed a password ends with its run, and so do its caches in memory.
//
// The file is encrypted with a hash of all that the answer depends on. So an outdated
// answer cannot be read, and the environment of a unit is not on the disk in plain text.
type unitAnswer struct {
	path string // empty: there is no cache directory
	key  [sha256.Size]byte
}

func newUnitAnswer(cache, question, state string) unitAnswer {
	if cache == "" {
		return unitAnswer{}
	}
	name := sha256.Sum256([]byte(question))
	file := fmt.Sprintf("%x%02x", name[0]&3, name[1]) // 1,024 files at most
	return unitAnswer{filepath.Join(cache, "systemd", file), sha256.Sum256(append(name[:], state...))}
}

func (a unitAnswer) aead() cipher.AEAD {
	block, _ := aes.NewCipher(a.key[:])            // the key has a valid length
	aead, _ := cipher.NewGCMWithRandomNonce(block) // the block is AES
	return aead
}

func (a unitAnswer) load() (string, bool) {
	var sealed strings.Builder
	if a.path == "" || fileio.CopyFile(&sealed, a.path, maxUnitAnswer) != nil {
		return "", false
	}
	text, err := a.aead().Open(nil, nil, []byte(sealed.String()), nil)
	return string(text), err == nil
}

func (a unitAnswer) save(text string) {
	if a.path != "" && os.MkdirAll(filepath.Dir(a.path), 0o700) == nil {
		_ = atomicfile.Replace(a.path, a.aead().Seal(nil, nil, []byte(text), nil), 0o600) // else systemd is asked again
	}
}

// answer is the file for the output of a unit with these properties. Of a counter it only
// matters whether it is set.
func (k shownKey) answer(cache string, p dbus.Properties) unitAnswer {
	state := fmt.Appendf(nil, "%q", k)
	for _, name := range slices.Sorted(maps.Keys(p)) {
		v := p[name]
		if _, set := counted(v); set && counters[name] {
			v = ""
		}
		state = fmt.Appendf(state, "%s %d %s", name, len(v), v)
	}
	return newUnitAnswer(cache, "show "+k.unit, string(state))
}

// loadShown returns the output that an earlier process saved, or nil.
func loadShown(cache string, k shownKey, now dbus.Properties) *shownUnit {
	text, ok := k.answer(cache, now).load()
	if !ok {
		return nil
	}
	s := &shownUnit{properties: maps.Clone(now), lines: strings.Split(text, "\n")}
	for name := range counters {
		if _, set := counted(now[name]); set {
			s.properties[name] = "" // the text has an older value
		}
	}
	return s
}
