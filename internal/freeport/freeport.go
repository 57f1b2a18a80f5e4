// Package freeport reserves ports for tests and labs that must know a port before its server
// listens, or while the server is stopped.
//
// A port that the kernel chose for a closed listener is not safe for that: any outgoing
// connection may get it next.
package freeport

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// The range lies below the ports of agents and of outgoing connections, and has none that
// browsers block.
const first, count = 11000, 9000

// Reserve returns an address of 127.0.0.1 that is free for TCP and UDP. No other call returns
// it, in any process, until this process ends.
func Reserve() (*net.TCPAddr, error) {
	start := rand.IntN(count) //nolint:gosec // only spreads the search
	for i := range count {
		address := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: first + (start+i)%count}
		// The reservation is a name in the abstract namespace, which ends with its descriptor.
		fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			return nil, fmt.Errorf("reserving a port: %w", err)
		}
		if unix.Bind(fd, &unix.SockaddrUnix{Name: fmt.Sprint("@volant-port-", address.Port)}) == nil && unused(address) {
			return address, nil
		}
		_ = unix.Close(fd)
	}
	return nil, errors.New("reserving a port: none is free")
}

// unused reports whether a server could bind the address.
func unused(address *net.TCPAddr) bool {
	// A process that another goroutine forks would hold the probes open until its exec.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	for _, kind := range []int{unix.SOCK_STREAM, unix.SOCK_DGRAM} {
		fd, err := unix.Socket(unix.AF_INET, kind|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			return false
		}
		err = unix.Bind(fd, &unix.SockaddrInet4{Port: address.Port})
		if errors.Join(err, unix.Close(fd)) != nil {
			return false
		}
	}
	return true
}

// Address is Reserve for a test, which fails if no port is free.
func Address(t interface{ Fatal(...any) }) *net.TCPAddr {
	address, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	return address
}
