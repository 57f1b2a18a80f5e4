package bootstrap

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/klauspost/compress/gzip"
)

// maxBinary bounds an agent executable.
const maxBinary = 256 << 20

// Packed describes one packed agent, NAME.gz. It is stored in NAME.json.
type Packed struct {
	Version string `json:"version"`
	SHA256  string `json:"sha256"` // hex, of the executable
	Size    int64  `json:"size"`   // of the executable, bytes
}

// Pack compresses executable and describes it.
func Pack(executable []byte, version string, level int) ([]byte, Packed, error) {
	var z bytes.Buffer
	w, err := gzip.NewWriterLevel(&z, level)
	if err != nil {
		return nil, Packed{}, err
	}
	if _, err := w.Write(executable); err != nil {
		return nil, Packed{}, err
	}
	if err := w.Close(); err != nil {
		return nil, Packed{}, err
	}
	sum := sha256.Sum256(executable)
	return z.Bytes(), Packed{Version: version, SHA256: hex.EncodeToString(sum[:]), Size: int64(len(executable))}, nil
}

// FromFS gives the agents packed in files volant-agent-linux-GOARCH.gz
// and .json of fsys, as a release of volant embeds them.
func FromFS(fsys fs.FS, version string) Binaries {
	return &packed{fsys: fsys, version: version, read: map[string]Binary{}}
}

// packed keeps what it read: a file of an embedded tree is copied when it is
// read, and hundreds of hosts may be installed at once.
type packed struct {
	fsys    fs.FS
	version string
	digests sync.Map   // by architecture; a run asks once for each host
	mu      sync.Mutex // guards read
	read    map[string]Binary
}

func (p *packed) Version() string { return p.version }

func (p *packed) Open(goarch string) (Binary, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if b, ok := p.read[goarch]; ok {
		return b, nil
	}
	b, err := p.load(goarch)
	if err == nil {
		p.read[goarch] = b
	}
	return b, err
}

func (p *packed) load(goarch string) (Binary, error) {
	d, err := p.describe(goarch)
	if err != nil {
		return Binary{}, err
	}
	z, err := fs.ReadFile(p.fsys, "volant-agent-linux-"+goarch+".gz")
	if err != nil {
		return Binary{}, fmt.Errorf("reading the packed agent: %w", err)
	}
	return Binary{Gzip: z, Size: d.Size, SHA256: d.SHA256, repacked: new(repacked)}, nil
}

// Digest implements Digester.
func (p *packed) Digest(goarch string) (string, error) {
	if sum, ok := p.digests.Load(goarch); ok {
		return sum.(string), nil
	}
	d, err := p.describe(goarch)
	if err == nil {
		p.digests.Store(goarch, d.SHA256)
	}
	return d.SHA256, err
}

func (p *packed) describe(goarch string) (d Packed, err error) {
	b, err := fs.ReadFile(p.fsys, "volant-agent-linux-"+goarch+".json")
	if err == nil {
		err = json.Unmarshal(b, &d)
	}
	if err != nil {
		return Packed{}, fmt.Errorf("reading the packed agent: %w", err)
	}
	return d, nil
}

// FromDir gives the agents that lie in dir as they were built: volant-agent for
// this machine's architecture, volant-agent-GOARCH for any. For this machine's
// architecture it is self, a program that is the agent where its file is called so,
// when dir has none. They are read and compressed when first asked for.
func FromDir(dir, self, version string) Binaries {
	return &loose{dir: dir, self: self, version: version, open: map[string]func() (Binary, error){}}
}

type loose struct {
	dir, self, version string
	mu                 sync.Mutex // guards the maps
	open               map[string]func() (Binary, error)
	digests            map[string]string
}

// Digest implements Digester without compressing anything.
func (l *loose) Digest(goarch string) (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if d, ok := l.digests[goarch]; ok {
		return d, nil
	}
	f, err := l.find(goarch)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, io.LimitReader(f, maxBinary)); err != nil {
		return "", fmt.Errorf("reading the agent: %w", err)
	}
	if l.digests == nil {
		l.digests = map[string]string{}
	}
	l.digests[goarch] = hex.EncodeToString(sum.Sum(nil))
	return l.digests[goarch], nil
}

func (l *loose) Version() string { return l.version }

func (l *loose) Open(goarch string) (Binary, error) {
	l.mu.Lock()
	once := l.open[goarch]
	if once == nil {
		once = sync.OnceValues(func() (Binary, error) { return l.read(goarch) })
		l.open[goarch] = once
	}
	l.mu.Unlock()
	return once()
}

func (l *loose) find(goarch string) (f *os.File, err error) {
	files := []string{filepath.Join(l.dir, "volant-agent-"+goarch)}
	if goarch == runtime.GOARCH {
		files = append(files, filepath.Join(l.dir, "volant-agent"))
		if l.self != "" {
			files = append(files, l.self)
		}
	}
	for _, file := range files {
		if f, err = os.Open(file); err == nil {
			return f, nil
		}
	}
	return nil, fmt.Errorf("%s was not found; release packages include agents for every architecture: %w", files[0], fs.ErrNotExist)
}

func (l *loose) read(goarch string) (Binary, error) {
	f, err := l.find(goarch)
	if err != nil {
		return Binary{}, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxBinary))
	if err != nil {
		return Binary{}, fmt.Errorf("reading the agent: %w", err)
	}
	z, d, err := Pack(b, l.version, gzip.BestSpeed)
	return Binary{Gzip: z, Size: d.Size, SHA256: d.SHA256, repacked: new(repacked)}, err
}
