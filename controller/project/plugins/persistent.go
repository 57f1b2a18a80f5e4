package plugins

import (
	"context"
	"time"

	"volant/internal/py/value"
)

// Connections to network devices are persistent: ansible-core starts a process for each, which
// tasks reach through a socket.

// disconnectTimeout bounds the time to close persistent connections.
const disconnectTimeout = 10 * time.Second

// Disconnect closes the persistent connections to a host, or all of them if host is "".
func (h *Helper) Disconnect(ctx context.Context, host string) {
	sockets := &value.List{}
	for socket, owner := range h.sockets.Range {
		if host == "" || owner == host {
			sockets.Items = append(sockets.Items, socket)
			h.sockets.Delete(socket)
		}
	}
	if sockets.Len() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, disconnectTimeout)
	defer cancel()
	frame := op("disconnect")
	frame.Set("sockets", sockets)
	_, _ = h.executors().call(ctx, frame, nil) // those that stay end by their own idle timeout
}
