package home

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// A JoinFile passes one value between `volant-agent join` and the agent. The value is about one
// server, and does not exist for the others.
type JoinFile[T any] string

// ProofFile has the proof for the server's admit command, until the host is enrolled.
const ProofFile JoinFile[string] = "proof.json"

type joinValue[T any] struct {
	Relay ed25519.PublicKey `json:"relay"`
	Value T                 `json:"value"`
}

// Save replaces the value.
func (f JoinFile[T]) Save(h Home, relay ed25519.PublicKey, value T) error {
	b, err := json.Marshal(joinValue[T]{relay, value})
	if err != nil {
		return fmt.Errorf("writing %s: %w", f, err)
	}
	return writeFile(h.Path(string(f)), b)
}

// Load returns the zero value if the file is missing, damaged or about another server.
func (f JoinFile[T]) Load(h Home, relay ed25519.PublicKey) (value T) {
	var stored joinValue[T]
	b, err := os.ReadFile(h.Path(string(f)))
	if err != nil || json.Unmarshal(b, &stored) != nil || !stored.Relay.Equal(relay) {
		return value
	}
	return stored.Value
}

// Remove removes the file, if it exists.
func (f JoinFile[T]) Remove(h Home) error {
	if err := os.Remove(h.Path(string(f))); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// ForgetJoin removes what an earlier `volant-agent join` has left, except the server itself.
func (h Home) ForgetJoin() error {
	return errors.Join(JoinFile[Joined](JoinedFile).Remove(h), ProofFile.Remove(h))
}
