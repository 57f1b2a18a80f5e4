package wire

// AppendBody implements Body.
func (m *Task) AppendBody(b []byte) ([]byte, error) {
	f := NewFields(b)
	f.ID(1, &m.ID)
	f.TextAlways(2, m.Module)
	if err := f.Dict(3, m.Args.Dict); err != nil {
		return nil, err
	}
	if err := f.Dict(4, m.Options.Dict); err != nil {
		return nil, err
	}
	if m.Python != nil {
		f.key(5)
		f.B = m.Python.append(f.B)
	}
	f.Bool(6, m.Native)
	if m.Become != nil {
		f.key(7)
		f.B = m.Become.append(f.B)
	}
	f.vars(8, m.Environment)
	f.Bool(9, m.Check)
	f.Bool(10, m.Diff)
	f.Int(11, m.Timeout)
	if len(m.Files) > 0 {
		f.key(12)
		f.B = appendHead(f.B, 4, uint64(len(m.Files)))
		for i := range m.Files {
			f.B = m.Files[i].append(f.B)
		}
	}
	f.Int(13, m.Async)
	f.Text(14, m.JobID)
	f.Bool(15, m.Live)
	if m.Then != nil {
		f.key(16)
		var err error
		if f.B, err = m.Then.append(f.B); err != nil {
			return nil, err
		}
	}
	f.Int(17, int64(m.Mode))
	f.Bytes(18, m.Ahead)
	f.Bool(19, m.NoFastPaths)
	f.Texts(20, m.Secrets)
	f.Int(22, int64(m.Session))
	f.Texts(23, m.Registered)
	if m.Undo != nil {
		f.key(24)
		f.B = m.Undo.append(f.B)
	}
	if m.UndoRequest != nil {
		f.key(25)
		var err error
		if f.B, err = m.UndoRequest.append(f.B); err != nil {
			return nil, err
		}
	}
	f.Bool(26, m.NoChange)
	f.Bool(27, m.Profile)
	f.Bool(28, m.Polled)
	f.vars(29, m.Login)
	return f.B, nil
}

// ParseBody implements Body.
func (m *Task) ParseBody(b []byte) error {
	return Parse(b, func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.ID(&m.ID)
		case 2:
			return p.Text(&m.Module)
		case 3:
			return p.dict(&m.Args)
		case 4:
			return p.dict(&m.Options)
		case 5:
			if p.null() {
				return nil
			}
			m.Python = new(Python)
			return m.Python.parse(p)
		case 6:
			return p.Bool(&m.Native)
		case 7:
			if p.null() {
				return nil
			}
			m.Become = new(Become)
			return m.Become.parse(p)
		case 8:
			return p.vars(&m.Environment)
		case 9:
			return p.Bool(&m.Check)
		case 10:
			return p.Bool(&m.Diff)
		case 11:
			return p.Int64(&m.Timeout)
		case 12:
			return p.list(func(p *Parser) error {
				var file TaskFile
				err := file.parse(p)
				m.Files = append(m.Files, file)
				return err
			})
		case 13:
			return p.Int64(&m.Async)
		case 14:
			return p.Text(&m.JobID)
		case 15:
			return p.Bool(&m.Live)
		case 16:
			if p.null() {
				return nil
			}
			m.Then = new(Then)
			return m.Then.parse(p)
		case 17:
			mode, err := p.uint8()
			m.Mode = Mode(mode)
			return err
		case 18:
			return p.Bytes(&m.Ahead)
		case 19:
			return p.Bool(&m.NoFastPaths)
		case 20:
			return p.texts(&m.Secrets)
		case 23:
			return p.texts(&m.Registered)
		case 22:
			session, err := p.uint8()
			m.Session = Session(session)
			return err
		case 24:
			if p.null() {
				return nil
			}
			m.Undo = new(UndoScope)
			return m.Undo.parse(p)
		case 25:
			if p.null() {
				return nil
			}
			m.UndoRequest = new(UndoRequest)
			return m.UndoRequest.parse(p)
		case 26:
			return p.Bool(&m.NoChange)
		case 27:
			return p.Bool(&m.Profile)
		case 28:
			return p.Bool(&m.Polled)
		case 29:
			return p.vars(&m.Login)
		}
		return p.Skip()
	})
}

func (t *Then) append(b []byte) ([]byte, error) {
	f := NewFields(b)
	f.Text(1, t.Checksum)
	for i, d := range []Dict{t.Same, t.Differs} {
		if d.Dict == nil {
			continue
		}
		if err := f.Dict(byte(2+i), d.Dict); err != nil {
			return nil, err
		}
	}
	if t.File != nil {
		f.key(4)
		f.B = t.File.append(f.B)
	}
	return f.B, nil
}

func (t *Then) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.Text(&t.Checksum)
		case 2:
			return p.dict(&t.Same)
		case 3:
			return p.dict(&t.Differs)
		case 4:
			if p.null() {
				return nil
			}
			t.File = new(TaskFile)
			return t.File.parse(p)
		}
		return p.Skip()
	})
}

func (f *TaskFile) append(b []byte) []byte {
	w := NewFields(b)
	w.TextAlways(1, f.Arg)
	w.Text(2, f.Suffix)
	w.Hash(3, &f.Hash)
	w.IntAlways(4, f.Size)
	return w.B
}

func (f *TaskFile) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.Text(&f.Arg)
		case 2:
			return p.Text(&f.Suffix)
		case 3:
			return p.hash(&f.Hash)
		case 4:
			return p.Int64(&f.Size)
		}
		return p.Skip()
	})
}

func (y *Python) append(b []byte) []byte {
	f := NewFields(b)
	f.Hash(1, &y.Base)
	f.Hash(2, &y.Extra)
	f.TextAlways(3, y.FQN)
	f.TextAlways(4, y.File)
	f.IntAlways(5, int64(y.Style))
	f.Text(6, y.Shebang)
	f.Text(7, y.Core)
	f.Text(8, y.Interpreter)
	f.Texts(9, y.Fallback)
	f.vars(10, y.Overrides)
	f.Int(11, y.NoFile)
	f.Text(12, y.Behavior)
	f.Text(13, y.Profile)
	f.Text(14, y.Extensions)
	f.Text(15, y.CoreInterpreter)
	return f.B
}

func (y *Python) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) (err error) {
		switch key {
		case 1:
			return p.hash(&y.Base)
		case 2:
			return p.hash(&y.Extra)
		case 3:
			return p.Text(&y.FQN)
		case 4:
			return p.Text(&y.File)
		case 5:
			y.Style, err = p.uint8()
			return err
		case 6:
			return p.Text(&y.Shebang)
		case 7:
			return p.Text(&y.Core)
		case 8:
			return p.Text(&y.Interpreter)
		case 9:
			return p.texts(&y.Fallback)
		case 10:
			return p.vars(&y.Overrides)
		case 11:
			return p.Int64(&y.NoFile)
		case 12:
			return p.Text(&y.Behavior)
		case 13:
			return p.Text(&y.Profile)
		case 14:
			return p.Text(&y.Extensions)
		case 15:
			return p.Text(&y.CoreInterpreter)
		}
		return p.Skip()
	})
}

func (m *Become) append(b []byte) []byte {
	f := NewFields(b)
	f.Text(1, m.Method)
	f.Text(2, m.User)
	f.Text(3, m.Exe)
	if m.Flags != nil {
		f.TextAlways(4, *m.Flags)
	}
	f.Text(5, m.Password)
	f.Text(6, m.Chdir)
	f.Texts(7, m.Prompts)
	f.Bool(8, m.Wrap)
	f.Int(9, m.Timeout)
	if m.Plugin != nil {
		f.key(10)
		f.B = m.Plugin.append(f.B)
	}
	f.Bool(11, m.KeepPreamble)
	return f.B
}

func (m *Become) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.Text(&m.Method)
		case 2:
			return p.Text(&m.User)
		case 3:
			return p.Text(&m.Exe)
		case 4:
			if p.null() {
				return nil
			}
			m.Flags = new(string)
			return p.Text(m.Flags)
		case 5:
			return p.Text(&m.Password)
		case 6:
			return p.Text(&m.Chdir)
		case 7:
			return p.texts(&m.Prompts)
		case 8:
			return p.Bool(&m.Wrap)
		case 9:
			return p.Int64(&m.Timeout)
		case 10:
			if p.null() {
				return nil
			}
			m.Plugin = new(BecomePlugin)
			return m.Plugin.parse(p)
		case 11:
			return p.Bool(&m.KeepPreamble)
		}
		return p.Skip()
	})
}
