package wire

// AppendBody implements Body.
func (*Pull) AppendBody(b []byte) ([]byte, error) { return append(b, 0xa0), nil }

// ParseBody implements Body.
func (*Pull) ParseBody(b []byte) error {
	return Parse(b, func(p *Parser, _ uint64) error { return p.Skip() })
}

// AppendBody implements Body.
func (m *Started) AppendBody(b []byte) ([]byte, error) {
	f := NewFields(b)
	f.Int(1, m.Group)
	return f.B, nil
}

// ParseBody implements Body.
func (m *Started) ParseBody(b []byte) error {
	return Parse(b, func(p *Parser, key uint64) error {
		if key == 1 {
			return p.Int64(&m.Group)
		}
		return p.Skip()
	})
}

// AppendBody implements Body.
func (m *Ack) AppendBody(b []byte) ([]byte, error) {
	f := NewFields(b)
	f.ID(1, &m.ID)
	return f.B, nil
}

// ParseBody implements Body.
func (m *Ack) ParseBody(b []byte) error {
	return Parse(b, func(p *Parser, key uint64) error {
		if key == 1 {
			return p.ID(&m.ID)
		}
		return p.Skip()
	})
}

// AppendBody implements Body.
func (m *Result) AppendBody(b []byte) ([]byte, error) {
	f := NewFields(b)
	f.BytesAlways(1, m.Data)
	f.Bool(2, m.More)
	f.Bool(3, m.Compressed)
	f.Int(4, m.Size)
	return f.B, nil
}

// ParseBody implements Body.
func (m *Result) ParseBody(b []byte) error {
	return Parse(b, func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.Bytes(&m.Data)
		case 2:
			return p.Bool(&m.More)
		case 3:
			return p.Bool(&m.Compressed)
		case 4:
			return p.Int64(&m.Size)
		}
		return p.Skip()
	})
}

// AppendBody implements Body.
func (m *Ahead) AppendBody(b []byte) ([]byte, error) {
	f := NewFields(b)
	f.Int(1, int64(m.N))
	f.Bytes(2, m.Data)
	f.Int(3, int64(m.Count))
	return f.B, nil
}

// Append appends the encoding to b.
func (m *Guesses) Append(b []byte) []byte {
	f := NewFields(b)
	f.key(1)
	f.B = appendHead(f.B, 4, uint64(len(m.Tasks)))
	for _, task := range m.Tasks {
		f.B = append(appendHead(f.B, 2, uint64(len(task))), task...)
	}
	f.Bool(2, m.Together)
	return f.B
}

// ParseBody implements Body.
func (m *Ahead) ParseBody(b []byte) error {
	return Parse(b, func(p *Parser, key uint64) error {
		switch key {
		case 1:
			var n int64
			err := p.Int64(&n)
			m.N = uint32(n)
			if err == nil && int64(m.N) != n {
				return errShort
			}
			return err
		case 2:
			return p.Bytes(&m.Data)
		case 3:
			return p.uint32(&m.Count)
		}
		return p.Skip()
	})
}
