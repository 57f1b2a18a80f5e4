package callhome

import (
	"context"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/wait"
)

// settle is how long a network needs to come up after the first sign of it.
const settle = 500 * time.Millisecond

// networkChanges signals each change of an address or a route of this host until ctx ends, as when a laptop
// joins another network. Without netlink it never signals, and timeouts detect the change.
func networkChanges(ctx context.Context) <-chan struct{} {
	out := make(chan struct{}, 1)
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return out
	}
	const groups = unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR | unix.RTMGRP_IPV4_ROUTE | unix.RTMGRP_IPV6_ROUTE
	if err := unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups}); err != nil {
		_ = unix.Close(fd)
		return out
	}
	f := os.NewFile(uintptr(fd), "netlink")
	context.AfterFunc(ctx, func() { _ = f.Close() })
	go func() { // ends with f
		buf := make([]byte, 64<<10)
		for {
			if _, err := f.Read(buf); err != nil && ctx.Err() != nil {
				return
			}
			wait.Signal(out)
			select { // many messages are one move
			case <-time.After(settle):
			case <-ctx.Done():
				return
			}
		}
	}()
	return out
}

// source returns the local address of packets to a remote address. It sends no packet.
func source(to string) string {
	c, err := net.Dial("udp", to) //nolint:noctx // it only asks the kernel
	if err != nil {
		return ""
	}
	defer c.Close() //nolint:errcheck // nothing was sent
	host, _, _ := net.SplitHostPort(c.LocalAddr().String())
	return host
}
