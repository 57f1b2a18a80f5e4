package wire

// UndoCompare changes nothing, and answers in UndoReply.Values. Without Planned, Known only says,
// by not being empty, that the run replaced a password or database.
const UndoCompare UndoOp = 12

// MaxUndoValues bounds each list of UndoValues in a reply.
const MaxUndoValues = 1000

// UndoValues lets the stores of all hosts agree on the passwords that a run replaced. Its lists
// have digests. A host is sent only those that it has reported as Known.
type UndoValues struct {
	// Known are the values that the run wrote into files, and the passwords that it removed.
	Known []string `cbor:"1,keyasint,omitempty"`
	// Restored are the old passwords that a server accepts after the undo.
	Restored []string `cbor:"2,keyasint,omitempty"`
	// Kept are the new values in the files that stay with a replaced password.
	Kept []string `cbor:"3,keyasint,omitempty"`
}

func (f *Fields) undoValues(k byte, v *UndoValues) {
	if v == nil {
		return
	}
	f.key(k)
	lists := NewFields(f.B)
	lists.Texts(1, v.Known)
	lists.Texts(2, v.Restored)
	lists.Texts(3, v.Kept)
	f.B = lists.B
}

func parseUndoValues(p *Parser, to **UndoValues) error {
	if p.null() {
		return nil
	}
	v := new(UndoValues)
	*to = v
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.texts(&v.Known)
		case 2:
			return p.texts(&v.Restored)
		case 3:
			return p.texts(&v.Kept)
		}
		return p.Skip()
	})
}
