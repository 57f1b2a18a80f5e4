package bootstrap

import (
	"context"
	"errors"
	"io"
	"strings"

	"golang.org/x/crypto/ssh/agent"
)

// Forwarder is a Session that can forward the user's ssh-agent.
type Forwarder interface {
	// Forward returns the path of a socket on the host that is connected to the user's
	// ssh-agent until gone is closed, at the latest with the Session.
	Forward(ctx context.Context) (socket string, gone <-chan struct{}, err error)
}

var _ Forwarder = (*Client)(nil)

// socketMark begins the line that names the socket.
const socketMark = "volant-ssh-agent "

// Forward implements Forwarder. The socket is the session's in which it was asked
// for, which therefore stays.
func (c *Client) Forward(ctx context.Context) (socket string, gone <-chan struct{}, err error) {
	st, err := c.streamOn(ctx, c.forwarding, `printf '`+socketMark+`%s\n' "$SSH_AUTH_SOCK"; exec cat`, nil)
	if err != nil {
		return "", nil, err
	}
	line, out, err := st.until(ctx, socketMark)
	if err != nil {
		st.free()
		return "", nil, hostError(KindStart, err, "Cannot forward the ssh-agent to this host: %s", printed(out))
	}
	socket = strings.TrimSpace(strings.TrimPrefix(line, socketMark))
	if socket == "" || strings.ContainsAny(socket, "\x00\n") {
		st.free()
		return "", nil, hostError(KindStart, nil, "The host does not allow ssh-agent forwarding (AllowAgentForwarding)")
	}
	end := make(chan struct{})
	go func() { // ends with the session
		_, _ = io.Copy(io.Discard, st)
		close(end)
	}()
	return socket, end, nil
}

// forwarding asks for the agent on a channel that is not used yet. The system's
// ssh does so by itself.
func (c *Client) forwarding(ch channel) error {
	n, ok := ch.(nativeChannel)
	if !ok {
		return nil
	}
	over, ok := c.ssh.(native)
	if !ok || c.s.forward == "" {
		return errors.New("no ssh-agent is running, or the host key has changed")
	}
	if err := agent.ForwardToRemote(over.c, c.s.forward); err != nil {
		return err
	}
	return agent.RequestAgentForwarding(n.s)
}
