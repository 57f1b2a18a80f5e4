// Package outbound is what agents that call home and the relay of a server say to each other.
//
// An agent dials the relay and keeps that connection. It opens one stream, on which it says
// a Hello and gets a Welcome; its heartbeats follow there. For each link that a run of the
// server wants to the agent, the relay opens a stream, which carries that link (see
// session.Identity.DialStream). The link is authenticated and encrypted end to end, so the
// relay sees none of it and can speak for neither side.
//
// A run asks the relay through a local socket: with the agent's key, to which a Welcome
// answers. Then the link follows.
package outbound

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
)

// MaxLine bounds a message, in bytes.
const MaxLine = 16 << 10

// AnswerWithin bounds the wait for a message.
const AnswerWithin = 10 * time.Second

// HeartbeatSize is how many bytes an agent sends as a heartbeat. A server that was restarted
// answers that with a stateless reset. It must not answer QUIC's own keep-alive, which is too
// short, so the agent would only notice by its timeout.
const HeartbeatSize = 48

// Hello is what an agent says of itself.
type Hello struct {
	Name    string `json:"name"` // of the host
	Release string `json:"release"`
	User    string `json:"user"`             // that the agent runs as
	System  string `json:"system,omitempty"` // such as Debian GNU/Linux 13 (trixie)
	// Token lets an agent in that the server does not know yet.
	Token string `json:"token,omitempty"`
	// Streams says that the agent accepts session.Identity.DialStream. Older agents only
	// accept a tunnel.
	Streams bool `json:"streams,omitempty"`
	// Nonce is random for each connection. An agent that sends one takes SignedKeys.
	Nonce string `json:"nonce,omitempty"`
}

// Welcome answers a Hello.
type Welcome struct {
	Name string `json:"name,omitempty"` // of the host in the server's inventory
	// Refused says why the connection is of no use.
	Refused string `json:"refused,omitempty"`
	// Gone says that the server does not know the agent and its token is of no use: calling
	// again soon is in vain.
	Gone bool `json:"gone,omitempty"`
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
