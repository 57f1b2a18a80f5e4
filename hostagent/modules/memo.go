package modules

import (
	"fmt"
	"os"
	"sync"

	"volant/hostagent/hostenv"
	"volant/internal/fileid"
)

// memo caches one answer while its key, which describes all its inputs, stays the same.
type memo[T any] struct {
	mu    sync.Mutex // guards what follows, and is held while the answer is found
	key   string     // empty: there is no answer
	value T
}

func (m *memo[T]) get(key string, find func() (T, error)) (T, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if key != "" && key == m.key {
		return m.value, nil
	}
	v, err := find()
	if err == nil {
		m.key, m.value = key, v
	}
	return v, err
}

func (m *memo[T]) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.key = ""
}

// identity describes a version of a file in the key of a cache. It never repeats for a file that
// has not settled.
func identity(st os.FileInfo) string { return fmt.Sprint(fileid.Of(st).Key()) }

// forgetHost empties the caches of what was read from the host's files. It is called before each
// module that runs without fast paths.
func forgetHost() {
	for _, cache := range []interface{ forget() }{&dpkg, &aptPackages, &aptMoved, &aptAccepts, &rpmDB, &rpmFacts, &archived, &parsableLocale, users, groups} {
		cache.forget()
	}
	hostenv.Forget()
}

// answers is the directory for answers that later processes use; empty if there is none.
func (e *Env) answers() string {
	if e.NoFastPaths {
		return ""
	}
	return e.Cache
}

// unwrapped hands back if one of the programs, which the native module skips or runs where the
// Python module does not, may be a wrapper.
func (e *Env) unwrapped(names ...string) error {
	for _, name := range names {
		if bin, ok := e.binPath(name); ok && !hostenv.SystemBinary(bin) {
			return handBack("%s may be a wrapper", bin)
		}
	}
	return nil
}
