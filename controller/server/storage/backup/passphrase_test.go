package backup

import (
	"slices"
	"testing"

	"volant/internal/source"
)

func TestBackupPassphraseOfAnyEncoding(t *testing.T) {
	const wide = "\xff\xfep\x00w\x00\r\x00"
	for text, want := range map[string][]string{
		"pw\r\nmore":          {"pw", source.BOM + "pw"},
		source.BOM + "pw\r\n": {"pw", source.BOM + "pw"},
		wide + "\n\x00":       {"pw", wide, source.BOM + "pw"},
	} {
		if got := PassphraseForms([]byte(text)); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
