// Package lease ties a run to the server that started it, where several servers share the
// work. The server writes the State of its lease to a file once a second. Its runs inherit
// the open file and check it before each sub-task; see docs/adr/0014-several-servers.md.
package lease

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/platform"
)

const (
	// PauseAfter is how long after the last sign of its server a run starts no sub-task.
	// Other servers wait longer before they take over.
	PauseAfter = 5 * time.Second
	// StopAfter is how long after that sign a run stops.
	StopAfter = time.Minute
)

// State is what a server tells its runs. Times are those of Now.
type State struct {
	Number    int64         // of the server's lease
	Written   time.Duration // the server was alive then
	Confirmed time.Duration // the database had the lease then
	Until     time.Duration // sub-tasks may start before this
}

// Now is the time since the machine booted. All processes share it, it cannot be set, and it includes
// a suspend.
func Now() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(platform.BootClock, &t) // every supported kernel has this clock
	return time.Duration(t.Nano())
}

// size is that of a State in the file. A checksum follows.
const size = 32

// Write overwrites the state in place, which needs no free space on the disk.
func (s State) Write(w io.WriterAt) error {
	b, err := binary.Append(nil, binary.BigEndian, s)
	if err == nil {
		_, err = w.WriteAt(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)), 0)
	}
	return err
}

// Read reads a state. It fails if a write is only partly done.
func Read(r io.ReaderAt) (s State, err error) {
	var b [size + crc32.Size]byte
	if _, err := r.ReadAt(b[:], 0); err != nil {
		return s, err
	}
	if crc32.ChecksumIEEE(b[:size]) != binary.BigEndian.Uint32(b[size:]) {
		return s, errors.New("the lease file has an invalid checksum")
	}
	_, err = binary.Decode(b[:size], binary.BigEndian, &s)
	return s, err
}
