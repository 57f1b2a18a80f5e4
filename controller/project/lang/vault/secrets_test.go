package vault

import (
	"os"
	"path/filepath"
	"testing"

	"volant/controller/project/usererr"
)

// TestEndsOfPasswordFiles expects the bytes that ansible-vault takes from a file. A variable in
// the file's name that is not set stays there.
func TestEndsOfPasswordFiles(t *testing.T) {
	w := Wanted{Dir: t.TempDir(), PasswordFiles: []string{"pa$sword"}, Getenv: func(string) (string, bool) { return "", false }}
	for text, want := range map[string]string{
		"one":                 "one",
		"\v\f \tone \r\n\r\n": "one",
		"one\r\ntwo\n":        "one\r\ntwo",
		"\u0085one\u00a0\n":   "\u0085one\u00a0",
		"\ufeffone\u3000\n":   "\ufeffone\u3000",
	} {
		if err := os.WriteFile(filepath.Join(w.Dir, "pa$sword"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := New().Load(t.Context(), w, nil, usererr.Discard)
		if err != nil || len(got) != 1 || string(got[0].Key) != want {
			t.Errorf("%q: expected %q, got %q, %v", text, want, got, err)
		}
	}
}
