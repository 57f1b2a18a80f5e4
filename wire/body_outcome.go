package wire

// AppendBody implements Body.
func (m *Outcome) AppendBody(b []byte) ([]byte, error) {
	f := NewFields(b)
	if err := f.Dict(1, m.Result.Dict); err != nil {
		return nil, err
	}
	f.Text(2, m.Path)
	if m.Timings != (Timings{}) {
		f.key(3)
		f.B = m.Timings.append(f.B)
	}
	if m.Fault != nil {
		f.key(4)
		f.B = m.Fault.append(f.B)
	}
	if m.Found != nil {
		f.key(5)
		f.B = m.Found.append(f.B)
	}
	f.Text(6, m.Became)
	if m.Then.Dict != nil {
		if err := f.Dict(7, m.Then.Dict); err != nil {
			return nil, err
		}
	}
	f.Bool(8, m.ReadOnly)
	if m.Files != nil {
		f.key(9)
		f.B = m.Files.append(f.B)
	}
	if m.Changes != nil {
		f.key(10)
		f.B = m.Changes.append(f.B)
	}
	if m.UndoReply != nil {
		f.key(11)
		var err error
		if f.B, err = m.UndoReply.append(f.B); err != nil {
			return nil, err
		}
	}
	if len(m.Spent) > 0 {
		f.key(12)
		f.B = appendHead(f.B, 4, uint64(len(m.Spent)))
		for i := range m.Spent {
			f.B = m.Spent[i].append(f.B)
		}
	}
	f.Texts(20, m.Guards)
	f.Bool(21, m.Verdicts)
	return f.B, nil
}

// ParseBody implements Body.
func (m *Outcome) ParseBody(b []byte) error { return m.parse(b, true, nil) }

// ParseWith is ParseBody with shapes, which may be nil.
func (m *Outcome) ParseWith(b []byte, shapes *Shapes) error { return m.parse(b, true, shapes) }

// ParseHead reads an outcome without its result, whose encoding is only checked.
func (m *Outcome) ParseHead(b []byte) error { return m.parse(b, false, nil) }

func (m *Outcome) parse(b []byte, whole bool, shapes *Shapes) error {
	return Parse(b, func(p *Parser, key uint64) error {
		p.d.shapes, p.d.place = shapes, key
		switch {
		case key == 1 && whole:
			return p.dict(&m.Result)
		case key == 2:
			return p.Text(&m.Path)
		case key == 3:
			return m.Timings.parse(p)
		case key == 4 && !p.null():
			m.Fault = new(Fault)
			return m.Fault.parse(p)
		case key == 5 && !p.null():
			m.Found = new(Interpreter)
			return m.Found.parse(p)
		case key == 4, key == 5:
			return nil
		case key == 6:
			return p.Text(&m.Became)
		case key == 7 && whole:
			return p.dict(&m.Then)
		case key == 8:
			return p.Bool(&m.ReadOnly)
		case key == 9 && !p.null():
			m.Files = new(FileModes)
			return m.Files.parse(p)
		case key == 10 && !p.null():
			m.Changes = new(Changes)
			return m.Changes.parse(p)
		case key == 11 && !p.null():
			m.UndoReply = new(UndoReply)
			return m.UndoReply.parse(p)
		case key == 9, key == 10, key == 11:
			return nil
		case key == 12:
			return p.list(m.parseSpent)
		case key == 20:
			return listOf(p, &m.Guards, MaxGuards, func(id *string, p *Parser) error { return shortText(p, id) })
		case key == 21:
			return p.Bool(&m.Verdicts)
		}
		return p.Skip()
	})
}

func (m *FileModes) append(b []byte) []byte {
	f := NewFields(b)
	if len(m.Modes) > 0 {
		f.key(1)
		f.B = appendHead(f.B, 4, uint64(len(m.Modes)))
		for _, mode := range m.Modes {
			f.B = appendHead(f.B, 0, uint64(mode))
		}
	}
	f.Int(2, int64(m.Umask))
	f.Bool(3, m.Enclosed)
	return f.B
}

func (m *FileModes) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.list(func(p *Parser) error {
				m.Modes = append(m.Modes, 0)
				return p.uint32(&m.Modes[len(m.Modes)-1])
			})
		case 2:
			return p.uint32(&m.Umask)
		case 3:
			return p.Bool(&m.Enclosed)
		}
		return p.Skip()
	})
}

func (t *Timings) append(b []byte) []byte {
	f := NewFields(b)
	f.Int(1, t.Stage)
	f.Int(2, t.Queue)
	f.Int(3, t.Work)
	return f.B
}

func (t *Timings) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.Int64(&t.Stage)
		case 2:
			return p.Int64(&t.Queue)
		case 3:
			return p.Int64(&t.Work)
		}
		return p.Skip()
	})
}

func (f *Fault) append(b []byte) []byte {
	w := NewFields(b)
	w.IntAlways(1, int64(f.Code))
	w.TextAlways(2, f.Text)
	w.Bool(3, f.Started)
	return w.B
}

func (f *Fault) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			code, err := p.uint8()
			f.Code = FaultCode(code)
			return err
		case 2:
			return p.Text(&f.Text)
		case 3:
			return p.Bool(&f.Started)
		}
		return p.Skip()
	})
}

func (i *Interpreter) append(b []byte) []byte {
	f := NewFields(b)
	f.TextAlways(1, i.Path)
	f.Texts(2, i.Warnings)
	f.Bool(3, i.Absent)
	return f.B
}

func (i *Interpreter) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.Text(&i.Path)
		case 2:
			return p.texts(&i.Warnings)
		case 3:
			return p.Bool(&i.Absent)
		}
		return p.Skip()
	})
}
