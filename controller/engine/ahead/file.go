package ahead

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/internal/aead"
	"volant/internal/atomicfile"
	"volant/internal/compress"
	"volant/wire/frame"
)

// Limits of the files.
const (
	maxFile   = 64 << 20 // bytes of one, decoded
	keptFiles = 100
	keptFor   = 30 * 24 * time.Hour
	suffix    = ".ahead"
)

// contents is the data of a file, which is stored compressed and encrypted: the requests of each host.
// Requests that hosts share are stored once.
type contents struct {
	Requests []keptRequest `cbor:"1,keyasint,omitempty"`
	Lists    [][]uint32    `cbor:"2,keyasint,omitempty"` // in turn: place in Requests, place in keptHost.Agents
	Hosts    []keptHost    `cbor:"3,keyasint,omitempty"`
}

type keptRequest struct {
	Body     []byte `cbor:"1,keyasint"`
	Password bool   `cbor:"2,keyasint,omitempty"`
	Acts     bool   `cbor:"3,keyasint,omitempty"`
	Base     uint32 `cbor:"4,keyasint,omitempty"` // 1 + its place in Requests, which is earlier
	Prefix   uint32 `cbor:"5,keyasint,omitempty"`
	Suffix   uint32 `cbor:"6,keyasint,omitempty"`
}

type keptHost struct {
	Name   string   `cbor:"1,keyasint"`
	Agents [][]byte `cbor:"2,keyasint"`
	List   uint32   `cbor:"3,keyasint"` // place in Lists
}

// File returns the path of the file that stores the requests of a run. words identify the run: its
// playbooks and the options that affect its requests.
func File(dir string, words ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(words, "\x00") + "\x002")) // releases before 0.4.0 cannot read requests with a base
	return filepath.Join(dir, hex.EncodeToString(sum[:16])+suffix)
}

// sealer returns the cipher for the files. Its key is derived from the controller's key.
func sealer(key ed25519.PrivateKey) (aead.Cipher, error) {
	return aead.DeriveAES(key.Seed(), nil, "volant requests of the last run")
}

// load reads a file. An unreadable file is treated as missing, which only costs time.
func load(path string, key ed25519.PrivateKey) *contents {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > maxFile {
		return &contents{}
	}
	sealed, err := os.ReadFile(path)
	if err != nil {
		return &contents{}
	}
	cipher, err := sealer(key)
	if err != nil {
		return &contents{}
	}
	plain, err := cipher.Open(sealed, nil)
	if err == nil {
		plain, err = compress.Decode(plain, maxFile)
	}
	c := &contents{}
	if err != nil || frame.Unmarshal(plain, c) != nil {
		return &contents{}
	}
	return c
}

// fill assigns the requests in the file to their hosts.
func (r *Run) fill(last *contents) {
	requests := make([]*request, len(last.Requests))
	for i, k := range last.Requests {
		q := &request{own: k.Body, prefix: k.Prefix, suffix: k.Suffix, password: k.Password, actedBefore: k.Acts}
		if k.Base > 0 {
			if int(k.Base) > i || requests[k.Base-1].base != nil || int(max(k.Prefix, k.Suffix)) > len(requests[k.Base-1].own) {
				return
			}
			q.base = requests[k.Base-1]
		}
		requests[i] = q
		r.add(q, q.sum(r.seed))
	}
	r.lastHosts = len(last.Hosts)
	for _, k := range last.Hosts {
		if int(k.List) >= len(last.Lists) {
			continue
		}
		h := newHost(r)
		list := last.Lists[k.List]
		agents := make([]string, len(k.Agents))
		for i, key := range k.Agents {
			agents[i] = string(key)
		}
		h.last = make([]step, 0, min(len(list)/2, maxSteps))
		for i := 0; i+1 < len(list) && len(h.last) < maxSteps; i += 2 {
			if int(list[i]) < len(requests) && int(list[i+1]) < len(k.Agents) {
				h.last = append(h.last, step{requests[list[i]], agents[list[i+1]]})
			}
		}
		r.hosts[k.Name] = h
	}
}

// kept returns the requests to store for a host: those of this run, or those of the last run if the
// host was not in this one or did not get further.
func (h *Host) kept() []step {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.made) <= len(h.last) && slices.Equal(h.made, h.last[:len(h.made)]) {
		return h.last
	}
	return h.made
}

// Save stores the requests of this run for the next one. It does not rewrite the file if they are
// unchanged.
func (r *Run) Save() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	names := make([]string, 0, len(r.hosts))
	same := len(r.hosts) == r.lastHosts
	for name, h := range r.hosts {
		names = append(names, name)
		same = same && slices.Equal(h.kept(), h.last) && !slices.ContainsFunc(h.last, func(s step) bool { return s.acts.Load() != s.actedBefore })
	}
	if same {
		return nil
	}
	slices.Sort(names)
	plain, err := frame.Marshal(r.collect(names))
	if err != nil {
		return fmt.Errorf("saving the read-ahead requests: %w", err)
	}
	if len(plain) > maxFile {
		return fmt.Errorf("saving the read-ahead requests: %d bytes exceed the limit of %d", len(plain), maxFile)
	}
	cipher, err := sealer(r.opt.Key)
	if err != nil {
		return fmt.Errorf("saving the read-ahead requests: %w", err)
	}
	dir := filepath.Dir(r.opt.File)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("saving the read-ahead requests: %w", err)
	}
	prune(dir, time.Now())
	return atomicfile.Write(r.opt.File, cipher.Seal(nil, compress.Encode(plain), nil), atomicfile.Options{Mode: 0o600})
}

// collect builds the contents of the file.
func (r *Run) collect(names []string) *contents {
	c := &contents{}
	requests, lists := map[*request]uint32{}, map[string]uint32{}
	var place func(q *request) uint32
	place = func(q *request) uint32 {
		if at, ok := requests[q]; ok {
			return at
		}
		k := keptRequest{Body: q.own, Password: q.password, Acts: q.acts.Load(), Prefix: q.prefix, Suffix: q.suffix}
		if q.base != nil {
			k.Base = 1 + place(q.base)
		}
		requests[q] = uint32(len(c.Requests))
		c.Requests = append(c.Requests, k)
		return requests[q]
	}
	for _, name := range names {
		k := keptHost{Name: name}
		var list []uint32
		for _, s := range r.hosts[name].kept() {
			at := place(s.request)
			agent := slices.IndexFunc(k.Agents, func(b []byte) bool { return bytes.Equal(b, []byte(s.agent)) })
			if agent < 0 {
				agent = len(k.Agents)
				k.Agents = append(k.Agents, []byte(s.agent))
			}
			list = append(list, at, uint32(agent))
		}
		key := fmt.Sprint(list)
		at, ok := lists[key]
		if !ok {
			at = uint32(len(c.Lists))
			lists[key] = at
			c.Lists = append(c.Lists, list)
		}
		k.List = at
		c.Hosts = append(c.Hosts, k)
	}
	return c
}

// prune removes files that have been unused for a long time, and the oldest ones if there are too
// many.
func prune(dir string, now time.Time) {
	type file struct {
		path string
		used time.Time
	}
	var files []file
	entries, _ := os.ReadDir(dir) // what is left there costs room only
	for _, e := range entries {
		if info, err := e.Info(); err == nil && strings.HasSuffix(e.Name(), suffix) {
			files = append(files, file{filepath.Join(dir, e.Name()), info.ModTime()})
		}
	}
	slices.SortFunc(files, func(a, b file) int { return b.used.Compare(a.used) })
	for i, f := range files {
		if i >= keptFiles || now.Sub(f.used) > keptFor {
			_ = os.Remove(f.path)
		}
	}
}
