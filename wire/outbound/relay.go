// Package outbound defines the protocol between a server's relay and the agents that connect to it.
//
// An agent dials the relay and keeps that connection. It opens one stream, on which it sends a Hello,
// receives a Welcome, and then sends heartbeats. For each link from a run of the server to the agent, the
// relay opens a stream that carries the link (see session.Identity.DialStream). The link is authenticated and
// encrypted end to end, so the relay can neither read it nor impersonate either side.
//
// A run connects to the relay through a local socket. It sends the agent's key and receives a Welcome. Then
// the link follows.
package outbound

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
	"unicode/utf8"
)

// MaxLine bounds a message, in bytes.
const MaxLine = 16 << 10

// AnswerWithin bounds the wait for a message.
const AnswerWithin = 10 * time.Second

// HeartbeatSize is how many bytes an agent sends as a heartbeat. A server that was restarted
// answers that with a stateless reset. It must not answer QUIC's own keep-alive, which is too
// short, so the agent would only notice by its timeout.
const HeartbeatSize = 48

// Hello describes an agent to the relay.
type Hello struct {
	Name    string `json:"name"` // of the host
	Release string `json:"release"`
	User    string `json:"user"`             // that the agent runs as
	System  string `json:"system,omitempty"` // such as Debian GNU/Linux 13 (trixie)
	// Token admits an agent that the server does not know yet.
	Token string `json:"token,omitempty"`
	// Proof is a document for the server's admit command; see CheckProof. It is sent until the
	// host is enrolled, and must not be logged.
	Proof string `json:"proof,omitempty"`
	// Streams says that the agent accepts session.Identity.DialStream. An agent without it
	// only accepts a tunnel, through which it can be upgraded.
	Streams bool `json:"streams,omitempty"`
	// Nonce is random for each connection. An agent that sends one takes SignedKeys.
	Nonce string `json:"nonce,omitempty"`
	// Wait says that the agent will open a stream for Progress.
	Wait bool `json:"wait,omitempty"`
	// Leave says that the host is terminating on purpose. The connection ends after the Welcome.
	Leave bool `json:"leave,omitempty"`
}

// MaxProof bounds Hello.Proof, in bytes.
const MaxProof = 12 << 10

// maxEscapedProof leaves room in a line for the other fields of a Hello.
const maxEscapedProof = MaxLine - 2<<10

// CheckProof refuses a proof that a Hello cannot carry unchanged.
func CheckProof(proof string) error {
	escaped, _ := json.Marshal(proof) // a string always has an encoding
	switch {
	case len(proof) > MaxProof:
		return fmt.Errorf("the proof is larger than %d KiB", MaxProof>>10)
	case !utf8.ValidString(proof):
		return errors.New("the proof is not UTF-8 text; encode it with base64")
	case len(escaped) > maxEscapedProof:
		return fmt.Errorf("the proof is larger than %d KiB as a JSON string; encode it with base64", maxEscapedProof>>10)
	}
	return nil
}

// Welcome answers a Hello.
type Welcome struct {
	Name string `json:"name,omitempty"` // of the host in the server's inventory
	// Renamed says why a host that has just enrolled did not get the name in its Hello.
	Renamed string `json:"renamed,omitempty"`
	// LinkUnused says that the host had already enrolled with another link than that of its token.
	LinkUnused bool `json:"link_unused,omitempty"`
	// Left confirms Hello.Leave.
	Left bool `json:"left,omitempty"`
	// Refused says why the server refuses the connection.
	Refused string `json:"refused,omitempty"`
	// Gone says that the server does not know the agent and does not accept its token, so an early retry is
	// pointless.
	Gone bool `json:"gone,omitempty"`
	// Temporary says that the refusal is due to an error of the server, not to a decision.
	Temporary bool `json:"temporary,omitempty"`
	// Wait says that the relay accepts the stream that Hello.Wait announces.
	Wait bool `json:"wait,omitempty"`
	// Streams tells a run what the agent said in its Hello.
	Streams bool `json:"streams,omitempty"`
}

// Write sends a message: a line of JSON.
func Write(w io.Writer, message any) error {
	b, err := json.Marshal(message)
	if err != nil {
		return err
	}
	if len(b) >= MaxLine {
		return fmt.Errorf("a message of %d bytes is too long", len(b))
	}
	_, err = w.Write(append(b, '\n'))
	return err
}

// Read receives a message, and nothing of what follows it.
func Read(r io.Reader, message any) error {
	var line []byte
	var b [1]byte
	for {
		n, err := r.Read(b[:])
		switch {
		case n == 1 && b[0] == '\n':
			return json.Unmarshal(line, message)
		case n == 1 && len(line) >= MaxLine:
			return errors.New("the message is too long")
		case n == 1:
			line = append(line, b[0])
		case err != nil:
			return err
		}
	}
}
