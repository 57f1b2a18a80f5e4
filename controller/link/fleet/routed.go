package fleet

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"volant/internal/atomicfile"
	"volant/internal/fileio"
)

// RoutedDir has a file for each host of an ordinary inventory whose agent also connects to the
// server. It is in the state directory. The server knows such an agent only by its key and by the
// name that it claims, so it learns the inventory's name here.
const RoutedDir = "routed"

const maxRouted = 4 << 10 // bytes of a file

// RoutedHost is the agent that runs have last reached under an inventory name.
type RoutedHost struct {
	Name  string            `json:"name"`
	Agent ed25519.PublicKey `json:"agent"`
	Since time.Time         `json:"-"`
}

// noteRouted stores the agent of the dialer's host, if that connects to the server.
func (d *dialer) noteRouted(agent ed25519.PublicKey) {
	if d.target.Way == "" || d.f.cfg.StateDir == "" {
		return
	}
	if err := SaveRoutedHost(d.f.cfg.StateDir, RoutedHost{Name: d.target.Name, Agent: agent}); err != nil {
		d.f.log.Warn("Cannot save the name of the agent for the server", "host", d.target.Name, "err", err)
	}
}

// SaveRoutedHost stores a host in a state directory, unless it is there already.
func SaveRoutedHost(stateDir string, h RoutedHost) error {
	sum := sha256.Sum256([]byte(h.Name))
	path := filepath.Join(stateDir, RoutedDir, fmt.Sprintf("%x.json", sum[:16]))
	if old, err := readRoutedHost(path); err == nil && old.Agent.Equal(h.Agent) {
		return nil
	}
	text, err := json.Marshal(h)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return atomicfile.Replace(path, text, 0o600)
}

func readRoutedHost(path string) (h RoutedHost, err error) {
	var text bytes.Buffer
	if err := fileio.CopyFile(&text, path, maxRouted); err != nil {
		return h, err
	}
	err = json.Unmarshal(text.Bytes(), &h)
	return h, err
}

// RoutedHosts returns the hosts in a state directory. It leaves out damaged files.
func RoutedHosts(stateDir string) (hosts []RoutedHost, _ error) {
	dir := filepath.Join(stateDir, RoutedDir)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		if h, err := readRoutedHost(filepath.Join(dir, entry.Name())); err == nil && h.Name != "" {
			h.Since = info.ModTime()
			hosts = append(hosts, h)
		}
	}
	return hosts, err
}
