package packages

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"volant/hostagent/modules/native"
)

// ask has into hold what apt knows of packages by name; what it does not know is left out.
func (m *aptTask) ask(names []string, into map[string]*aptPackage) error {
	release := native.Deref(m.a.DefaultRelease)
	state := m.aptState()
	var todo []string
	for _, n := range names {
		if k, ok := aptKnown.get(state, release, n); !ok {
			todo = append(todo, n)
		} else if k != nil {
			into[n] = k
		}
	}
	if len(todo) == 0 {
		return nil
	}
	args := []string{"policy"}
	if release != "" {
		args = append(args, "-o", "APT::Default-Release="+release)
	}
	out, err := m.aptCache(append(args, todo...)...)
	if err != nil {
		return err
	}
	found, ok := parseAptPolicy(out)
	if !ok {
		return native.HandBack("unexpected output from apt-cache")
	}
	for _, n := range todo {
		if found[n] != nil {
			into[n] = found[n]
		} else {
			for other := range found {
				if strings.HasPrefix(other, n+":") {
					return native.HandBack("%s is present for another architecture", n)
				}
			}
		}
		aptKnown.put(state, release, n, found[n])
	}
	return nil
}

// aptKnown caches answers of apt-cache while their sources are unchanged.
var aptKnown aptAnswers

type aptAnswers struct {
	mu    sync.Mutex
	state string // of what the answers are from
	known map[[2]string]*aptPackage
}

// maxAptAnswers bounds the cached answers.
const maxAptAnswers = 4096

func (a *aptAnswers) get(state, release, name string) (*aptPackage, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if state == "" || state != a.state {
		return nil, false
	}
	p, ok := a.known[[2]string{release, name}]
	return p, ok
}

func (a *aptAnswers) put(state, release, name string, p *aptPackage) {
	if state == "" {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state != state || len(a.known) >= maxAptAnswers {
		a.state, a.known = state, map[[2]string]*aptPackage{}
	}
	a.known[[2]string{release, name}] = p
}

// maxAptFiles bounds how many files are looked at to see whether apt would
// still tell the same.
const maxAptFiles = 1000

// aptState is what apt-cache tells from: apt's configuration and lists, and
// dpkg's status, and the machine ID for phased updates. Empty: that is not known.
func (m *aptTask) aptState() string {
	if m.NoFastPaths {
		return ""
	}
	return treeState("/etc/apt", "/var/lib/apt/lists", DpkgStatus, "/var/lib/dpkg/arch", "/etc/machine-id")
}

// treeState changes with the files below the paths. Empty: that is not known.
func treeState(paths ...string) string {
	var b strings.Builder
	n := 0
	for _, top := range paths {
		err := filepath.WalkDir(top, func(path string, e os.DirEntry, err error) error {
			if errors.Is(err, os.ErrNotExist) && path == top {
				return nil
			}
			if errors.Is(err, fs.ErrPermission) && e != nil { // apt cannot list it either
				return nil
			}
			if err != nil {
				return err
			}
			if n++; n > maxAptFiles {
				return fs.SkipAll
			}
			info, err := os.Stat(path)
			if errors.Is(err, fs.ErrNotExist) { // a link to nothing
				return nil
			}
			if err != nil {
				return err
			}
			if info.IsDir() && !e.IsDir() {
				return errors.New("a link to a directory")
			}
			b.WriteString(path + " " + native.Identity(info) + "\n")
			return nil
		})
		if err != nil || n > maxAptFiles {
			return ""
		}
	}
	sum := sha256.Sum256([]byte(b.String()))
	return string(sum[:])
}
