package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// This file is for readers that cannot afford to parse every line of a large record.

// Segment appends the lines of the segment at offset to buf, and returns the offset of the next
// one. That is offset itself at the end of what has been written.
func (r *Reader) Segment(offset int64, buf []byte) (lines []byte, next int64, err error) {
	st, err := r.f.Stat()
	if err != nil {
		return buf, offset, fmt.Errorf("reading the record: %w", err)
	}
	if offset >= st.Size() {
		return buf, offset, nil
	}
	n, skip, err := segmentAt(r.f, offset, st.Size())
	switch {
	case errors.Is(err, errTorn) && lastSegment(r.f, st.Size()) < 0:
		return buf, offset, nil
	case err != nil:
		return buf, offset, r.damaged(offset, err)
	case skip:
		return buf, offset + n, nil
	}
	b := make([]byte, n)
	if _, err := r.f.ReadAt(b, offset); err != nil {
		return buf, offset, fmt.Errorf("reading the record: %w", err)
	}
	lines, err = r.dec.DecodeAll(b, buf)
	return lines, offset + n, r.damaged(offset, err)
}

// ParseAt parses a line of the segment at offset. Its errors do not quote the files that they
// name, because a record from elsewhere could name any file of a server.
func (r *Reader) ParseAt(offset int64, raw []byte) (line Line, err error) {
	if r.known != nil {
		err = sized(raw)
	}
	if err == nil {
		line, err = Parse(raw)
	}
	if end, ok := line.(*End); ok {
		end.Shown.withoutSource()
	}
	withoutSource(line)
	return line, r.damaged(offset, err)
}

// nextOf is Next for the lines of some types. It validates and bounds those of type Changes.
func (r *Reader) nextOf(types ...string) (Line, error) {
	for {
		raw, err := r.Raw()
		if raw == nil || err != nil {
			return nil, err
		}
		if kind, err := typeOf(raw); err == nil && !slices.Contains(types, string(kind)) {
			continue
		}
		line, err := r.ParseAt(r.start, raw)
		if l, ok := line.(*Changes); ok {
			l.clip()
		}
		if line != nil || err != nil {
			return line, err
		}
	}
}

// visitLines calls visit for each line of one type in the record at path. It does not parse the
// other lines.
func visitLines[T any](path, kind string, visit func(T)) error {
	r, err := Open(path)
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // only read

	prefix := []byte(`{"type":"` + kind + `",`)
	for {
		raw, err := r.Raw()
		if raw == nil || err != nil {
			return err
		}
		if !bytes.HasPrefix(raw, prefix) {
			continue
		}
		var line T
		if err := json.Unmarshal(raw, &line); err != nil {
			return fmt.Errorf("reading a line of the type %q in %s: %w", kind, path, err)
		}
		visit(line)
	}
}

// Head has the first fields of a Result line. Its slices point into the line.
type Head struct {
	Task       uint64
	Host, Kind []byte
	Item       int
	Outcome    byte
}

// Skim reads the head of a Result line. ok is false for other lines.
func Skim(raw []byte) (h Head, ok bool) {
	rest, ok := bytes.CutPrefix(raw, []byte(`{"type":"result","task":`))
	if !ok {
		return skimSlowly(raw)
	}
	number := func() (n uint64) {
		for ; len(rest) > 0 && '0' <= rest[0] && rest[0] <= '9'; rest = rest[1:] {
			n = 10*n + uint64(rest[0]-'0')
		}
		return n
	}
	text := func(key string) (v []byte) {
		if after, found := bytes.CutPrefix(rest, []byte(key)); found {
			v, rest, _ = bytes.Cut(after, []byte(`"`))
		}
		return v
	}
	h.Task = number()
	h.Host, h.Kind = text(`,"host":"`), text(`,"kind":"`)
	if rest, ok = bytes.CutPrefix(rest, []byte(`,"item":`)); ok {
		h.Item = int(number() & 0x7fffffff)
	}
	outcome := text(`,"outcome":"`)
	if len(outcome) != 1 || len(h.Host) == 0 || bytes.IndexByte(h.Host, '\\') >= 0 {
		return skimSlowly(raw)
	}
	h.Outcome = outcome[0]
	return h, true
}

// skimSlowly is Skim for escaped names and for lines that another program wrote.
func skimSlowly(raw []byte) (Head, bool) {
	if bytes.HasPrefix(raw, []byte(`{"type":"`)) && !bytes.HasPrefix(raw, []byte(`{"type":"result"`)) {
		return Head{}, false
	}
	var l struct {
		Type, Host, Kind, Outcome string
		Task                      uint64
		Item                      int
	}
	if json.Unmarshal(raw, &l) != nil || l.Type != typeResult {
		return Head{}, false
	}
	return Head{l.Task, []byte(l.Host), []byte(l.Kind), l.Item, (l.Outcome + ".")[0]}, true
}
