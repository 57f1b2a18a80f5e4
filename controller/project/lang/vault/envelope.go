package vault

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Encrypted data is a header line, and the hex digits of three lines of hex digits: salt, HMAC and
// ciphertext. It is four times as large as its text, so it is read and written piece by piece.

const (
	// lineLength is that of the lines after the header.
	lineLength = 80
	// pieceSize is how many bytes are converted at a time.
	pieceSize = 32 << 10
)

// Envelope is encrypted data that was read. Vault.OpenEnvelope reports what is wrong with it.
type Envelope struct {
	header   []byte
	inBody   bool
	notASCII bool

	outer  unhexer
	fields [3]unhexer // salt, HMAC and ciphertext
	field  int        // the one that is being read
}

// ReadEnvelope reads encrypted data of about size bytes. Its error is that of r.
func ReadEnvelope(r io.Reader, size int64) (*Envelope, error) {
	e := new(Envelope)
	e.fields[2].out = make([]byte, 0, size/4)
	_, err := io.Copy(envelopeWriter{e}, r)
	return e, err
}

// ID is the vault id that the header names, or "".
func (e *Envelope) ID() string {
	if parts := e.headerParts(); len(parts) >= 4 {
		return string(bytes.TrimSpace(parts[3]))
	}
	return ""
}

func (e *Envelope) headerParts() [][]byte {
	return bytes.SplitN(bytes.TrimSpace(e.header), []byte(";"), 5)
}

// checkHeader reports why the data is not in a format that can be read.
func (e *Envelope) checkHeader(pos value.Pos) error {
	if e.notASCII || !IsEncrypted(e.header) {
		return &usererr.Error{Msg: "Input is not vault encrypted data.", Pos: pos}
	}
	parts := e.headerParts()
	if len(parts) < 3 {
		return &usererr.Error{Msg: "Vault envelope format error.", Cause: errors.New("list index out of range"), Pos: pos}
	}
	if cipher := string(bytes.TrimSpace(parts[2])); cipher != "AES256" {
		return &usererr.Error{Msg: fmt.Sprintf("Cipher '%s' could not be found.", cipher), Pos: pos}
	}
	return nil
}

// body returns the fields of the data, or the error that ansible-core finds first.
func (e *Envelope) body() (salt, sum, text []byte, err error) {
	if err := e.outer.err(); err != nil {
		return nil, nil, nil, err
	}
	if e.field < 2 {
		return nil, nil, nil, &usererr.Error{
			Msg:   "Vault vaulttext format error.",
			Cause: fmt.Errorf("not enough values to unpack (expected 3, got %d)", e.field+1),
		}
	}
	f := &e.fields
	return f[0].out, f[1].out, f[2].out, cmp.Or(f[0].err(), f[2].err(), f[1].err())
}

type envelopeWriter struct{ *Envelope }

// Write implements io.Writer. It never fails.
func (e envelopeWriter) Write(p []byte) (int, error) {
	size := len(p)
	e.notASCII = e.notASCII || !isASCII(p)
	if !e.inBody {
		end := bytes.IndexAny(p, "\r\n")
		if e.inBody = end >= 0; !e.inBody {
			end = len(p)
		}
		e.header, p = append(e.header, p[:end]...), p[end:]
	}
	for piece := range slices.Chunk(p, pieceSize) {
		e.outer.out = e.outer.out[:0]
		for line := range bytes.SplitSeq(piece, []byte("\n")) {
			for digits := range bytes.SplitSeq(line, []byte("\r")) {
				e.outer.add(digits)
			}
		}
		e.addToFields(e.outer.out)
	}
	return size, nil
}

func (e *Envelope) addToFields(digits []byte) {
	for e.field < 2 {
		line, rest, ends := bytes.Cut(digits, []byte("\n"))
		e.fields[e.field].add(line)
		if !ends {
			return
		}
		e.field, digits = e.field+1, rest
	}
	e.fields[2].add(digits)
}

// unhexer decodes hex digits that arrive in pieces.
type unhexer struct {
	out     []byte
	odd     bool // last is the first digit of a byte
	last    byte
	invalid bool
}

func (u *unhexer) add(digits []byte) {
	if u.odd && len(digits) > 0 {
		u.decode([]byte{u.last, digits[0]})
		digits, u.odd = digits[1:], false
	}
	if n := len(digits); n%2 == 1 {
		digits, u.last, u.odd = digits[:n-1], digits[n-1], true
	}
	u.decode(digits)
}

func (u *unhexer) decode(digits []byte) {
	var err error
	u.out, err = hex.AppendDecode(u.out, digits)
	u.invalid = u.invalid || err != nil
}

// err is the error of Python's unhexlify for all digits so far.
func (u *unhexer) err() error {
	var cause error
	switch {
	case u.odd:
		cause = errors.New("Odd-length string") //nolint:staticcheck // Python's text
	case u.invalid:
		cause = errors.New("Non-hexadecimal digit found") //nolint:staticcheck // Python's text
	default:
		return nil
	}
	return &usererr.Error{Msg: "Vault format unhexlify error.", Cause: cause}
}

// Sealed is the encrypted form of a text. It refers to the text, which must not change, and takes
// no memory of its own.
type Sealed struct {
	header string
	fields []byte // the lines of salt and HMAC
	plain  []byte
	keys   *keys
}

// Size is the number of bytes that WriteTo writes.
func (s *Sealed) Size() int64 {
	digits := 2 * (int64(len(s.fields)) + 2*int64(len(s.plain)+padding(s.plain)))
	return int64(len(s.header)) + digits + (digits+lineLength-1)/lineLength
}

// WriteTo implements io.WriterTo. It writes the same each time.
func (s *Sealed) WriteTo(w io.Writer) (written int64, err error) {
	out, inner := []byte(s.header), slices.Clone(s.fields)
	flush := func(last bool) {
		rest := inner
		for len(rest) >= lineLength/2 || (last && len(rest) > 0) {
			n := min(len(rest), lineLength/2)
			out, rest = append(hex.AppendEncode(out, rest[:n]), '\n'), rest[n:]
		}
		var n int
		n, err = w.Write(out)
		written, out, inner = written+int64(n), out[:0], append(inner[:0], rest...)
	}
	for piece := range s.keys.encrypt(s.plain) {
		if inner = hex.AppendEncode(inner, piece); len(inner) >= pieceSize {
			flush(false)
		}
		if err != nil {
			return written, err
		}
	}
	flush(true)
	return written, err
}
