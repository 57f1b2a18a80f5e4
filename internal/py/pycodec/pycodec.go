// Package pycodec knows Python's names for text encodings.
package pycodec

import "strings"

// The encodings that Name recognizes, as Python's codecs.lookup names them.
const (
	ASCII   = "ascii"
	Latin1  = "iso8859-1"
	UTF8    = "utf-8"
	UTF8BOM = "utf-8-sig"
	UTF16   = "utf-16"
	UTF16LE = "utf-16-le"
	UTF16BE = "utf-16-be"
	UTF32   = "utf-32"
	UTF32LE = "utf-32-le"
	UTF32BE = "utf-32-be"
	CP437   = "cp437"
	CP850   = "cp850"
)

// names has the spellings of each encoding, in lower case and without separators.
var names = map[string]string{
	"ascii": ASCII, "usascii": ASCII, "646": ASCII,
	"iso88591": Latin1, "88591": Latin1, "8859": Latin1, "cp819": Latin1,
	"latin1": Latin1, "latin": Latin1, "l1": Latin1,
	"utf8": UTF8, "u8": UTF8, "utf": UTF8, "cp65001": UTF8,
	"utf8sig": UTF8BOM,
	"utf16":   UTF16, "u16": UTF16, "utf16le": UTF16LE, "utf16be": UTF16BE,
	"utf32": UTF32, "u32": UTF32, "utf32le": UTF32LE, "utf32be": UTF32BE,
	"cp437": CP437,
	"cp850": CP850,
}

var withoutSeparators = strings.NewReplacer("_", "", "-", "", " ", "")

// Name returns the constant for an encoding in any of its spellings, or "" if it has none.
func Name(spelling string) string {
	return names[withoutSeparators.Replace(strings.ToLower(spelling))]
}
