package source

import "testing"

func TestUTF8(t *testing.T) {
	for _, c := range []struct{ name, data, want string }{
		{"empty", "", ""},
		{"UTF-8", "pä\r\n", "pä\r\n"},
		{"UTF-8 with a mark", "\xef\xbb\xbfpä", "pä"},
		{"only a mark", "\xff\xfe", ""},
		{"UTF-16LE", "\xff\xfep\x00\xe4\x00\r\x00\n\x00", "pä\r\n"},
		{"UTF-16BE", "\xfe\xff\x00p\x00\xe4", "pä"},
		{"UTF-16LE without a mark", "p\x00\xe4\x00", "pä"},
		{"UTF-16BE without a mark", "\x00p\x00\xe4", "pä"},
		{"UTF-16 with a surrogate pair", "\xff\xfe\x3d\xd8\x11\xdd", "\U0001F511"},
		{"UTF-32LE", "\xff\xfe\x00\x00p\x00\x00\x00", "p"},
		{"UTF-32BE", "\x00\x00\xfe\xff\x00\x00\x00p", "p"},
		{"Latin-1", "p\xe4", "p\xe4"},
		{"binary that starts like UTF-16", "\xff\xfe\x00\xd8\x01", "\xff\xfe\x00\xd8\x01"},
	} {
		if got := string(UTF8([]byte(c.data))); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
