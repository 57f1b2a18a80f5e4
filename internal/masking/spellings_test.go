package masking

import (
	"encoding/base64"
	"net/url"
	"strings"
	"testing"
)

// TestBase64RevealsNoBitOfASecret relies on two secrets that differ in all bits of their ends.
func TestBase64RevealsNoBitOfASecret(t *testing.T) {
	encodings := map[string]func([]byte) string{
		"standard":   base64.StdEncoding.EncodeToString,
		"for URLs":   base64.RawURLEncoding.EncodeToString,
		"in a query": func(data []byte) string { return url.QueryEscape(base64.StdEncoding.EncodeToString(data)) },
	}
	for name, encode := range encodings {
		for _, before := range []string{"", "web:", "user:", "admin:", "webs?"} {
			for _, after := range []string{"", "~", "?tail"} {
				for extra := range 3 {
					middle := "-secret-" + strings.Repeat("x", extra)
					hidden := func(secret string) string {
						m := New()
						m.Add(secret)
						return m.Hide("Basic " + encode([]byte(before+secret+after)) + " end")
					}
					one, other := hidden("\xc2\xa9"+middle+"O"), hidden("=V"+middle+"\x30")
					if one != other || !strings.HasPrefix(one, "Basic ") || !strings.HasSuffix(one, " end") {
						t.Errorf("%s, between %q and %q: expected the same text for both secrets, got %q and %q", name, before, after, one, other)
					}
				}
			}
		}
	}
}
