package home

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"volant/wire/outbound"
)

// A JoinFile passes one value between `volant-agent join` and the agent. The value is about one
// server, and does not exist for the others.
type JoinFile[T any] string

const (
	// ProofFile has the proof for the server's admit command, until the host is enrolled.
	ProofFile JoinFile[string] = "proof.json"
	// FailureFile says why an agent with a proxy has not reached the server yet.
	FailureFile JoinFile[DialFailure] = "unreached.json"
	// WaitFile has the timeout of `volant-agent join --wait` while that runs.
	WaitFile JoinFile[time.Duration] = "wait.json"
	// ProgressFile has what the server said last about the jobs that it waits for.
	ProgressFile JoinFile[outbound.Progress] = "progress.json"
)

// DialFailure is why no route led to a server.
type DialFailure struct {
	Error  string `json:"error"`
	Denied bool   `json:"denied,omitempty"` // by the proxy
}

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
func ForgetJoin(h Home) error {
	return errors.Join(JoinFile[Joined](JoinedFile).Remove(h), ProofFile.Remove(h), FailureFile.Remove(h), WaitFile.Remove(h), ProgressFile.Remove(h))
}
