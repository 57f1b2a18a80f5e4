package record

import (
	"bytes"
	"errors"
	"os"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"volant/internal/platform"
)

// endReserve is the disk space that a record allocates ahead of its last byte, so that the run
// can write its end after the disk has filled up.
const endReserve = 128 << 10

// output appends segments to a file. Segments that cannot be written stay in the backlog and are
// tried again at the same offset, so the file never has a gap.
type output struct {
	f       *os.File
	enc     *zstd.Encoder
	offset  int64 // of the next segment
	backlog []segment
	size    int // bytes in the backlog
}

type segment struct {
	data  []byte
	lines int
}

// add compresses lines into the backlog. It returns how many are too long for a segment.
func (o *output) add(lines []byte) (dropped int) {
	for len(lines) > 0 {
		n := len(lines)
		if n > maxSegment/2 {
			n = bytes.LastIndexByte(lines[:maxSegment/2], '\n') + 1
		}
		if n == 0 {
			_, lines, _ = bytes.Cut(lines, []byte("\n"))
			dropped++
			continue
		}
		s := segment{o.enc.EncodeAll(lines[:n], nil), bytes.Count(lines[:n], []byte("\n"))}
		o.backlog, o.size, lines = append(o.backlog, s), o.size+len(s.data), lines[n:]
	}
	return dropped
}

// flush writes segments for as long as reserve bytes can be allocated behind them. A record that
// has a beginning therefore has room for its end, without which it would look interrupted.
func (o *output) flush(reserve int) error {
	for len(o.backlog) > 0 {
		data := o.backlog[0].data
		if err := o.allocate(len(data) + reserve); err != nil {
			return err
		}
		if _, err := o.f.WriteAt(data, o.offset); err != nil {
			return err
		}
		o.backlog[0] = segment{}
		o.backlog, o.size, o.offset = o.backlog[1:], o.size-len(data), o.offset+int64(len(data))
	}
	return nil
}

// allocate reserves n bytes behind the last segment without changing the size of the file. It
// does nothing on file systems that cannot do that.
func (o *output) allocate(n int) error {
	err := platform.Allocate(o.f, o.offset, int64(n))
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return err
	}
	return nil
}

// end writes the last line as a segment of its own, followed by the trailer, and releases the
// reserve. The backlog is not written.
func (o *output) end(line []byte) error {
	data := append(o.enc.EncodeAll(append(line, '\n'), nil), trailer(o.offset)...)
	if _, err := o.f.WriteAt(data, o.offset); err != nil {
		return err
	}
	return o.f.Truncate(o.offset + int64(len(data)))
}
