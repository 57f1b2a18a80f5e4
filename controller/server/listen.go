package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"golang.org/x/sys/unix"

	"volant/controller/server/setup/settings"
)

// Listen opens the configured port. Without TLS, the address must be a loopback address, unless the settings
// declare the network trusted.
func Listen(ctx context.Context, s *settings.Settings) (net.Listener, error) {
	address := s.Listen
	host, port, err := net.SplitHostPort(address)
	if n, nerr := strconv.Atoi(port); err != nil || nerr != nil || n < 0 || n > 65535 {
		return nil, fmt.Errorf("%q is not an address with a port, such as 127.0.0.1:8440", address)
	}
	var c net.ListenConfig
	l, err := c.Listen(ctx, "tcp", address)
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		return nil, fmt.Errorf("port %s is already in use; choose another one: %w", port, err)
	case errors.Is(err, unix.EADDRNOTAVAIL):
		return nil, fmt.Errorf("this machine does not have the address %s: %w", host, err)
	case errors.Is(err, unix.EACCES):
		return nil, fmt.Errorf("this user is not allowed to listen on port %s; use port 1024 or higher: %w", port, err)
	case err != nil:
		return nil, fmt.Errorf("listening on %s: %w", address, err)
	}
	// No connection is accepted yet.
	if at, ok := l.Addr().(*net.TCPAddr); ok && !at.IP.IsLoopback() && s.TLS.Certificate == "" && !s.PlainHTTP {
		return nil, errors.Join(fmt.Errorf("%s is reachable from other machines, and passwords would be sent unencrypted; "+
			"use --certificate and --key, or a TLS proxy, or allow this with --plain-http", address), l.Close())
	}
	return l, nil
}
