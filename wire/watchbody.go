package wire

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode"

	"volant/internal/py/value"
	"volant/internal/shorten"
)

// Limits of the messages about watching.
const (
	MaxWatchKey  = 512      // bytes of WatchSet.Key
	maxSetBytes  = 12 << 20 // of an encoded WatchSet, which leaves room in its frame
	managedBytes = 32       // of an encoded Managed without its texts, at most
	maxHintKind  = 32       // bytes of a kind in a printable Hint
	maxHintText  = 512      // bytes of a name or reason there
)

// Subscribe asks for the Hint of each key, at once and after every change. It replaces the link's earlier subscription.
type Subscribe struct {
	Keys []string `cbor:"1,keyasint,omitempty"` // at most MaxWatchSets
}

// Kind is KindSubscribe.
func (*Subscribe) Kind() Kind { return KindSubscribe }

// Kind is KindHint.
func (*Hint) Kind() Kind { return KindHint }

// WatchTask returns the sub-task that registers set; the caller adds the ID. Resources that exceed the
// limits of a set or a frame are counted in Omitted. The task changes nothing on the host, so an
// agent serves it whatever Check, NoChange and Undo say, and does not log it.
func WatchTask(set WatchSet) Task {
	all, size := set.Resources, 0
	set.Resources = make([]Managed, 0, min(len(all), MaxWatched))
	for _, m := range all {
		n := managedBytes + len(m.Resource.Kind) + len(m.Resource.Name) + len(m.Skip)
		if n > MaxText || size+n > maxSetBytes || len(set.Resources) == MaxWatched {
			set.Omitted++
			continue
		}
		set.Resources, size = append(set.Resources, m), size+n
	}
	return Task{Module: WatchModule, Native: true, Args: Dict{value.DictOf("set", set.append(nil))}, Options: Dict{value.NewDict(0)}}
}

// WatchSetOf returns the set of a WatchTask.
func WatchSetOf(t *Task) (set WatchSet, err error) {
	if err := Parse(bytesOf(t.Args, "set"), set.field); err != nil {
		return set, fmt.Errorf("invalid set of watched resources: %w", err)
	}
	if set.Key == "" || len(set.Key) > MaxWatchKey {
		return set, fmt.Errorf("the key of a set of watched resources must have 1 to %d bytes", MaxWatchKey)
	}
	return set, nil
}

// WatchOutcome returns the outcome of a WatchTask, with the set's status after registering.
func WatchOutcome(h Hint) *Outcome {
	b, _ := h.AppendBody(nil) // never fails
	return &Outcome{Result: Dict{value.DictOf("changed", false, "hint", b)}, Path: "native"}
}

// HintOf returns the status in a WatchOutcome.
func HintOf(out *Outcome) (h Hint, err error) {
	if h.ParseBody(bytesOf(out.Result, "hint")) != nil {
		return Hint{}, errors.New("the host's reply is not valid")
	}
	return h, nil
}

// Printable returns h with its lists and texts cut to the limits of a hint, and without control characters.
func (h Hint) Printable() Hint {
	short := func(r Resource) Resource {
		return Resource{Kind: ChangeKind(PrintableText(string(r.Kind), maxHintKind)), Name: PrintableText(r.Name, maxHintText)}
	}
	changed, unwatched := h.Changed, h.Unwatched
	h.Changed, h.Unwatched = nil, nil
	for _, r := range changed[:min(len(changed), MaxHintChanged)] {
		h.Changed = append(h.Changed, short(r))
	}
	for _, u := range unwatched[:min(len(unwatched), MaxHintExcluded)] {
		h.Unwatched = append(h.Unwatched, Unwatched{Resource: short(u.Resource), Reason: PrintableText(u.Reason, maxHintText), Denied: u.Denied})
	}
	return h
}

// PrintableText cuts s to limit bytes, and replaces control characters and invalid UTF-8 by question marks.
func PrintableText(s string, limit int) string {
	if len(s) > limit {
		s = shorten.Text(s, limit-len("..."), "...")
	}
	return strings.Map(func(r rune) rune {
		if r == unicode.ReplacementChar || !unicode.IsGraphic(r) {
			return '?'
		}
		return r
	}, s)
}

func bytesOf(d Dict, name string) (b []byte) {
	if d.Dict != nil {
		b, _ = d.Lookup(name).([]byte)
	}
	return b
}

// appendList writes a list unless it is empty.
func appendList[T any](f *Fields, k byte, list []T, item func(*T, []byte) []byte) {
	if len(list) == 0 {
		return
	}
	f.key(k)
	f.B = appendHead(f.B, 4, uint64(len(list)))
	for i := range list {
		f.B = item(&list[i], f.B)
	}
}

// count reads a number that is not negative.
func (p *Parser) count(to *int) error {
	n, err := p.Int(0, math.MaxInt32)
	*to = int(n)
	return err
}

func (r *Resource) append(b []byte) []byte {
	f := NewFields(b)
	f.TextAlways(1, string(r.Kind))
	f.TextAlways(2, r.Name)
	return f.B
}

func (r *Resource) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return shortText(p, &r.Kind)
		case 2:
			return shortText(p, &r.Name)
		}
		return p.Skip()
	})
}

func (m *Managed) append(b []byte) []byte {
	f := NewFields(b)
	f.key(1)
	f.B = m.Resource.append(f.B)
	f.Bool(2, m.Tree)
	f.Int(3, int64(m.Age))
	f.Text(4, m.Skip)
	f.Bool(5, m.Private)
	f.Bool(6, m.Shallow)
	return f.B
}

func (m *Managed) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return m.Resource.parse(p)
		case 2:
			return p.Bool(&m.Tree)
		case 3:
			n, err := p.Int(math.MinInt64, math.MaxInt64)
			m.Age = time.Duration(n)
			return err
		case 4:
			return shortText(p, &m.Skip)
		case 5:
			return p.Bool(&m.Private)
		case 6:
			return p.Bool(&m.Shallow)
		}
		return p.Skip()
	})
}

func (s *WatchSet) append(b []byte) []byte {
	f := NewFields(b)
	f.TextAlways(1, s.Key)
	appendList(&f, 2, s.Resources, (*Managed).append)
	f.Bool(3, s.Partial)
	f.Bool(4, s.Remove)
	f.Int(5, int64(s.Omitted))
	f.Int(6, int64(s.Root))
	return f.B
}

func (s *WatchSet) field(p *Parser, key uint64) error {
	switch key {
	case 1:
		return shortText(p, &s.Key)
	case 2:
		return listOf(p, &s.Resources, MaxWatched, (*Managed).parse)
	case 3:
		return p.Bool(&s.Partial)
	case 4:
		return p.Bool(&s.Remove)
	case 5:
		return p.count(&s.Omitted)
	case 6:
		return p.count((*int)(&s.Root))
	}
	return p.Skip()
}

func (u *Unwatched) append(b []byte) []byte {
	f := NewFields(b)
	f.key(1)
	f.B = u.Resource.append(f.B)
	f.TextAlways(2, u.Reason)
	f.Bool(3, u.Denied)
	return f.B
}

func (u *Unwatched) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return u.Resource.parse(p)
		case 2:
			return shortText(p, &u.Reason)
		case 3:
			return p.Bool(&u.Denied)
		}
		return p.Skip()
	})
}

// AppendBody implements Body.
func (h *Hint) AppendBody(b []byte) ([]byte, error) {
	f := NewFields(b)
	f.TextAlways(1, h.Key)
	f.Bool(2, h.Registered)
	if h.Serial != 0 {
		f.key(3)
		f.B = appendHead(f.B, 0, h.Serial)
	}
	appendList(&f, 4, h.Changed, (*Resource).append)
	f.Int(5, int64(h.Watched))
	f.Int(6, int64(h.NotWatched))
	appendList(&f, 7, h.Unwatched, (*Unwatched).append)
	f.Bool(8, h.Root)
	return f.B, nil
}

// ParseBody implements Body.
func (h *Hint) ParseBody(b []byte) error {
	return Parse(b, func(p *Parser, key uint64) (err error) {
		switch key {
		case 1:
			return shortText(p, &h.Key)
		case 2:
			return p.Bool(&h.Registered)
		case 3:
			if !p.null() {
				h.Serial, err = p.due(0, "a serial number")
			}
			return err
		case 4:
			return listOf(p, &h.Changed, MaxHintChanged, (*Resource).parse)
		case 5:
			return p.count(&h.Watched)
		case 6:
			return p.count(&h.NotWatched)
		case 7:
			return listOf(p, &h.Unwatched, MaxHintExcluded, (*Unwatched).parse)
		case 8:
			return p.Bool(&h.Root)
		}
		return p.Skip()
	})
}
