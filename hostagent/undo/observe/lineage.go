package observe

import (
	"encoding/binary"
	"errors"
	"sync"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
)

// Constants of the kernel's process events connector (linux/cn_proc.h).
const (
	procChannel = 1
	procListen  = 1
	procIgnore  = 2
	procFork    = 0x1
	procExit    = 0x80000000
	procHeader  = unix.NLMSG_HDRLEN + 20 // with struct cn_msg
)

// inFirstPIDNamespace reports whether process IDs are those that the connector reports.
var inFirstPIDNamespace = sync.OnceValue(func() bool { return fileid.Stat("/proc/self/ns/pid").Ino == 0xeffffffc })

// lineage knows the parents of processes that have exited, as most writers have when their change
// is reported. The kernel queues the events, and they are read only when a writer must be
// identified. A nil lineage knows nothing.
type lineage struct {
	fd      int
	parents map[int]int
	lost    bool
}

// openLineage returns nil in a container and without CAP_NET_ADMIN.
func openLineage() *lineage {
	if !inFirstPIDNamespace() {
		return nil
	}
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_CONNECTOR)
	if err != nil {
		return nil
	}
	l := &lineage{fd: fd}
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 4<<20) != nil ||
		unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: procChannel}) != nil || l.send(procListen) != nil {
		_ = unix.Close(fd)
		return nil
	}
	return l
}

func (l *lineage) send(op uint32) error {
	var b [procHeader + 4]byte
	put := binary.NativeEndian
	put.PutUint32(b[0:], uint32(len(b)))
	put.PutUint16(b[4:], unix.NLMSG_DONE)
	put.PutUint32(b[unix.NLMSG_HDRLEN:], procChannel)
	put.PutUint32(b[unix.NLMSG_HDRLEN+4:], procChannel)
	put.PutUint16(b[unix.NLMSG_HDRLEN+16:], 4)
	put.PutUint32(b[procHeader:], op)
	return unix.Sendto(l.fd, b[:], 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK})
}

func (l *lineage) close() {
	if l != nil {
		_ = l.send(procIgnore) // older kernels go on producing events otherwise
		_ = unix.Close(l.fd)
	}
}

// parent returns the process that started pid, or that was its parent when it exited, if that
// happened since the lineage was opened.
func (l *lineage) parent(pid int) (int, bool) {
	if l == nil {
		return 0, false
	}
	if l.parents == nil {
		l.parents = map[int]int{}
	}
	var buf [256]byte
	for range maxDirty {
		n, err := unix.Read(l.fd, buf[:])
		if errors.Is(err, unix.ENOBUFS) || errors.Is(err, unix.EINTR) {
			l.lost = l.lost || errors.Is(err, unix.ENOBUFS)
			continue
		}
		if n < procHeader+40 {
			break
		}
		if len(l.parents) >= maxDirty {
			clear(l.parents)
			l.lost = true
		}
		// After the kind, the processor and the time come pairs of a thread and its process.
		data := buf[procHeader+16:]
		switch binary.NativeEndian.Uint32(buf[procHeader:]) {
		case procFork:
			if child := int32At(data, 8); child == int32At(data, 12) {
				l.parents[child] = int32At(data, 4)
			}
		case procExit: // without the start, a parent of 1 may only mean that the real one exited first
			if ended, parent := int32At(data, 4), int32At(data, 20); l.parents[ended] == 0 && parent > 0 && (parent > 1 || !l.lost) {
				l.parents[ended] = parent
			}
		}
	}
	parent, ok := l.parents[pid]
	return parent, ok
}
