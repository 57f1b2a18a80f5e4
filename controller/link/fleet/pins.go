package fleet

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/internal/atomicfile"
	"volant/internal/fileio"
)

// pin is what is remembered of an agent: one file per linkKey.
type pin struct {
	Host      string            `json:"host"` // as dialled over SSH
	Port      int               `json:"port"`
	User      string            `json:"user"`
	Agent     ed25519.PublicKey `json:"agent"`              // its key
	Address   string            `json:"address"`            // host:port of its UDP socket
	HostKey   []byte            `json:"host_key,omitempty"` // the SSH host key that vouched for it
	HostKeyOK bool              `json:"host_key_ok"`        // that key was verified
	Home      string            `json:"home,omitempty"`
	Version   string            `json:"version,omitempty"`
	Build     string            `json:"build,omitempty"` // of the agent, where it was this controller's own; otherBuild
	Enrolled  time.Time         `json:"enrolled"`
	Way       string            `json:"way,omitempty"`   // "ssh": calls were not answered
	Called    time.Time         `json:"called,omitzero"` // when that was
	// WarnedOfFIPS says that the user was told that the host is in FIPS mode.
	WarnedOfFIPS bool `json:"warned_of_fips,omitzero"`
	// Resolved is false in pins of earlier releases, whose key has no route.
	Resolved bool `json:"resolved,omitzero"`
	// Elsewhere says that the login took another route than that of the key.
	Elsewhere bool `json:"elsewhere,omitzero"`
	// Connection is SSH_CONNECTION of the login; empty in pins of earlier releases.
	Connection string `json:"connection,omitempty"`
	// AcceptedEnv has the names of SendEnv and SetEnv that were offered; see acceptedEnv.
	AcceptedEnv map[string]bool `json:"accepted_env,omitempty"`
	// LoginEnds is when the credentials of the login end; see loginEnds.
	LoginEnds int64 `json:"login_ends,omitempty"`
}

// singleUse reports whether the login allows no further run, not even over a pooled connection.
// The agent checks the end too, by the clock that its SSH server uses.
func (p *pin) singleUse() bool {
	return p.Elsewhere || (p.LoginEnds != 0 && time.Now().Unix() >= p.LoginEnds)
}

// maxConnection bounds pin.Connection, in bytes: two addresses with zones and two ports.
const maxConnection = 160

// otherBuild is pin.Build where another controller's agent serves. Pins of earlier
// releases have no build.
const otherBuild = "other"

// replaces is which build this controller may replace without knowing that it is
// older: the one that it put there itself.
func (p *pin) replaces() string {
	switch {
	case p == nil || p.Build == otherBuild:
		return ""
	case p.Build == "":
		return enrol.AnyBuild
	}
	return p.Build
}

// pinStore keeps pins below the state directory, 0600. Without a directory
// nothing is kept.
type pinStore struct{ dir string }

// file is a readable name made unambiguous by a hash.
func (s pinStore) file(k linkKey) string {
	id := fmt.Appendf(nil, "%s\x00%d\x00%s", k.host, k.port, k.user)
	if k.route != "" {
		id = append(append(id, 0), k.route...)
	}
	sum := sha256.Sum256(id)
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune(".-_@", r) {
			return r
		}
		return '_'
	}, k.user+"@"+k.host)
	return filepath.Join(s.dir, "pins", name[:min(len(name), 80)]+"-"+hex.EncodeToString(sum[:6])+".json")
}

// maxPin bounds the file of a pin, in bytes.
const maxPin = 1 << 20

// load returns the pin of k, nil when there is none that can be used.
func (s pinStore) load(k linkKey) (*pin, error) {
	if s.dir == "" {
		return nil, nil
	}
	var b bytes.Buffer
	err := fileio.CopyFile(&b, s.file(k), maxPin)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading a pinned key: %w", err)
	}
	p := new(pin)
	if err := json.Unmarshal(b.Bytes(), p); err != nil {
		return nil, fmt.Errorf("reading a pinned key: %w", err)
	}
	if p.Host != k.host || p.Port != k.port || p.User != k.user || len(p.Agent) != ed25519.PublicKeySize {
		return nil, errors.New("reading a pinned key: it belongs to another connection")
	}
	return p, nil
}

// save replaces the pin of k.
func (s pinStore) save(k linkKey, p *pin) error {
	if s.dir == "" {
		return nil
	}
	p.Host, p.Port, p.User = k.host, k.port, k.user
	b, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return fmt.Errorf("writing a pinned key: %w", err)
	}
	path := s.file(k)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("writing a pinned key: %w", err)
	}
	if err := atomicfile.Replace(path, append(b, '\n'), 0o600); err != nil {
		return fmt.Errorf("writing a pinned key: %w", err)
	}
	return nil
}

// RemovePin forgets the agent that t leads to.
func RemovePin(ctx context.Context, stateDir string, t Target) error {
	k, _ := keyOf(ctx, new(bootstrap.Shared), &t)
	return pinStore{dir: stateDir}.remove(k)
}

func (s pinStore) remove(k linkKey) error {
	_ = os.Remove(s.installedFile(k)) // it counts for a day at most
	if err := os.Remove(s.file(k)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("removing a pinned key: %w", err)
	}
	return s.removeChoice(k)
}

// SavePin records an agent that was introduced in another way than over SSH,
// as simulated ones are: where it is, and its key. host, port and user are
// those of the SSH login that it stands for.
func SavePin(stateDir, host string, port int, user string, agent ed25519.PublicKey, address string) error {
	return pinStore{dir: stateDir}.save(linkKey{host: host, port: port, user: user},
		&pin{Agent: agent, Address: address, Enrolled: time.Now().UTC().Truncate(time.Second)})
}
