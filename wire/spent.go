package wire

import "errors"

// MaxSpent bounds Outcome.Spent.
const MaxSpent = 512

// Spent is an item of a sub-task's profile. The items do not overlap.
type Spent struct {
	Kind   uint8  `cbor:"1,keyasint,omitempty"` // a stopwatch.Kind
	Name   string `cbor:"2,keyasint,omitempty"` // of a program, without its directory and arguments
	Reason string `cbor:"3,keyasint,omitempty"`
	Calls  int64  `cbor:"4,keyasint,omitempty"`
	Time   int64  `cbor:"5,keyasint,omitempty"` // nanoseconds
}

func (s *Spent) append(b []byte) []byte {
	f := NewFields(b)
	f.Int(1, int64(s.Kind))
	f.Text(2, s.Name)
	f.Text(3, s.Reason)
	f.Int(4, s.Calls)
	f.Int(5, s.Time)
	return f.B
}

func (m *Outcome) parseSpent(p *Parser) error {
	if len(m.Spent) == MaxSpent {
		return errors.New("too many profile items")
	}
	m.Spent = append(m.Spent, Spent{})
	s := &m.Spent[len(m.Spent)-1]
	return p.Object(func(p *Parser, key uint64) (err error) {
		switch key {
		case 1:
			s.Kind, err = p.uint8()
			return err
		case 2:
			return p.Text(&s.Name)
		case 3:
			return p.Text(&s.Reason)
		case 4:
			return p.Int64(&s.Calls)
		case 5:
			return p.Int64(&s.Time)
		}
		return p.Skip()
	})
}
