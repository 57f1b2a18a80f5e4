package session

import (
	"net"

	"volant/internal/platform"
)

// receiveBuffer is the size of the socket's receive buffer as the kernel gave
// it; 0 when it cannot be known.
func receiveBuffer(udp *net.UDPConn) (size int) {
	raw, err := udp.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) { size = platform.GrowReceiveBuffer(int(fd), wantBuffer) })
	return size
}
