package files

import (
	"strings"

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
