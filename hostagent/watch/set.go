package watch

import (
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"slices"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
	"volant/wire"
)

// digest stands for a state. The zero value is an unknown one.
type digest [16]byte

func sum[T string | []byte](data T) digest {
	full := sha256.Sum256([]byte(data))
	return digest(full[:])
}

// set is a wire.WatchSet with its states. The exported fields are stored.
type set struct {
	Key     string   `cbor:"1,keyasint"`
	Entries []*entry `cbor:"2,keyasint,omitempty"`
	Serial  uint64   `cbor:"3,keyasint,omitempty"`
	Omitted int      `cbor:"4,keyasint,omitempty"`

	id     fileid.ID // of its file when that was last read or written
	stored digest    // of that file's content
}

// entry is a resource of a set. The exported fields are stored.
type entry struct {
	Resource wire.Resource `cbor:"1,keyasint"`
	Tree     bool          `cbor:"2,keyasint,omitempty"`
	Private  bool          `cbor:"3,keyasint,omitempty"`
	Skip     string        `cbor:"4,keyasint,omitempty"`
	Reason   string        `cbor:"5,keyasint,omitempty"` // why it was not watched when it was last read
	Base     digest        `cbor:"6,keyasint"`           // the registered state
	Last     digest        `cbor:"7,keyasint"`           // the last known state
	// Late says that it changed between its task and the registration, so the run did not see Base.
	Late    bool `cbor:"8,keyasint,omitempty"`
	Shallow bool `cbor:"9,keyasint,omitempty"`
	Denied  bool `cbor:"10,keyasint,omitempty"` // root could watch it

	repeats int // registrations in a row before this one that were Late
	marks   []*mark
	schedule
}

func (e *entry) differs() bool { return e.Late || e.Last != e.Base }

// renumber sets the serial. further says that something has changed since it was last set.
func (s *set) renumber(further bool) {
	if !slices.ContainsFunc(s.Entries, (*entry).differs) {
		s.Serial = 0
	} else if further || s.Serial == 0 {
		// Random, so that a lost store cannot repeat one; 53 bits fit every JSON parser.
		s.Serial = 1 + rand.Uint64N(1<<53-1) //nolint:gosec // no secret
	}
}

func (s *set) status() *status {
	st := &status{hint: wire.Hint{Key: s.Key, Registered: true, Serial: s.Serial, NotWatched: s.Omitted}}
	h := &st.hint
	passwordsHidden := errors.Is(unix.Access(shadow, unix.R_OK), unix.EACCES)
	for _, e := range s.Entries {
		shown := e.Resource
		if e.Private {
			shown.Name = ""
		}
		if e.differs() && len(h.Changed) < wire.MaxHintChanged {
			h.Changed = append(h.Changed, shown)
		}
		if e.Denied || (passwordsHidden && e.Resource.Kind == wire.ChangeUser && e.Reason == "") {
			st.denied = append(st.denied, e.Resource)
		}
		if e.Reason == "" {
			h.Watched++
			continue
		}
		h.NotWatched++
		if len(h.Unwatched) < wire.MaxHintExcluded {
			h.Unwatched = append(h.Unwatched, wire.Unwatched{Resource: shown, Reason: e.Reason, Denied: e.Denied})
		}
	}
	return st
}
