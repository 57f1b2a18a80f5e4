package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// A file is a sequence of segments: zstd frames, each with whole lines. Behind the
// segment with the End line there is a skippable frame, which decompressors leave
// out, with the place where that segment begins: so a list of runs needs two short
// reads of a file.
const (
	frameMagic = 0xfd2fb528
	skipMagic  = 0x184d2a50
	skipMask   = 0xfffffff0
	trailerLen = 16

	// maxSegment bounds a segment, compressed and not: a record may come from elsewhere.
	maxSegment = 64 << 20
)

// errTorn says that the file ends inside a segment: it is being written, or its
// writer was killed.
var errTorn = errors.New("the last segment is truncated")

var errNoRecord = errors.New("not a run record")

// trailer is the frame behind the last segment, which begins at offset.
func trailer(offset int64) []byte {
	b := binary.LittleEndian.AppendUint32(nil, skipMagic)
	b = binary.LittleEndian.AppendUint32(b, 8)
	return binary.LittleEndian.AppendUint64(b, uint64(offset))
}

// lastSegment is where the segment with the End line begins, or -1.
func lastSegment(r io.ReaderAt, size int64) int64 {
	var b [trailerLen]byte
	if size < trailerLen {
		return -1
	}
	if _, err := r.ReadAt(b[:], size-trailerLen); err != nil {
		return -1
	}
	offset := int64(binary.LittleEndian.Uint64(b[8:]))
	if binary.LittleEndian.Uint32(b[:]) != skipMagic || binary.LittleEndian.Uint32(b[4:]) != 8 || offset < 0 || offset > size-trailerLen {
		return -1
	}
	return offset
}

// segmentAt measures the frame at offset. skip says that it holds nothing to read.
func segmentAt(r io.ReaderAt, offset, size int64) (length int64, skip bool, err error) {
	read := func(b []byte, at int64) error {
		if offset+at+int64(len(b)) > size {
			return errTorn
		}
		if _, err := r.ReadAt(b, offset+at); errors.Is(err, io.EOF) { // the writer has cut off a failed write
			return errTorn
		} else if err != nil {
			return fmt.Errorf("reading the record: %w", err)
		}
		return nil
	}
	var b [8]byte
	if err := read(b[:5], 0); err != nil {
		return 0, false, err
	}
	switch magic := binary.LittleEndian.Uint32(b[:]); {
	case magic&skipMask == skipMagic:
		if err := read(b[:8], 0); err != nil {
			return 0, false, err
		}
		length = 8 + int64(binary.LittleEndian.Uint32(b[4:]))
		if offset+length > size {
			return 0, false, errTorn
		}
		return length, true, nil
	case magic != frameMagic && offset > 0:
		return 0, false, errors.New("no segment starts at this offset")
	case magic != frameMagic:
		return 0, false, errNoRecord
	}
	// A frame's header says how long it is itself; then come blocks, of which the last
	// is marked.
	flags := b[4]
	single, checksum := flags>>5&1, flags>>2&1
	length = 5 + int64([]int{0, 1, 2, 4}[flags&3]) + int64([]int{0, 2, 4, 8}[flags>>6])
	if single == 0 {
		length++
	} else if flags>>6 == 0 {
		length++
	}
	for {
		if err := read(b[:3], length); err != nil {
			return 0, false, err
		}
		header := uint32(b[0]) | uint32(b[1])<<8 | uint32(b[2])<<16
		block := int64(header >> 3)
		if header>>1&3 == 1 { // one byte, repeated
			block = 1
		}
		if length += 3 + block; length > maxSegment {
			return 0, false, errors.New("a segment of this record is too long")
		}
		if header&1 == 1 {
			break
		}
	}
	length += 4 * int64(checksum)
	if offset+length > size {
		return 0, false, errTorn
	}
	return length, false, nil
}

// wholeUpTo is how much of a file is whole segments.
func wholeUpTo(r io.ReaderAt, size int64) (end int64, err error) {
	for end < size {
		n, _, err := segmentAt(r, end, size)
		if errors.Is(err, errTorn) {
			return end, nil
		}
		if err != nil {
			return end, err
		}
		end += n
	}
	return end, nil
}

// encoder and decoder are the process's; both may be used by several goroutines.
var (
	theEncoder = sync.OnceValues(func() (*zstd.Encoder, error) {
		return zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true))
	})
	theDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(2), zstd.WithDecoderMaxMemory(maxSegment), zstd.WithDecoderLowmem(true))
	})
)
