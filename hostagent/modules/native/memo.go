package native

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"volant/hostagent/hostenv"
	"volant/internal/fileid"
)

// Memo caches one answer while its key, which describes all its inputs, stays the same.
type Memo[T any] struct {
	mu    sync.Mutex // guards what follows, and is held while the answer is found
	key   string     // empty: there is no answer
	age   uint64     // hostAge when the answer was found
	value T
}

// Get returns the answer for key, and calls find if it is not cached. An empty key is never cached.
func (m *Memo[T]) Get(key string, find func() (T, error)) (T, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	age := hostAge.Load()
	if key != "" && key == m.key && age == m.age {
		return m.value, nil
	}
	v, err := find()
	if err == nil {
		m.key, m.age, m.value = key, age, v
	}
	return v, err
}

// Identity describes a version of a file in the key of a cache. It never repeats for a file that
// has not settled.
func Identity(st os.FileInfo) string { return fmt.Sprint(fileid.Of(st).Key()) }

// hostAge counts the calls of forgetHost. A memo discards an answer from before the last one.
var hostAge atomic.Uint64

// forgetHost empties the caches of what was read from the host's files. It is called before each
// module that runs without fast paths.
func forgetHost() {
	hostAge.Add(1)
	Users.forget()
	Groups.forget()
	hostenv.Forget()
}

// Answers is the directory for answers that later processes use; empty if there is none.
func (e *Env) Answers() string {
	if e.NoFastPaths {
		return ""
	}
	return e.Cache
}

// Unwrapped hands back if one of the programs, which the native module skips or runs where the
// Python module does not, may be a wrapper.
func (e *Env) Unwrapped(names ...string) error {
	for _, name := range names {
		if bin, ok := e.BinPath(name); ok && !hostenv.SystemBinary(bin) {
			return HandBack("%s may be a wrapper", bin)
		}
	}
	return nil
}

// Identities returns a cache key with the identity of each file, which also covers missing files.
func Identities(paths []string) string {
	var b strings.Builder
	for _, p := range paths {
		b.WriteString(p)
		if info, err := os.Stat(p); err == nil {
			b.WriteString(" " + Identity(info))
		}
		b.WriteByte('\n')
	}
	return b.String()
}
