package template

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"volant/controller/project/lang/jinja"
	"volant/internal/py/pycodec"
	"volant/internal/py/value"
)

// codecs has the implementation of each encoding that pycodec names; nil is UTF-8.
var codecs = map[string]encoding.Encoding{
	pycodec.UTF8:    nil,
	pycodec.UTF8BOM: unicode.UTF8BOM,
	pycodec.ASCII:   asciiCodec{},
	pycodec.Latin1:  charmap.ISO8859_1,
	pycodec.UTF16:   unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	pycodec.UTF16LE: unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
	pycodec.UTF16BE: unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
	pycodec.UTF32:   utf32.UTF32(utf32.LittleEndian, utf32.UseBOM),
	pycodec.UTF32LE: utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM),
	pycodec.UTF32BE: utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM),
	pycodec.CP437:   charmap.CodePage437,
	pycodec.CP850:   charmap.CodePage850,
}

// codec finds an encoding by Python's name for it; nil is UTF-8.
func codec(name string) (encoding.Encoding, error) {
	if e, ok := codecs[pycodec.Name(name)]; ok || name == "" {
		return e, nil
	}
	n := strings.ToLower(strings.ReplaceAll(strings.ReplaceAll(name, "_", "-"), " ", "-"))
	if strings.HasPrefix(n, "cp125") {
		n = "windows-" + n[2:]
	}
	if strings.HasPrefix(n, "iso8859-") {
		n = "iso-" + n[3:]
	}
	e, err := htmlindex.Get(n)
	if err != nil {
		return nil, value.Raise("LookupError", "unknown encoding: %s", name)
	}
	return e, nil
}

// asciiCodec is 7-bit text.
type asciiCodec struct{ encoding.Encoding }

// encode is Python's s.encode(name); bytes that are not UTF-8 stand for
// themselves.
func encode(s, name string) ([]byte, error) {
	e, err := codec(name)
	if err != nil || e == nil {
		return []byte(s), err
	}
	limit := rune(0)
	switch e {
	case charmap.ISO8859_1:
		limit = 256
	case asciiCodec{}:
		limit = 128
	}
	if limit > 0 {
		out := make([]byte, 0, len(s))
		pos := 0
		for i, r := range s {
			switch {
			case r == utf8.RuneError && s[i] != 0xEF: // a raw byte
				out = append(out, s[i])
			case r >= limit:
				return nil, encodeError(limit, r, pos)
			default:
				out = append(out, byte(r))
			}
			pos++
		}
		return out, nil
	}
	out, err := e.NewEncoder().Bytes([]byte(s))
	if err != nil {
		return nil, cannotMap(e, s, name)
	}
	return out, nil
}

// cannotMap is the error about the first character of s that e has no bytes for.
func cannotMap(e encoding.Encoding, s, name string) error {
	why := "illegal multibyte sequence"
	if _, ok := e.(*charmap.Charmap); ok {
		name, why = "charmap", "character maps to <undefined>" // what Python's tables all say
	}
	enc := e.NewEncoder()
	pos := 0
	for _, r := range s {
		if _, err := enc.String(string(r)); err != nil {
			return value.Raise("UnicodeEncodeError", "'%s' codec can't encode character '%s' in position %d: %s", name, value.EscapeRune(r), pos, why)
		}
		pos++
	}
	return value.Raise("UnicodeEncodeError", "'%s' codec can't encode the text", name)
}

func encodeError(limit rune, r rune, pos int) error {
	codecName := "latin-1"
	if limit == 128 {
		codecName = "ascii"
	}
	return value.Raise("UnicodeEncodeError", "'%s' codec can't encode character '%s' in position %d: ordinal not in range(%d)", codecName, value.EscapeRune(r), pos, limit)
}

// pythonChunk is how much of a text file Python decodes at once.
const pythonChunk = 8192

// decodeLines is what Python reads of a text file line by line. Where it meets
// bytes that the encoding does not have, the text ends with the last line of the
// chunk in front of them, and err is what it raises there.
func decodeLines(b []byte, name string) (text string, err error) {
	e, err := codec(name)
	if err != nil {
		return "", err
	}
	switch e {
	case unicode.UTF8BOM:
		b, name = bytes.TrimPrefix(b, []byte(byteOrderMark)), "utf-8"
	case nil:
		name = "utf-8"
	case asciiCodec{}:
	case unicode.UTF16(unicode.LittleEndian, unicode.UseBOM):
		if len(b) > 1 && !bytes.HasPrefix(b, []byte("\xff\xfe")) && !bytes.HasPrefix(b, []byte("\xfe\xff")) {
			return "", value.Raise("UnicodeError", "UTF-16 stream does not start with BOM")
		}
		fallthrough
	default:
		if at := unmapped(e, b); at >= 0 {
			return "", value.Raise("UnicodeDecodeError", "'charmap' codec can't decode byte 0x%02x in position %d: character maps to <undefined>", b[at], at)
		}
		return decode(b, name)
	}
	if text, err = jinja.Decode(b, name, "strict"); err == nil {
		return text, nil
	}
	for start := 0; ; start += pythonChunk { // the chunk that holds them
		end := min(start+pythonChunk, len(b))
		for end < len(b) && !utf8.RuneStart(b[end]) {
			end++
		}
		if _, err = jinja.Decode(b[start:end], name, "strict"); err != nil || end == len(b) {
			return string(b[:bytes.LastIndexByte(b[:start], '\n')+1]), err
		}
	}
}

// decode is Python's b.decode(name); what is not UTF-8 is kept as it is.
func decode(b []byte, name string) (string, error) {
	e, err := codec(name)
	if err != nil || e == nil {
		return string(b), err
	}
	switch e {
	case asciiCodec{}:
		return string(b), nil
	case unicode.UTF8BOM:
		return strings.TrimPrefix(string(b), byteOrderMark), nil
	}
	out, err := e.NewDecoder().Bytes(b)
	if err != nil {
		return "", value.Raise("UnicodeDecodeError", "'%s' codec can't decode bytes", name)
	}
	return string(out), nil
}

const byteOrderMark = "\ufeff"

// unmapped is the position of the first byte that a single-byte encoding has no character for, or -1.
func unmapped(e encoding.Encoding, b []byte) int {
	table, ok := e.(*charmap.Charmap)
	if !ok {
		return -1
	}
	return slices.IndexFunc(b, func(c byte) bool { return table.DecodeByte(c) == utf8.RuneError })
}

// hasEscapes reports whether decoding b, which gave text, left bytes that the encoding does not have.
func hasEscapes(b []byte, text, name string) bool {
	e, _ := codec(name)
	return !utf8.ValidString(text) || unmapped(e, b) >= 0 || e == (asciiCodec{}) && slices.ContainsFunc(b, func(c byte) bool { return c >= utf8.RuneSelf })
}
