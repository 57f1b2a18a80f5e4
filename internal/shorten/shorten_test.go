package shorten

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestText(t *testing.T) {
	for _, c := range []struct {
		text  string
		limit int
		want  string
	}{
		{"", 0, ""},
		{"abc", 3, "abc"},
		{"abcd", 3, "abc..."},
		{"abc", 0, "..."},
		{"aéb", 2, "a..."},
		{"aéb", 3, "aé..."},
		{"😀", 3, "..."},
		{"a\ufffdb", 3, "a..."},
		{"\x80\x80\x80\x80\x80\x80", 5, "\x80\x80\x80\x80\x80..."},
		{"a\xe2\x82b", 2, "a\xe2..."},
	} {
		if got := Text(c.text, c.limit, "..."); got != c.want {
			t.Errorf("Text(%q, %d) = %q, want %q", c.text, c.limit, got, c.want)
		}
	}
}

func TestTextKeepsEveryCharacterThatFits(t *testing.T) {
	const text = "aé€😀😀€éa"
	for limit := range len(text) {
		got := Text(text, limit, "")
		rest, isPrefix := strings.CutPrefix(text, got)
		_, next := utf8.DecodeRuneInString(rest)
		if !isPrefix || !utf8.ValidString(got) || len(got) > limit || len(got)+next <= limit {
			t.Errorf("Text(%q, %d) = %q, want the whole characters that fit", text, limit, got)
		}
	}
}
