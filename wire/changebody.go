package wire

import "math"

func (p *Parser) int(to *int) error {
	n, err := p.Int(math.MinInt, math.MaxInt)
	*to = int(n)
	return err
}

func (c *Change) append(b []byte) []byte {
	f := NewFields(b)
	f.TextAlways(1, string(c.Kind))
	f.Text(2, c.Name)
	f.Text(3, c.Before)
	f.Text(4, c.After)
	f.TextAlways(5, string(c.Reversal))
	f.Bool(6, c.Observed)
	f.Text(7, c.Note)
	f.Bool(8, c.Untracked)
	return f.B
}

func (c *Change) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return shortText(p, &c.Kind)
		case 2:
			return shortText(p, &c.Name)
		case 3:
			return shortText(p, &c.Before)
		case 4:
			return shortText(p, &c.After)
		case 5:
			return shortText(p, &c.Reversal)
		case 6:
			return p.Bool(&c.Observed)
		case 7:
			return shortText(p, &c.Note)
		case 8:
			return p.Bool(&c.Untracked)
		}
		return p.Skip()
	})
}

// changes writes a list unless it is empty.
func (f *Fields) changes(k byte, list []Change) {
	if len(list) == 0 {
		return
	}
	f.key(k)
	f.B = appendHead(f.B, 4, uint64(len(list)))
	for i := range list {
		f.B = list[i].append(f.B)
	}
}

func (c *Changes) append(b []byte) []byte {
	f := NewFields(b)
	f.changes(1, c.List)
	f.Int(2, int64(c.Omitted))
	f.Int(3, c.StoreBytes)
	f.Texts(4, c.Warnings)
	return f.B
}

func (c *Changes) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return listOf(p, &c.List, MaxChanges, (*Change).parse)
		case 2:
			return p.int(&c.Omitted)
		case 3:
			return p.Int64(&c.StoreBytes)
		case 4:
			return listOf(p, &c.Warnings, MaxChangeWarnings, func(text *string, p *Parser) error { return shortText(p, text) })
		}
		return p.Skip()
	})
}

func (m *Blame) append(b []byte) []byte {
	f := NewFields(b)
	f.TextAlways(1, m.Run)
	f.IntAlways(2, m.Time)
	f.Text(3, m.User)
	f.Text(4, m.Commit)
	f.Text(5, m.Task)
	f.Text(6, m.TaskPath)
	f.key(7)
	f.B = m.Change.append(f.B)
	f.Bool(8, m.ChangedSince)
	return f.B
}

func (m *Blame) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return shortText(p, &m.Run)
		case 2:
			return p.Int64(&m.Time)
		case 3:
			return shortText(p, &m.User)
		case 4:
			return shortText(p, &m.Commit)
		case 5:
			return shortText(p, &m.Task)
		case 6:
			return shortText(p, &m.TaskPath)
		case 7:
			return m.Change.parse(p)
		case 8:
			return p.Bool(&m.ChangedSince)
		}
		return p.Skip()
	})
}
