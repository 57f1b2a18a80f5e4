// Package files reads and restores files, directories, links, FIFOs and devices for undo, with
// their content, owner, mode, extended attributes, inode flags and times.
//
// A state records the directory that held the file, with links resolved. Restore opens that
// directory without following links, so a link that was put in its path later is a conflict.
package files

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strconv"
	"time"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// Kind is the resource.Kind of wire.ChangeFile. The fields only affect Read: every Kind
// restores every state.
type Kind struct {
	// Metadata saves no content, and does not read that of a large file. See resource.Change.
	Metadata bool
	// Keys marks the file as a list of authorized SSH keys, whatever its name.
	Keys bool
}

// For returns the Kind that reads the states before and after a change.
func For(c resource.Change) Kind { return Kind{Metadata: c.Metadata, Keys: c.Keys} }

// Reversal returns wire.ReversalExact.
func (Kind) Reversal() wire.Reversal { return wire.ReversalExact }

// node is resource.State.Data. It has nothing that a reboot changes. Paths are bytes because
// they need not be UTF-8.
type node struct {
	Mode   uint32  `cbor:"1,keyasint"` // with the type
	UID    uint32  `cbor:"2,keyasint,omitempty"`
	GID    uint32  `cbor:"3,keyasint,omitempty"`
	Size   int64   `cbor:"4,keyasint,omitempty"`
	Digest []byte  `cbor:"5,keyasint,omitempty"` // SHA-256; none in a shallow state
	Target []byte  `cbor:"6,keyasint,omitempty"`
	Device uint64  `cbor:"7,keyasint,omitempty"`
	Xattrs []xattr `cbor:"8,keyasint,omitempty"` // sorted by name
	Flags  uint32  `cbor:"9,keyasint,omitempty"`
	Parent []byte  `cbor:"10,keyasint,omitempty"` // the resolved directory, if the name leads through a link
}

type xattr struct {
	_           struct{} `cbor:",toarray"`
	Name, Value []byte
}

// extra is resource.State.Extra.
type extra struct {
	Atime [2]int64 `cbor:"1,keyasint"` // seconds and nanoseconds
	Mtime [2]int64 `cbor:"2,keyasint"`
	Ctime [2]int64 `cbor:"3,keyasint"`
	Inode uint64   `cbor:"4,keyasint,omitempty"`
	Links uint64   `cbor:"5,keyasint,omitempty"`
	// Unsaved says that Kind.Metadata left the content out.
	Unsaved bool      `cbor:"6,keyasint,omitempty"`
	Keys    bool      `cbor:"7,keyasint,omitempty"` // it lists authorized SSH keys
	Lines   []keyLine `cbor:"8,keyasint,omitempty"` // of such a file
	Holes   []hole    `cbor:"9,keyasint,omitempty"`
}

// file is a decoded state. The zero value is absent.
type file struct {
	node
	extra
}

func (f *file) kind() uint32  { return f.Mode & unix.S_IFMT }
func (f *file) exists() bool  { return f.Mode != 0 }
func (f *file) regular() bool { return f.kind() == unix.S_IFREG }

// sameContent reports whether two files differ in their metadata at most.
func (f *file) sameContent(o *file) bool {
	return f.kind() == o.kind() && f.Size == o.Size && f.Device == o.Device && bytes.Equal(f.Target, o.Target) &&
		(f.Digest == nil || o.Digest == nil || bytes.Equal(f.Digest, o.Digest))
}

func encode(v any) []byte {
	b, _ := cbor.Marshal(v) // these types always encode
	return b
}

func (f *file) state() resource.State {
	if !f.exists() {
		return resource.State{}
	}
	s := resource.State{Data: encode(f.node), Extra: encode(f.extra), Summary: f.summary()}
	if f.regular() {
		outline := f.node
		outline.Digest = encode(f.Mtime)
		sum := sha256.Sum256(encode(outline))
		s.Outline, s.Shallow = sum[:16], f.Digest == nil
	}
	return s
}

func decode(s resource.State) (*file, error) {
	f := new(file)
	if !s.Exists() {
		return f, nil
	}
	err := cbor.Unmarshal(s.Data, &f.node)
	if err == nil && len(s.Extra) > 0 {
		err = cbor.Unmarshal(s.Extra, &f.extra)
	}
	if err != nil {
		return new(file), fmt.Errorf("decoding the saved state: %w", err)
	}
	return f, nil
}

// decodeNode is decode for the callers that need nothing of resource.State.Extra.
func decodeNode(s resource.State) *file {
	f, _ := decode(resource.State{Data: s.Data})
	return f
}

// Mode returns the st_mode of a state, or 0 if the file is absent.
func Mode(s resource.State) uint32 { return decodeNode(s).Mode }

// Size returns the length of the content of a state.
func Size(s resource.State) int64 { return decodeNode(s).Size }

// Owner returns the user ID of a state.
func Owner(s resource.State) uint32 { return decodeNode(s).UID }

// Times returns when the content and the status of a state last changed.
func Times(s resource.State) (modified, changed time.Time) {
	f, _ := decode(s)
	return time.Unix(f.Mtime[0], f.Mtime[1]), time.Unix(f.Ctime[0], f.Ctime[1])
}

// Inode returns the inode number of a state, or 0 if the file is absent.
func Inode(s resource.State) uint64 {
	f, _ := decode(s)
	return f.Inode
}

// SameInode reports whether two states are of the same file.
func SameInode(a, b resource.State) bool {
	x, _ := decode(a)
	y, _ := decode(b)
	return x.exists() && x.Inode == y.Inode
}

// Target returns the target of a link, or "".
func Target(s resource.State) string {
	f, _ := decode(s)
	return string(f.Target)
}

// Digest identifies the content of a state. It is empty if there is none, or if it was not read.
func Digest(s resource.State) string {
	f, _ := decode(s)
	if f.Size == 0 {
		return ""
	}
	return string(f.Digest)
}

// HasContent reports whether a state is of a regular file whose content has a SHA-256 digest.
func HasContent(s resource.State, digest []byte) bool {
	f, _ := decode(s)
	return f.Digest != nil && bytes.Equal(f.Digest, digest)
}

// SameContent reports whether two states are of regular files with the same content.
func SameContent(a, b resource.State) bool {
	x, _ := decode(a)
	y, _ := decode(b)
	return x.Digest != nil && bytes.Equal(x.Digest, y.Digest)
}

var typeNames = map[uint32]string{
	0: "absent", unix.S_IFREG: "file", unix.S_IFDIR: wire.SummaryDirectory, unix.S_IFLNK: "link", unix.S_IFIFO: "FIFO",
	unix.S_IFCHR: "character device", unix.S_IFBLK: "block device", unix.S_IFSOCK: "socket",
}

func (f *file) summary() string {
	s := fmt.Sprintf("%04o %s, ", f.Mode&0o7777, f.owner())
	switch {
	case f.kind() == unix.S_IFLNK:
		return f.owner() + wire.SummaryLink + strconv.Quote(string(f.Target))
	case !f.regular():
		s += typeNames[f.kind()]
	case f.Size == 1:
		s += "1 byte"
	default:
		s += strconv.FormatInt(f.Size, 10) + " bytes"
	}
	if f.Flags != 0 {
		s += ", attributes " + flagLetters(f.Flags)
	}
	return s
}
