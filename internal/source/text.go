package source

import (
	"bytes"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// Wide reports whether data is text in UTF-16 or UTF-32, as Windows saves it: it has a byte
// order mark, or every other byte at its beginning is zero.
func Wide(data []byte) bool {
	if bytes.HasPrefix(data, []byte{0xff, 0xfe}) || bytes.HasPrefix(data, []byte{0xfe, 0xff}) || bytes.HasPrefix(data, []byte{0, 0, 0xfe, 0xff}) {
		return true
	}
	head := data[:min(len(data), 512)&^1]
	zeros := [2]int{}
	for i, b := range head {
		if b == 0 {
			zeros[i&1]++
		}
	}
	pairs := len(head) / 2
	return pairs > 0 && max(zeros[0], zeros[1]) > pairs*9/10 && zeros[0] != zeros[1]
}

// UTF8 returns text that an editor or a shell saved as UTF-8, UTF-16 or UTF-32, in UTF-8 and
// without a byte order mark. Data that is valid in none of these encodings is returned as it is.
func UTF8(data []byte) []byte {
	if !Wide(data) {
		return bytes.TrimPrefix(data, []byte(BOM))
	}
	wide := []encoding.Encoding{utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)}
	if data[0] == 0 {
		wide = []encoding.Encoding{utf32.UTF32(utf32.BigEndian, utf32.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM)}
	}
	for _, e := range wide {
		if text, err := e.NewDecoder().Bytes(data); err == nil && !bytes.ContainsAny(text, "\x00\uFFFD") {
			return text
		}
	}
	return data
}

// Lines returns the lines of a text file, which may end in LF, CRLF or CR, without a UTF-8
// byte order mark.
func Lines(data []byte) []string {
	text := strings.TrimPrefix(string(data), BOM)
	return strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
}

// BOM is the byte order mark in UTF-8.
const BOM = "\ufeff"

// PasswordWarning returns a warning if the editor that saved a password file has probably
// changed the password, or "".
func PasswordWarning(path string, data []byte) string {
	if !bytes.HasPrefix(data, []byte(BOM)) && !Wide(data) {
		return ""
	}
	return "The password file " + path + " has a byte order mark or is UTF-16 text. All of its bytes are used as the password. " +
		"If that is not intended, save it as UTF-8 without a byte order mark."
}
