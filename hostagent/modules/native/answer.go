package native

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/internal/aead"
	"volant/internal/atomicfile"
	"volant/internal/fileio"
)

// maxUnitAnswer bounds what is read of a UnitAnswer.
const maxUnitAnswer = 1 << 20

// UnitAnswer is a file that keeps an answer of systemd or apt for later processes. A worker that
// needed a password ends with its run, and so do its caches in memory.
//
// The file is encrypted with a hash of all that the answer depends on. So an outdated
// answer cannot be read, and the environment of a unit is not on the disk in plain text.
type UnitAnswer struct {
	Path string // empty: there is no cache directory
	key  [sha256.Size]byte
}

// NewUnitAnswer returns the file in cache for a question. state is all that the answer depends on.
func NewUnitAnswer(cache, question, state string) UnitAnswer {
	if cache == "" {
		return UnitAnswer{}
	}
	name := sha256.Sum256([]byte(question))
	file := fmt.Sprintf("%x%02x", name[0]&3, name[1]) // 1,024 files at most
	return UnitAnswer{filepath.Join(cache, "systemd", file), sha256.Sum256(append(name[:], state...))}
}

func (a UnitAnswer) cipher() aead.Cipher {
	c, _ := aead.NewAES(a.key[:]) // the key has a valid length
	return c
}

// Load returns the saved answer, if there is one and it is still valid.
func (a UnitAnswer) Load() (string, bool) {
	var sealed strings.Builder
	if a.Path == "" || fileio.CopyFile(&sealed, a.Path, maxUnitAnswer) != nil {
		return "", false
	}
	text, err := a.cipher().Open([]byte(sealed.String()), nil)
	return string(text), err == nil
}

// Save stores the answer. Errors are ignored.
func (a UnitAnswer) Save(text string) {
	if a.Path != "" && len(text) < maxUnitAnswer-64 && os.MkdirAll(filepath.Dir(a.Path), 0o700) == nil {
		_ = atomicfile.Replace(a.Path, a.cipher().Seal(nil, []byte(text), nil), 0o600) // else systemd is asked again
	}
}
