package plugins

import (
	_ "embed"
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"volant/controller/project/lang/trust"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// A loop or a play often gives a filter, test or lookup the same large value again. So a process
// keeps such a value (kept.py), and frames only name it. Values are compared by their contents,
// because templates change lists and dicts in place and build equal ones anew. The plugin gets its
// own copy and runs for every call: it may change its argument, keep state, or be random.

//go:embed kept.py
var keptSource string

const (
	// keptKey lists the kept values that a frame names. It is not sent.
	keptKey = "~kept"
	// keepOnlyKey lists the IDs of the values that a process must not forget.
	keepOnlyKey = "~keep_only"

	// minKeptSize is the number of items from which a value is kept. bytesPerItem converts a text.
	minKeptSize, bytesPerItem = 100, 64
	// A short list or dict near the top, as in [users, item], is not kept. Its items may be.
	wrapperItems, wrapperDepth = 8, 3
	// maxKeptValues bounds the kept values of a call, and those of a keptList.
	// maxKeptBytes bounds one value, and a keptList apart from the values of the latest call.
	maxKeptValues, maxKeptBytes = 16, 32 << 20
)

// keptValue is a large value as it was encoded. Only the field repeated changes after its creation.
type keptValue struct {
	id       int64
	raw      bool   // as in codec
	parts    []any  // what walkParts visited
	frame    []byte // defines it for a process
	repeated atomic.Bool

	refs             []any             // the values that are rendered when the plugin reads them
	sources, secrets map[string]string // as in view
	known            *ownTexts
	all              func() *ownTexts // if every text counts as the operator's
}

// The parts that stand for a container with so many items.
type (
	listPart  int
	tuplePart int
	dictPart  int
)

// walkParts visits all that decides how v is encoded, in order. It reports false if visit does, or
// if the encoding of a part depends on the call.
func walkParts(v any, depth int, visit func(part any) bool) bool {
	var items []any
	switch x := v.(type) {
	case string, *value.Template, int64, bool, nil, float64, *big.Int, *value.Vault, time.Time, value.Date:
		return visit(v)
	case *value.Dict:
		if depth >= maxDepth || !visit(dictPart(x.Len())) {
			return false
		}
		for i := range x.Len() {
			if key, item := x.At(i); !walkParts(key, depth+1, visit) || !walkParts(item, depth+1, visit) {
				return false
			}
		}
		return true
	case *value.List:
		v, items = listPart(len(x.Items)), x.Items
	case value.Tuple:
		v, items = tuplePart(len(x)), x
	default:
		return false
	}
	return depth < maxDepth && visit(v) && !slices.ContainsFunc(items, func(item any) bool { return !walkParts(item, depth+1, visit) })
}

// samePart reports whether a plugin and its guard cannot tell two parts apart.
func samePart(a, b any) bool {
	switch a := a.(type) {
	case string:
		b, ok := b.(string)
		if !ok || a != b {
			return false
		}
		return addressOf(a) == addressOf(b) || (trust.Known(a) == trust.Known(b) && trust.TagsOf(a) == trust.TagsOf(b))
	case float64: // 0.0 equals -0.0
		b, ok := b.(float64)
		return ok && math.Float64bits(a) == math.Float64bits(b)
	}
	return a == b
}

// textAddress identifies a string, whose trust depends on where it lies.
type textAddress struct {
	data *byte
	size int
}

func addressOf(text string) textAddress { return textAddress{unsafe.StringData(text), len(text)} }

// identityOf returns a key for this very list, dict or text, or nil for another type.
func identityOf(v any) any {
	switch x := v.(type) {
	case *value.List, *value.Dict, *value.Template:
		return v
	case string:
		if len(x) >= minKeptSize*bytesPerItem {
			return addressOf(x)
		}
	}
	return nil
}

// worthKeeping reports whether v is large, and neither a wrapper nor of a type that is never kept.
func worthKeeping(v any, depth int) bool {
	container, ok := v.(interface{ Len() int })
	if identityOf(v) == nil || (ok && container.Len() <= wrapperItems && depth < wrapperDepth) {
		return false
	}
	size := 0
	walkParts(v, depth, func(part any) bool {
		text, _ := value.Text(part)
		size += 1 + len(text)/bytesPerItem
		return size < minKeptSize
	})
	return size >= minKeptSize
}

func (k *keptValue) equals(v any, depth int) bool {
	rest := k.parts
	return walkParts(v, depth, func(part any) bool {
		if len(rest) == 0 || !samePart(rest[0], part) {
			return false
		}
		rest = rest[1:]
		return true
	})
}

// newKeptValue encodes v. It returns nil if v cannot be kept.
func (w *view) newKeptValue(v any, raw bool, depth int) *keptValue {
	k := &keptValue{id: w.s.h.keptIDs.Add(1), raw: raw}
	if !walkParts(v, depth, func(part any) bool { k.parts = append(k.parts, part); return true }) {
		return nil
	}
	inner := &view{s: &session{}, out: w.out}
	encoded, err := codec{view: inner, raw: raw}.encode(v, depth)
	if err != nil {
		return nil // the caller meets the error again
	}
	k.sources, k.secrets, k.known = inner.sources, inner.secrets, textsOf(v)
	for _, r := range inner.s.refs {
		k.refs = append(k.refs, r.v)
	}
	k.all = sync.OnceValue(func() *ownTexts {
		all := textsOf()
		all.keep(value.Tuple(k.parts))
		return all
	})

	head := binary.BigEndian.AppendUint64([]byte{0, 0, 0, 0, '#'}, uint64(k.id)) //nolint:gosec // it is positive
	k.frame, err = pyjson.Append(head, value.DictOf("value", encoded, "own", k.known.list(), "lazy", len(k.refs) > 0))
	if err != nil || len(k.frame) > maxKeptBytes {
		return nil
	}
	return k
}

// keep returns what stands for v in a frame, if v is a value that processes keep.
func (w *view) keep(v any, raw bool, depth int) (out any, ok bool) {
	if !w.keeps || len(w.named) == maxKeptValues || !worthKeeping(v, depth) {
		return nil, false
	}
	matches := func(k *keptValue) bool { return k.raw == raw && k.equals(v, depth) }
	k := w.s.findKept(matches)
	if k != nil {
		k.repeated.Store(true)
	} else if k = w.newKeptValue(v, raw, depth); k == nil {
		return nil, false
	}
	w.s.h.kept.use(k)
	w.s.h.kept.trim(1)

	if w.kept == nil {
		w.kept = map[any]*keptValue{}
	}
	w.kept[identityOf(v)], w.named = k, append(w.named, k)
	first := len(w.s.refs)
	for _, inner := range k.refs {
		w.s.refs = append(w.s.refs, ref{scope: w.out.Scope(), v: inner})
	}
	return value.DictOf(tag, "kept", "v", k.id, "first_ref", int64(first)), true
}

// attachKept adds the values that were kept since the last frame to this one.
func (w *view) attachKept(frame *value.Dict) {
	if len(w.named) > w.attached {
		frame.Set(keptKey, w.named[w.attached:])
		w.attached = len(w.named)
	}
}

// findKept searches the values of the session's worker, and then the latest of the run.
func (s *session) findKept(matches func(*keptValue) bool) *keptValue {
	s.mu.Lock()
	var candidates []*keptValue
	if s.p != nil {
		candidates = s.p.kept.values()
	}
	s.mu.Unlock()
	candidates = append(candidates, s.h.kept.values()...)
	if i := slices.IndexFunc(candidates, matches); i >= 0 {
		return candidates[i]
	}
	return nil
}

// repeatedValues returns the latest values that more than one call was given.
func (h *Helper) repeatedValues() []*keptValue {
	return slices.DeleteFunc(h.kept.values(), func(k *keptValue) bool { return !k.repeated.Load() })
}

// sentText returns the trusted text that was sent with these contents.
func (w *view) sentText(text string) (sent string, ok bool) {
	sent, ok = w.sources[text]
	for i := 0; !ok && i < len(w.named); i++ {
		sent, ok = w.named[i].sources[text]
	}
	return sent, ok
}

// sentSecret returns the decrypted text that was sent for a ciphertext.
func (w *view) sentSecret(ciphertext string) (sent string, ok bool) {
	sent, ok = w.secrets[ciphertext]
	for i := 0; !ok && i < len(w.named); i++ {
		sent, ok = w.named[i].secrets[ciphertext]
	}
	return sent, ok
}

// sendKept sends those values of a frame that the process lacks, and returns the frame to send.
func (p *process) sendKept(frame *value.Dict) (*value.Dict, error) {
	named, ok := frame.Lookup(keptKey).([]*keptValue)
	if !ok {
		return frame, nil
	}
	frame = frame.Clone()
	frame.Delete(keptKey)
	for _, k := range named {
		if !slices.Contains(p.kept.values(), k) {
			if err := p.write(slices.Clone(k.frame)); err != nil {
				return nil, err
			}
		}
		p.kept.use(k)
	}
	// The guard of a call in progress may still need a value.
	if frame.Has("op") && p.calls == 1 && p.kept.trim(len(named)) {
		ids := &value.List{}
		for _, k := range p.kept.values() {
			ids.Items = append(ids.Items, k.id)
		}
		frame.Set(keepOnlyKey, ids)
	}
	return frame, nil
}

// keptList has values in the order of their last use, latest first. It is safe for concurrent use.
type keptList struct {
	mu   sync.Mutex
	list []*keptValue
}

func (l *keptList) values() []*keptValue {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.list)
}

func (l *keptList) use(k *keptValue) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = slices.Insert(slices.DeleteFunc(l.list, func(other *keptValue) bool { return other == k }), 0, k)
}

// trim drops the values beyond the limits, except the first spared ones. It reports whether it did.
func (l *keptList) trim(spared int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	size := 0
	for i, k := range l.list {
		size += len(k.frame)
		if i >= spared && (i >= maxKeptValues || size > maxKeptBytes) {
			l.list = slices.Delete(l.list, i, len(l.list))
			return true
		}
	}
	return false
}
