package undo

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"time"

	"github.com/fxamacker/cbor/v2"

	"volant/internal/fileid"
	"volant/wire"
)

// A log starts with a header: the magic number, the log's length, the run's maximum age in seconds,
// and a checksum. Each frame has a magic number, the lengths of its plain and sealed parts, a
// checksum of those and of the plain part, and then the parts.
const (
	logMagic   = "VUL1"
	headerSize = 24
	frameMagic = "\xf5VUF"
	prefixSize = 16
)

type frameKind uint8

const (
	frameKey      frameKind = 1  // a key, and what ran when it was made
	frameContent  frameKind = 2  // a piece of old content
	frameBefore   frameKind = 3  // an entry, before its change
	frameEnd      frameKind = 4  // all entries of a sub-task that did change something
	frameProgress frameKind = 5  // the observed entries of a sub-task so far
	frameJournal  frameKind = 32 // a journal, in a file of its own
)

// head is the plain part of a frame. It is authenticated with the sealed part.
type head struct {
	Kind    frameKind `cbor:"1,keyasint"`
	Key     uint64    `cbor:"2,keyasint"`           // see keyID
	Time    int64     `cbor:"3,keyasint,omitempty"` // identifies the sub-task
	Entry   int       `cbor:"4,keyasint,omitempty"` // of content
	Part    int       `cbor:"5,keyasint,omitempty"`
	Wrapped []byte    `cbor:"6,keyasint,omitempty"` // the key as an age file
	Author  *author   `cbor:"7,keyasint,omitempty"`
	Files   []blamed  `cbor:"8,keyasint,omitempty"`
	Empty   bool      `cbor:"9,keyasint,omitempty"` // the sub-task changed nothing after all
	// Named are the changed resources other than files, and Undo says that an undo changed them. 0.3.0 writes neither.
	Named []named `cbor:"15,keyasint,omitempty"`
	Undo  bool    `cbor:"16,keyasint,omitempty"`
	// MaxBytes is, in a key frame, the size limit with which the run was recorded.
	MaxBytes int64 `cbor:"10,keyasint,omitempty"`
	// Delta says that a progress frame has a progressDelta, and not all entries.
	Delta bool `cbor:"11,keyasint,omitempty"`
}

// author tells who changed the files of an end frame.
type author struct {
	Run    string `cbor:"1,keyasint"`
	User   string `cbor:"2,keyasint,omitempty"`
	Commit string `cbor:"3,keyasint,omitempty"`
	Task   string `cbor:"4,keyasint,omitempty"`
	Path   string `cbor:"5,keyasint,omitempty"`
	// Playbook identifies the run's playbook, and Undoes is the run whose change an undo reversed.
	// It is empty for a put-back. 0.4.0 writes neither.
	Playbook playbookID `cbor:"6,keyasint,omitzero"`
	Undoes   string     `cbor:"7,keyasint,omitempty"`
	// PutsBack is the run whose change a put-back applied again.
	PutsBack string `cbor:"10,keyasint,omitempty"`
}

// named is a changed service, account, package or other resource.
type named struct {
	Kind wire.ChangeKind `cbor:"1,keyasint"`
	Name string          `cbor:"2,keyasint,omitempty"`
}

// blamed is a changed file, with a stamp that shows without a key whether it has changed since.
type blamed struct {
	Change wire.Change `cbor:"1,keyasint"`
	Stamp  [3]int64    `cbor:"2,keyasint"`
	// Replaced is the change time of the old file, as in Stamp, or 0 if there was none.
	Replaced int64 `cbor:"3,keyasint,omitempty"`
}

// stampOf leaves out the device number, which a reboot may change.
func stampOf(id fileid.ID) [3]int64 { return [3]int64{int64(id.Ino), id.Mtime, id.Ctime} } //nolint:gosec // only compared

func encode(v any) []byte {
	b, _ := cbor.Marshal(v) // the types of this package always encode
	return b
}

// decoder accepts paths that are not UTF-8.
func decoder() cbor.DecMode {
	m, _ := cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid, MaxArrayElements: wire.MaxElements}.DecMode() // valid options
	return m
}

func appendHeader(b []byte, length int64, maxAge time.Duration) []byte {
	start := len(b)
	b = binary.BigEndian.AppendUint64(append(b, logMagic...), uint64(length)) //nolint:gosec // not negative
	b = binary.BigEndian.AppendUint64(b, uint64(maxAge/time.Second))          //nolint:gosec // not negative
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b[start:]))
}

func readHeader(f io.ReaderAt) (length int64, maxAge time.Duration, ok bool) {
	var b [headerSize]byte
	if _, err := f.ReadAt(b[:], 0); err != nil {
		return 0, defaultMaxAge, false
	}
	length = int64(binary.BigEndian.Uint64(b[4:]))                        //nolint:gosec // verified below
	maxAge = time.Duration(binary.BigEndian.Uint64(b[12:])) * time.Second //nolint:gosec // verified below
	if length < 0 || !bytes.Equal(appendHeader(nil, length, maxAge), b[:]) {
		return 0, defaultMaxAge, false
	}
	return length, maxAge, true
}

// appendFrame appends a frame. key is nil for one without a sealed part.
func appendFrame(b []byte, h *head, key *dataKey, secret []byte) []byte {
	plain, start := encode(h), len(b)
	b = append(append(append(b, frameMagic...), make([]byte, prefixSize-len(frameMagic))...), plain...)
	end := len(b)
	if key != nil {
		b = key.cipher.Seal(b, secret, plain)
	}
	binary.BigEndian.PutUint32(b[start+4:], uint32(len(plain))) //nolint:gosec // far smaller
	binary.BigEndian.PutUint32(b[start+8:], uint32(len(b)-end)) //nolint:gosec // far smaller
	binary.BigEndian.PutUint32(b[start+12:], checksum(b[start:], plain))
	return b
}

func checksum(prefix, plain []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(prefix[:12]), crc32.IEEETable, plain)
}

// frame is a frame that was found in a log.
type frame struct {
	plain      []byte
	at, length int64 // of the sealed part
}

// scanner reads the frames of a log without their sealed parts.
type scanner struct {
	file  io.ReaderAt
	size  int64
	buf   []byte
	bufAt int64
}

// read returns n bytes at an offset, or nil. They are valid until the next call.
func (s *scanner) read(at, n int64) []byte {
	if n > s.size-at || n > 1<<30 {
		return nil
	}
	if at < s.bufAt || at+n > s.bufAt+int64(len(s.buf)) {
		want := min(max(n, 32<<10), s.size-at)
		if int64(cap(s.buf)) < want {
			s.buf = make([]byte, want)
		}
		got, _ := s.file.ReadAt(s.buf[:want], at)
		s.buf, s.bufAt = s.buf[:got], at
		if int64(got) < n {
			return nil
		}
	}
	return s.buf[at-s.bufAt:][:n]
}

// each calls visit for every intact frame, and reports whether there was nothing else. The plain
// part is valid during the call.
func (s *scanner) each(visit func(frame)) (intact bool) {
	intact = true
	for at := int64(headerSize); at < s.size; {
		f, ok := s.frameAt(at)
		if !ok {
			at, intact = at+1, false
			continue
		}
		visit(f)
		at = f.at + f.length
	}
	return intact
}

func (s *scanner) frameAt(at int64) (frame, bool) {
	b := s.read(at, prefixSize)
	if b == nil || string(b[:4]) != frameMagic {
		return frame{}, false
	}
	n := prefixSize + int64(binary.BigEndian.Uint32(b[4:]))
	f := frame{at: at + n, length: int64(binary.BigEndian.Uint32(b[8:]))}
	if f.length > s.size-f.at {
		return f, false
	}
	if b = s.read(at, n); b == nil || checksum(b, b[prefixSize:]) != binary.BigEndian.Uint32(b[12:]) {
		return f, false
	}
	f.plain = b[prefixSize:]
	return f, true
}
