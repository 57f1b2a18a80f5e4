package wire

import "fmt"

// Limits of the lists in an UndoReply and an UndoRequest.
const (
	MaxUndoKeys      = 16384
	MaxUndoTimes     = 1 << 20
	MaxUndoPorts     = 64
	MaxUndoAddresses = 1024 // of a host, and of the clients of a port
)

// listOf reads a list of at most limit items.
func listOf[T any](p *Parser, to *[]T, limit int, item func(*T, *Parser) error) error {
	return p.list(func(p *Parser) error {
		if len(*to) >= limit {
			return fmt.Errorf("a list has more than %d items", limit)
		}
		var zero T
		*to = append(*to, zero)
		return item(&(*to)[len(*to)-1], p)
	})
}

// shortText reads a string of at most MaxText bytes.
func shortText[T ~string](p *Parser, to *T) error {
	var s string
	err := p.Text(&s)
	if len(s) > MaxText {
		return fmt.Errorf("a text has more than %d bytes", MaxText)
	}
	*to = T(s)
	return err
}

// undoKeys writes a list of byte strings unless it is empty.
func (f *Fields) undoKeys(k byte, list [][]byte) {
	if len(list) == 0 {
		return
	}
	f.key(k)
	f.B = appendHead(f.B, 4, uint64(len(list)))
	for _, p := range list {
		if p == nil {
			f.B = append(f.B, 0xf6)
			continue
		}
		f.B = append(appendHead(f.B, 2, uint64(len(p))), p...)
	}
}

func (p *Parser) undoKeys(to *[][]byte) error {
	return listOf(p, to, MaxUndoKeys, func(key *[]byte, p *Parser) error {
		err := p.Bytes(key)
		if len(*key) > MaxChunk {
			return fmt.Errorf("a key has more than %d bytes", MaxChunk)
		}
		return err
	})
}

func (s *UndoScope) append(b []byte) []byte {
	f := NewFields(b)
	f.TextAlways(1, s.Run)
	f.TextAlways(2, s.Host)
	f.Texts(3, s.Recipients)
	f.Texts(4, s.Tracked)
	f.Int(5, s.MaxAge)
	f.Int(6, s.MaxBytes)
	f.Text(7, s.User)
	f.Text(8, s.Commit)
	f.Text(9, s.Task)
	f.Text(10, s.Path)
	f.Bool(11, s.Handler)
	f.Bool(12, s.Armed)
	f.Bool(13, s.Private)
	f.Bool(14, s.NoDiff)
	f.Bool(15, s.Programs)
	f.Text(16, s.Rollout)
	f.Bool(17, s.Planned)
	f.Text(20, s.Guard)
	f.Int(22, s.PlaybookID)
	f.Int(23, s.PlaybookSum)
	f.Texts(30, s.Secrets)
	return f.B
}

func (s *UndoScope) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.Text(&s.Run)
		case 2:
			return p.Text(&s.Host)
		case 3:
			return p.texts(&s.Recipients)
		case 4:
			return p.texts(&s.Tracked)
		case 5:
			return p.Int64(&s.MaxAge)
		case 6:
			return p.Int64(&s.MaxBytes)
		case 7:
			return p.Text(&s.User)
		case 8:
			return p.Text(&s.Commit)
		case 9:
			return p.Text(&s.Task)
		case 10:
			return p.Text(&s.Path)
		case 11:
			return p.Bool(&s.Handler)
		case 12:
			return p.Bool(&s.Armed)
		case 13:
			return p.Bool(&s.Private)
		case 14:
			return p.Bool(&s.NoDiff)
		case 15:
			return p.Bool(&s.Programs)
		case 16:
			return shortText(p, &s.Rollout)
		case 17:
			return p.Bool(&s.Planned)
		case 20:
			return p.Text(&s.Guard)
		case 22:
			return p.Int64(&s.PlaybookID)
		case 30:
			return p.texts(&s.Secrets)
		case 23:
			return p.Int64(&s.PlaybookSum)
		}
		return p.Skip()
	})
}

func (r *UndoRequest) append(b []byte) ([]byte, error) {
	f := NewFields(b)
	f.IntAlways(1, int64(r.Op))
	f.Text(2, r.Run)
	f.Text(3, r.Host)
	f.undoKeys(4, r.Keys)
	f.Int(5, r.From)
	f.Int(6, r.To)
	f.Bool(7, r.Credentials)
	f.Bool(8, r.Handlers)
	f.Text(9, r.Path)
	f.Bool(10, r.Finish)
	f.changes(11, r.Previewed)
	f.Bool(12, r.Purge)
	f.Bool(13, r.Planned)
	if err := f.undoItems(14, r.Keep); err != nil {
		return nil, err
	}
	f.Texts(15, r.Logins)
	f.Bool(16, r.Lockout)
	f.Int(17, int64(r.Stores))
	f.Bool(18, r.Secondary)
	f.Int(19, r.SaveLimit)
	f.Bool(20, r.Stop)
	f.Bool(21, r.Killed)
	f.Bool(22, r.UnknownEffects)
	f.Bool(24, r.AskSites)
	f.Bool(25, r.OthersPending)
	f.Bool(26, r.Provisional)
	f.Bool(27, r.LoginChanged)
	f.Bool(29, r.Override)
	f.Texts(30, r.Kept)
	f.Bool(31, r.Unhealthy)
	f.Bool(32, r.Irreversible)
	f.Bool(33, r.LeftAlone)
	return f.B, nil
}

// undoItems writes a list unless it is empty.
func (f *Fields) undoItems(k byte, list []UndoItem) (err error) {
	if len(list) == 0 {
		return nil
	}
	f.key(k)
	f.B = appendHead(f.B, 4, uint64(len(list)))
	for i := range list {
		if f.B, err = list[i].append(f.B); err != nil {
			return err
		}
	}
	return nil
}

func (r *UndoRequest) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			op, err := p.uint8()
			r.Op = UndoOp(op)
			return err
		case 2:
			return p.Text(&r.Run)
		case 3:
			return p.Text(&r.Host)
		case 4:
			return p.undoKeys(&r.Keys)
		case 5:
			return p.Int64(&r.From)
		case 6:
			return p.Int64(&r.To)
		case 7:
			return p.Bool(&r.Credentials)
		case 8:
			return p.Bool(&r.Handlers)
		case 9:
			return p.Text(&r.Path)
		case 10:
			return p.Bool(&r.Finish)
		case 11:
			return listOf(p, &r.Previewed, MaxChanges, (*Change).parse)
		case 12:
			return p.Bool(&r.Purge)
		case 13:
			return p.Bool(&r.Planned)
		case 14:
			return listOf(p, &r.Keep, MaxChanges, (*UndoItem).parse)
		case 15:
			return p.texts(&r.Logins)
		case 16:
			return p.Bool(&r.Lockout)
		case 17:
			return p.int(&r.Stores)
		case 18:
			return p.Bool(&r.Secondary)
		case 19:
			return p.Int64(&r.SaveLimit)
		case 20:
			return p.Bool(&r.Stop)
		case 21:
			return p.Bool(&r.Killed)
		case 22:
			return p.Bool(&r.UnknownEffects)
		case 24:
			return p.Bool(&r.AskSites)
		case 25:
			return p.Bool(&r.OthersPending)
		case 26:
			return p.Bool(&r.Provisional)
		case 27:
			return p.Bool(&r.LoginChanged)
		case 29:
			return p.Bool(&r.Override)
		case 30:
			return listOf(p, &r.Kept, MaxKept, func(name *string, p *Parser) error { return p.Text(name) })
		case 31:
			return p.Bool(&r.Unhealthy)
		case 32:
			return p.Bool(&r.Irreversible)
		case 33:
			return p.Bool(&r.LeftAlone)
		}
		return p.Skip()
	})
}

func (r *UndoReply) append(b []byte) ([]byte, error) {
	f := NewFields(b)
	f.IntAlways(1, r.UID)
	f.undoKeys(2, r.Keys)
	if len(r.Times) > 0 {
		f.key(3)
		f.B = appendHead(f.B, 4, uint64(len(r.Times)))
		for _, t := range r.Times {
			f.B = appendInt(f.B, t)
		}
	}
	if err := f.undoItems(4, r.Items); err != nil {
		return nil, err
	}
	f.Int(5, int64(r.Omitted))
	if r.Blame != nil {
		f.key(6)
		f.B = r.Blame.append(f.B)
	}
	f.Text(7, r.Incomplete)
	f.Text(8, r.Store)
	f.Bool(10, r.Broken)
	f.Bool(11, r.Aborted)
	if len(r.Ports) > 0 {
		f.key(12)
		f.B = appendHead(f.B, 4, uint64(len(r.Ports)))
		for _, port := range r.Ports {
			f.B = port.append(f.B)
		}
	}
	f.Texts(13, r.Addresses)
	f.Bool(15, r.LeftAlone)
	f.Bool(16, r.Unhealthy)
	f.Text(17, r.Processes)
	return f.B, nil
}

func (r *UndoReply) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.Int64(&r.UID)
		case 2:
			return p.undoKeys(&r.Keys)
		case 3:
			return listOf(p, &r.Times, MaxUndoTimes, func(t *int64, p *Parser) error { return p.Int64(t) })
		case 4:
			return listOf(p, &r.Items, MaxChanges, (*UndoItem).parse)
		case 5:
			return p.int(&r.Omitted)
		case 6:
			if p.null() {
				return nil
			}
			r.Blame = new(Blame)
			return r.Blame.parse(p)
		case 7:
			return shortText(p, &r.Incomplete)
		case 8:
			return shortText(p, &r.Store)
		case 10:
			return p.Bool(&r.Broken)
		case 11:
			return p.Bool(&r.Aborted)
		case 12:
			return listOf(p, &r.Ports, MaxUndoPorts, (*UndoPort).parse)
		case 13:
			return parseAddresses(p, &r.Addresses)
		case 15:
			return p.Bool(&r.LeftAlone)
		case 16:
			return p.Bool(&r.Unhealthy)
		case 17:
			return shortText(p, &r.Processes)
		}
		return p.Skip()
	})
}

func (i *UndoItem) append(b []byte) ([]byte, error) {
	f := NewFields(b)
	f.key(1)
	f.B = i.Change.append(f.B)
	f.Text(2, i.Task)
	f.TextAlways(3, string(i.Status))
	f.Text(4, i.Reason)
	if i.Diff.Dict != nil {
		if err := f.Dict(5, i.Diff.Dict); err != nil {
			return nil, err
		}
	}
	f.Int(6, int64(i.Mode))
	f.Bool(7, i.Private)
	f.Text(8, string(i.Action))
	f.Bool(9, i.Harmless)
	f.Text(10, string(i.Cause))
	f.Text(11, string(i.Detail))
	return f.B, nil
}

func (i *UndoItem) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return i.Change.parse(p)
		case 2:
			return shortText(p, &i.Task)
		case 3:
			return shortText(p, &i.Status)
		case 4:
			return shortText(p, &i.Reason)
		case 5:
			return p.dict(&i.Diff)
		case 6:
			return p.uint32(&i.Mode)
		case 7:
			return p.Bool(&i.Private)
		case 8:
			return shortText(p, &i.Action)
		case 9:
			return p.Bool(&i.Harmless)
		case 10:
			return shortText(p, &i.Cause)
		case 11:
			return shortText(p, &i.Detail)
		}
		return p.Skip()
	})
}
