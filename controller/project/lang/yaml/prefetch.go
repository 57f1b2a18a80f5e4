package yaml

import (
	"bytes"
	"os"
	"sync"

	"volant/internal/source"
)

// maxPrefetch is the size of the largest file that is parsed before it is known to be needed.
const maxPrefetch = 1 << 20

// prefetched is a file that was parsed before it was asked for.
type prefetched struct {
	once sync.Once // fills what follows
	data []byte
	v    any // nil: it has to be parsed again
}

// Prefetch parses a file that will probably be loaded. It has no effect but speed: it decrypts
// nothing and reports nothing, and its result is used only if the file is still the same.
func (f *Files) Prefetch(path string) {
	if f.NoFastPaths {
		return
	}
	p := f.prefetchedAt(path)
	p.once.Do(func() {
		if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() || st.Size() > maxPrefetch {
			return
		}
		data, err := source.Read(f.Done, path, maxPrefetch)
		if err != nil || IsEncrypted(data) {
			return
		}
		var said notes
		if v, err := Load(data, f.options(path, false, &said)); err == nil && len(said) == 0 {
			p.data, p.v = data, v
		}
	})
}

func (f *Files) prefetchedAt(path string) *prefetched {
	f.mu.Lock()
	defer f.mu.Unlock()
	p := f.prefetched[path]
	if p == nil {
		if f.prefetched == nil {
			f.prefetched = map[string]*prefetched{}
		}
		p = &prefetched{}
		f.prefetched[path] = p
	}
	return p
}

// takePrefetched returns what Prefetch made of a file with that content, or nil. It waits for
// a Prefetch that is under way; later ones do nothing.
func (f *Files) takePrefetched(path string, data []byte) any {
	p := f.prefetchedAt(path)
	p.once.Do(func() {})
	f.mu.Lock()
	defer f.mu.Unlock()
	v, same := p.v, bytes.Equal(p.data, data)
	p.v, p.data = nil, nil
	if !same {
		return nil
	}
	return v
}
