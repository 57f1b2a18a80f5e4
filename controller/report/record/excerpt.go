package record

import (
	"fmt"
	"io"
	"slices"
)

// Excerpt copies a record without its inventory, for a reader who may see only the hosts of the
// run. The same record always gives the same bytes, so a client can continue a broken download.
type Excerpt struct {
	from     *Reader
	to       io.Writer
	editPlan func(file []byte) ([]byte, error)

	written int64  // bytes
	lines   []byte // for the next segment
	plan    []byte // the parts that have been read so far
}

// NewExcerpt returns an Excerpt that has copied nothing yet. editPlan removes the inventory from
// the file of a plan.
func NewExcerpt(from *Reader, to io.Writer, editPlan func(file []byte) ([]byte, error)) *Excerpt {
	return &Excerpt{from: from, to: to, editPlan: editPlan}
}

// Copy copies the lines that the record has gained since the last call.
func (e *Excerpt) Copy() error {
	for {
		raw, err := e.from.Raw()
		if raw == nil || err != nil {
			return err
		}
		if err := e.add(raw); err != nil {
			return err
		}
		if endsSegment := len(e.from.lines) == 0; endsSegment {
			if err := e.flush(); err != nil {
				return err
			}
		}
	}
}

// add copies, changes or omits a line.
func (e *Excerpt) add(raw []byte) error {
	line, err := Parse(raw)
	if err != nil {
		return err
	}
	if part, ok := line.(*Plan); ok {
		e.plan = append(e.plan, part.Data...)
		return nil
	}

	switch l := line.(type) {
	case nil, *Inventory, *Reads, *Files: // they describe the inventory, and a line of an unknown type may
		return nil
	case *Hosts:
		l.Hosts, l.Groups, l.HostVariables, l.PortableVariables = []string{}, nil, nil, nil
		l.InventorySize, l.InventoryOmitted = 0, true
		raw = encoded(l)
	case *End:
		return e.end(raw)
	}
	e.put(raw)
	return nil
}

// end writes the plan, which is only now known to be whole, and the last line with its trailer.
func (e *Excerpt) end(raw []byte) error {
	if err := e.flush(); err != nil {
		return err
	}
	if err := e.writePlan(); err != nil {
		return err
	}
	offset := e.written
	e.put(raw)
	if err := e.flush(); err != nil {
		return err
	}
	return e.write(trailer(offset))
}

func (e *Excerpt) writePlan() error {
	if e.plan == nil {
		return nil
	}
	file, err := e.editPlan(e.plan)
	if err != nil {
		return fmt.Errorf("copying the plan of the record: %w", err)
	}
	e.plan = nil
	for part := range slices.Chunk(file, planPartSize) {
		e.put(encoded(&Plan{Data: part}))
		if err := e.flush(); err != nil {
			return err
		}
	}
	return nil
}

func (e *Excerpt) put(line []byte) {
	e.lines = append(append(e.lines, line...), '\n')
}

// flush writes the collected lines as a segment.
func (e *Excerpt) flush() error {
	if len(e.lines) == 0 {
		return nil
	}
	enc, err := theEncoder()
	if err != nil {
		return fmt.Errorf("copying the record: %w", err)
	}
	segment := enc.EncodeAll(e.lines, nil)
	e.lines = e.lines[:0]
	return e.write(segment)
}

func (e *Excerpt) write(b []byte) error {
	n, err := e.to.Write(b)
	e.written += int64(n)
	if err != nil {
		return fmt.Errorf("copying the record: %w", err)
	}
	return nil
}
