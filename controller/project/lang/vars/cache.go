package vars

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"volant/controller/project/usererr"
	"volant/internal/atomicfile"
	"volant/internal/py/value"
)

// Cache keeps facts between runs. It is called by one goroutine at a time for
// a host.
type Cache interface {
	// Get returns the facts of a host, or nil.
	Get(host string) *value.Dict
	Set(host string, facts *value.Dict)
	Delete(host string)
}

// JSONFiles is ansible-core's jsonfile cache: a file per host, which either
// program reads. What it holds is JSON in JSON.
type JSONFiles struct {
	Dir     string
	Prefix  string
	Timeout time.Duration // 0 keeps them for ever
	Sink    usererr.Sink
	// Plain is persist_metadata=false: a file has the host's name and holds the facts as they are.
	Plain bool
	// Before219 is the format of ansible-core 2.16 to 2.18: Plain, with sorted keys. A host without
	// such a file gets the facts of its file in the later format.
	Before219 bool
	// HashNames replaces a name that is unsafe as a file name with its hash.
	HashNames bool
	// KeepCorrupt leaves a file that cannot be decoded in place.
	KeepCorrupt bool
}

var _ Cache = (*JSONFiles)(nil)

const (
	maxFacts = 64 << 20 // of a cached file
	// schema begins the names of files, so that other releases of ansible-core
	// with another form have their own beside them; payload is the only key.
	schema  = "s1_"
	payload = "__payload__"
)

func (c *JSONFiles) path(host string) (string, bool) {
	key := host
	if !c.Plain && !c.Before219 {
		key = schema + host
	}
	if c.HashNames && (strings.ContainsAny(key, "/<>|") || strings.Contains(key, "..")) {
		sum := fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
		key = sum[:min(max(utf8.RuneCountInString(key), 12), len(sum))]
	}
	name := c.Prefix + key
	if host == "" || strings.ContainsRune(name, filepath.Separator) || name == "." || name == ".." {
		return "", false
	}
	return filepath.Join(c.Dir, name), true
}

// later returns the same cache in the format of ansible-core 2.19.
func (c *JSONFiles) later() *JSONFiles {
	later := *c
	later.Before219, later.Plain = false, false
	return &later
}

// Get implements Cache.
func (c *JSONFiles) Get(host string) *value.Dict {
	facts := c.read(host)
	switch {
	case !c.Before219:
		return facts
	case facts == nil:
		return c.later().read(host)
	}
	unwrapEntries(facts)
	return facts
}

func (c *JSONFiles) read(host string) *value.Dict {
	path, ok := c.path(host)
	if !ok {
		return nil
	}
	st, err := os.Stat(path)
	if err != nil || st.Size() > maxFacts {
		return nil
	}
	if c.Timeout > 0 && time.Since(st.ModTime()) > c.Timeout {
		return nil
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	v, err := decodeFacts(b, c.Plain || c.Before219)
	if err != nil && c.KeepCorrupt {
		usererr.Warn(c.Sink, "The cached facts in %s cannot be read: %s", path, err)
		return nil
	}
	if err != nil {
		usererr.Warn(c.Sink, "error in 'jsonfile' cache plugin while trying to read %s : b%s. Most likely a corrupt file, so erasing and failing.", path, value.Repr(err.Error()))
		_ = os.Remove(path)
		return nil
	}
	return v
}

// Set implements Cache.
func (c *JSONFiles) Set(host string, facts *value.Dict) {
	path, ok := c.path(host)
	if !ok {
		return
	}
	if err := c.write(path, facts); err != nil {
		usererr.Warn(c.Sink, "error in 'jsonfile' cache plugin while trying to write to '%s' : %s", path, err)
	}
}

func (c *JSONFiles) write(path string, facts *value.Dict) error {
	if err := os.MkdirAll(c.Dir, 0o777); err != nil {
		return err
	}
	if c.Before219 {
		facts, _ = sortedData(facts).(*value.Dict)
	}
	b, err := encodeFacts(facts, c.Plain || c.Before219)
	if err != nil {
		return err
	}
	return atomicfile.Replace(path, b, 0o644) // whoever shares the cache reads it
}

// Delete implements Cache.
func (c *JSONFiles) Delete(host string) {
	if path, ok := c.path(host); ok {
		_ = os.Remove(path)
	}
	if c.Before219 { // or Get would return the facts of that file
		c.later().Delete(host)
	}
}
