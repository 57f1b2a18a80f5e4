// Package unixsock opens local sockets that only their user may use, at paths of any length.
package unixsock

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"volant/internal/platform"
)

// maxPath leaves room in sun_path, which holds 107 bytes on Linux and 103 on macOS.
const maxPath = 100

// at calls use with a path that fits into the address of a socket.
func at(path string, use func(short string) error) error {
	if len(path) <= maxPath {
		return use(path)
	}
	return platform.ShortPath(path, use)
}

// Listen binds a socket with mode 0600 in place of what is at path. Closing it leaves the file,
// which may belong to a successor by then.
func Listen(path string) (l *net.UnixListener, err error) {
	_ = os.Remove(path) // left by an earlier process
	if err = at(path, func(short string) error {
		l, err = net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: short})
		return err
	}); err != nil {
		return nil, fmt.Errorf("opening the local socket: %w", err)
	}
	l.SetUnlinkOnClose(false)
	if err := os.Chmod(path, 0o600); err != nil { // Accept refuses others who were quicker
		return nil, errors.Join(fmt.Errorf("opening the local socket: %w", err), l.Close())
	}
	return l, nil
}

// Dial connects to the socket at path.
func Dial(ctx context.Context, path string) (c net.Conn, err error) {
	err = at(path, func(short string) error {
		c, err = new(net.Dialer).DialContext(ctx, "unix", short)
		return err
	})
	return c, err
}

// Accept returns the next connection of this user or of root.
func Accept(l *net.UnixListener) (*net.UnixConn, error) {
	for {
		c, err := l.AcceptUnix()
		if err != nil || ownPeer(c) {
			return c, err
		}
		_ = c.Close()
	}
}

func ownPeer(c *net.UnixConn) bool {
	raw, err := c.SyscallConn()
	if err != nil {
		return false
	}
	ok := false
	_ = raw.Control(func(fd uintptr) {
		uid, err := platform.PeerUID(int(fd))
		ok = err == nil && (uid == os.Getuid() || uid == 0)
	})
	return ok
}
