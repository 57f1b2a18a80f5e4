package wire

func (u *UndoPort) append(b []byte) []byte {
	f := NewFields(b)
	f.TextAlways(1, u.Address)
	f.Texts(2, u.Clients)
	f.Bool(3, u.WasLocal)
	return f.B
}

func (u *UndoPort) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return shortText(p, &u.Address)
		case 2:
			return parseAddresses(p, &u.Clients)
		case 3:
			return p.Bool(&u.WasLocal)
		}
		return p.Skip()
	})
}

func parseAddresses(p *Parser, to *[]string) error {
	return listOf(p, to, MaxUndoAddresses, func(s *string, p *Parser) error { return shortText(p, s) })
}
