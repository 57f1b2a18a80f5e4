package files

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
)

// The states of a list of keys have a digest of each line. They identify a list that 0.3.0 restored without its
// revoked keys, so that --restore-credentials can complete it.

// keyLine has the digests of a line and of its key, which is 0 if it has none.
type keyLine struct {
	_         struct{} `cbor:",toarray"`
	Text, Key uint64
}

func keyLines(content []byte) (lines []keyLine) {
	short := func(s string) uint64 {
		sum := sha256.Sum256([]byte(s))
		return binary.BigEndian.Uint64(sum[:]) | 1
	}
	for line := range strings.Lines(string(content)) {
		l := keyLine{Text: short(line)}
		if key := keyOf(line); key != "" {
			l.Key = short(key)
		}
		lines = append(lines, l)
	}
	return lines
}

// keys returns the digests of the file's keys, and 0.
func (f *file) keys() map[uint64]bool {
	keys := map[uint64]bool{0: true}
	for _, l := range f.Lines {
		keys[l.Key] = true
	}
	return keys
}

// lacksKeysOf reports whether o has a key that f has not.
func (f *file) lacksKeysOf(o *file) bool {
	keys := f.keys()
	return slices.ContainsFunc(o.Lines, func(l keyLine) bool { return !keys[l.Key] })
}

// Withheld reports whether now is the list of authorized keys old, without some keys that one of the later states lacks.
func Withheld(now, old resource.State, later []resource.State) bool {
	f, _ := decode(now)
	o, _ := decode(old)
	if !f.Keys || !o.Keys || f.Size > maxKeyFile || !f.lacksKeysOf(o) {
		return false
	}
	a, b := f.node, o.node
	a.Size, a.Digest, b.Size, b.Digest = 0, nil, 0, nil
	present, survivors := f.keys(), o.keys()
	for _, s := range later {
		if l, _ := decode(s); l.Keys && l.Size <= maxKeyFile || !l.exists() {
			keys := l.keys()
			for key := range survivors {
				survivors[key] = survivors[key] && keys[key]
			}
		}
	}
	kept := slices.DeleteFunc(o.Lines, func(l keyLine) bool { return !present[l.Key] && !survivors[l.Key] })
	return bytes.Equal(encode(a), encode(b)) && slices.Equal(kept, f.Lines)
}
