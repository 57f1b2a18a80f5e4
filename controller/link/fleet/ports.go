package fleet

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"volant/internal/atomicfile"
	"volant/internal/fileio"
)

// agentPins lists the pins of one agent whose logins arrived at the same port of sshd.
type agentPins struct {
	Port  string   `json:"port"`
	Files []string `json:"files"` // names in the directory of the pins
}

// forgetOtherPorts records the login that made the pin of k, and removes the agent's pins whose
// logins arrived at another port. The login has renewed the controller's access, so a port that
// sshd has left would otherwise seem to work again.
func (s pinStore) forgetOtherPorts(k linkKey, p *pin) error {
	connection := strings.Fields(p.Connection)
	if s.dir == "" || len(connection) != 4 {
		return nil
	}
	port, own := connection[3], filepath.Base(s.file(k))
	path := filepath.Join(s.dir, "ports", hex.EncodeToString(p.Agent)+".json")

	var known agentPins
	var text bytes.Buffer
	if fileio.CopyFile(&text, path, maxPin) == nil {
		_ = json.Unmarshal(text.Bytes(), &known) // a damaged list is replaced
	}
	kept := agentPins{Port: port, Files: []string{own}}
	listed := false
	for _, name := range known.Files {
		switch {
		case name == own:
			listed = known.Port == port
		case known.Port == port:
			kept.Files = append(kept.Files, name)
		default:
			err := os.Remove(filepath.Join(PinsDir(s.dir), filepath.Base(name)))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("removing the pinned key of another port: %w", err)
			}
		}
	}
	if listed {
		return nil
	}

	list, _ := json.Marshal(kept) // strings can be encoded
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = atomicfile.Replace(path, list, 0o600)
	}
	if err != nil {
		return fmt.Errorf("recording the port of a login: %w", err)
	}
	return nil
}
