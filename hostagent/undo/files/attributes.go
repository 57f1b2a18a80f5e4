package files

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io/fs"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
)

// WithoutContent returns the state of a regular file such that only its owner, mode, extended
// attributes and flags are compared. Other states are returned as they are.
func WithoutContent(s resource.State) resource.State {
	f, err := decode(s)
	if err != nil || !f.regular() {
		return s
	}
	f.Size, f.Digest, f.Unsaved = 0, nil, true
	return resource.State{Data: encode(f.node), Extra: encode(f.extra), Summary: strings.Replace(f.summary(), ", 0 bytes", "", 1)}
}

// WithContentOf returns a state of WithoutContent with the content and times of another state.
func WithContentOf(attributes, content resource.State) resource.State {
	a, _ := decode(attributes)
	f, _ := decode(content)
	f.Mode, f.UID, f.GID, f.Xattrs, f.Flags, f.Unsaved = a.Mode, a.UID, a.GID, a.Xattrs, a.Flags, true
	return f.state()
}

// Write replaces a regular file in one step. The new file has the extended attributes and flags of the
// present one, or of the state like if there is none, and the given mode and owner.
func Write(ctx context.Context, name string, data []byte, like resource.State, mode fs.FileMode, uid, gid int) error {
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	now, err := Kind{}.Read(ctx, name, nil)
	if err != nil {
		return err
	}
	if now.Exists() {
		like = now
	}
	model, err := decode(like)
	if err != nil {
		return err
	}
	sum := sha256.Sum256(data)
	to := &file{node: node{
		Mode: unix.S_IFREG | uint32(mode.Perm()), UID: uint32(uid), GID: uint32(gid), //nolint:gosec // they came from the kernel
		Size: int64(len(data)), Digest: sum[:], Xattrs: model.Xattrs, Flags: model.Flags,
	}}
	return Kind{}.Restore(ctx, resource.Restoration{Name: name, From: now, To: to.state(), Content: bytes.NewReader(data)})
}
