package yaml

import (
	"bytes"
	"fmt"
	"unicode/utf8"
)

// mark is U+FEFF: a byte order mark at the start of a text, and a zero-width space elsewhere.
var mark = []byte("\ufeff")

// readable returns data in the form that the parser accepts, or the error that libyaml's reader would
// report.
func readable(data []byte) ([]byte, error) {
	if err := checkEncoding(data); err != nil {
		return nil, err
	}
	if err := checkCharacters(data); err != nil {
		return nil, err
	}
	return blankMarks(data)
}

// blankMarks replaces each mark that begins an otherwise empty line with a space. Concatenated files
// have such marks. libyaml does this for every mark that begins a line; before content that changes
// the indentation, so it is rejected here.
func blankMarks(data []byte) ([]byte, error) {
	copied := false
	for at := 1; ; {
		i := bytes.Index(data[min(at, len(data)):], mark)
		if i < 0 {
			return data, nil
		}
		i += at
		at = i + len(mark)
		if data[i-1] != '\n' {
			continue
		}
		line, _, _ := bytes.Cut(data[at:], []byte("\n"))
		if line = bytes.TrimSpace(line); len(line) > 0 && line[0] != '#' {
			return nil, unacceptable(0xfeff, "a byte order mark is allowed only at the start of the file", i)
		}
		if !copied {
			data, copied = bytes.Clone(data), true
		}
		copy(data[i:], "   ")
	}
}

// checkCharacters refuses what libyaml's reader refuses in UTF-8.
func checkCharacters(data []byte) error {
	for i := 0; i < len(data); {
		b := data[i]
		if b < utf8.RuneSelf {
			if b < 0x20 && b != '\t' && b != '\n' && b != '\r' || b == 0x7f {
				return unacceptable(rune(b), "control characters are not allowed", i)
			}
			i++
			continue
		}
		r, size := utf8.DecodeRune(data[i:])
		if r < 0xa0 && r != 0x85 || r == 0xfffe || r == 0xffff {
			return unacceptable(r, "control characters are not allowed", i)
		}
		i += size
	}
	return nil
}

// checkEncoding names the first bytes that are not UTF-8 in ansible-core's words, which decodes them
// as lone surrogates and then cannot encode those.
func checkEncoding(data []byte) error {
	if utf8.Valid(data) {
		return nil
	}
	chars := 0
	for i := 0; i < len(data); chars++ {
		if r, size := utf8.DecodeRune(data[i:]); r != utf8.RuneError || size > 1 {
			i += size
			continue
		}
		n := 1
		for ; i+n < len(data); n++ {
			if r, size := utf8.DecodeRune(data[i+n:]); r != utf8.RuneError || size > 1 {
				break
			}
		}
		if n == 1 {
			return scalarError{fmt.Sprintf("'utf-8' codec can't encode character '\\udc%02x' in position %d: surrogates not allowed", data[i], chars)}
		}
		return scalarError{fmt.Sprintf("'utf-8' codec can't encode characters in position %d-%d: surrogates not allowed", chars, chars+n-1)}
	}
	return nil
}

func unacceptable(r rune, why string, at int) error {
	return scalarError{fmt.Sprintf("unacceptable character #x%04x: %s in \"<unicode string>\", position %d", r, why, at)}
}
