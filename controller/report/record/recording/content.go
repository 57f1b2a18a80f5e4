package recording

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/controller/engine/run"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/wire"
)

// content tracks the files that a run has read. With it, later runs can tell whether a host or the
// project has changed.
type content struct {
	// checkout is the server's checkout, whose path differs for each commit. It may have files outside the project.
	checkout string

	mu    sync.Mutex // guards what follows
	files map[string][sha256.Size]byte
	more  bool // than are kept: then nothing is said about any

	// What follows belongs to the goroutine of the events.
	hosts  map[string]int    // places in the inventory; nil if inputs are not recorded
	inputs map[string][]int  // the hosts that had each part of an events.Outcome.Input
	kept   map[string]string // the first host of each events.Outcome.Kept
}

// Bounds of the files and inputs that are kept. Further inputs are left out.
const (
	maxContent = 20_000
	maxInputs  = 100_000
	maxKept    = 5000
)

// Inputs returns what tasks need to report their input, or nil if it cannot be recorded.
func (c *Recording) Inputs(j *run.Project) *run.Inputs {
	if c == nil || c.off {
		return nil
	}
	if key := digestKey(j); key != nil {
		return &run.Inputs{Key: key, Dir: j.Dir}
	}
	return nil
}

// Event implements events.Callback.
func (c *content) Event(e events.Event) {
	var host, input, target, kept string
	switch e := e.(type) {
	case events.Item:
		host, input, target, kept = e.Host, e.Input, e.Target, e.Kept
	case events.Result:
		host, input, target, kept = e.Host, e.Input, e.Target, e.Kept
	}
	if kept != "" && c.kept[kept] == "" && len(c.kept) < maxKept {
		if c.kept == nil {
			c.kept = map[string]string{}
		}
		c.kept[kept] = host
	}

	name, digest, ok := strings.Cut(input, "/")
	place, known := c.hosts[host]
	if !ok || !known {
		return
	}
	if c.inputs == nil {
		c.inputs = map[string][]int{}
	}
	for _, part := range []string{name, digest, target} {
		if part == "" {
			continue
		}
		if had := c.inputs[part]; had == nil && len(c.inputs) < maxInputs || had != nil && had[len(had)-1] != place {
			c.inputs[part] = append(had, place)
		}
	}
}

// keptFiles returns record.Files.Kept. It leaves out the paths that a record would mask or shorten.
func (c *content) keptFiles(secrets *record.Secrets) (paths []string) {
	for path, host := range c.kept {
		if secrets.Change(wire.Change{Kind: wire.ChangeFile, Name: path}, host).Name == path {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

// read notes a file at its first reading.
func (c *content) read(path string, digest func() [32]byte) {
	c.mu.Lock()
	_, known := c.files[path]
	if !known && len(c.files) >= maxContent {
		c.more, known = true, true
	}
	c.mu.Unlock()
	if known {
		return
	}
	sum := digest()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.files == nil {
		c.files = map[string][sha256.Size]byte{}
	}
	if _, known := c.files[path]; !known {
		c.files[path] = sum
	}
}

// line returns the line about the files of a project. It omits the inventory's sources, whose data
// about each host is recorded separately.
func (c *content) line(key []byte, dir string, sources []string) *record.Files {
	c.mu.Lock()
	defer c.mu.Unlock()
	if key == nil || c.more || len(c.files) == 0 {
		return nil
	}
	out := &record.Files{Files: map[string]string{}, Inputs: map[string]string{}}
	for digest, hosts := range c.inputs {
		out.Inputs[digest] = record.Ranges(hosts)
	}
	for path, sum := range c.files {
		if !ofInventory(path, sources) {
			name := contentName(dir, path)
			if rest, ok := strings.CutPrefix(name, c.checkout+"/"); ok && c.checkout != "" {
				name = "../" + rest
			}
			out.Files[name] = keyed(key, sum[:])
		}
	}
	return out
}

func ofInventory(path string, sources []string) bool {
	return slices.ContainsFunc(sources, func(source string) bool {
		rest, below := strings.CutPrefix(path, strings.TrimSuffix(source, "/")+"/")
		return path == source || below && !strings.Contains("/"+rest, "/group_vars/") && !strings.Contains("/"+rest, "/host_vars/")
	})
}

// contentName is a file's name wherever the project is, and wherever roles and collections
// are installed.
func contentName(dir, path string) string {
	if rel, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(rel) {
		return rel
	}
	for _, parent := range []string{"/ansible_collections/", "/roles/"} {
		if i := strings.LastIndex(path, parent); i >= 0 {
			return path[i+1:]
		}
	}
	return path
}

// keyed returns a keyed digest. With a plain one, short secrets could be guessed.
func keyed(key, text []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write(text)
	return hex.EncodeToString(mac.Sum(nil)[:8])
}
