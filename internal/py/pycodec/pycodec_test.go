package pycodec

import "testing"

// The expected names are those of codecs.lookup(spelling).name in Python 3.
func TestName(t *testing.T) {
	for spelling, want := range map[string]string{
		"UTF8": "utf-8", "utf_8": "utf-8", "U8": "utf-8", "cp65001": "utf-8",
		"US-ASCII": "ascii", "646": "ascii",
		"Latin 1": "iso8859-1", "ISO_8859-1": "iso8859-1", "8859": "iso8859-1",
		"utf_8_sig": "utf-8-sig", "u16": "utf-16", "UTF-16LE": "utf-16-le",
		"utf_32_be": "utf-32-be", "CP437": "cp437",
		"utf-9": "", "": "",
	} {
		if got := Name(spelling); got != want {
			t.Errorf("Name(%q) = %q, want %q", spelling, got, want)
		}
	}
}
