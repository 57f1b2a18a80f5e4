package inventory

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/usererr"

	"volant/internal/py/pyliteral"
	"volant/internal/source"
)

// FuzzSource reads any file as an inventory without a panic, and selects from
// it.
func FuzzSource(f *testing.F) {
	f.Add("a x=1\n[g:children]\nh\n[h]\nb[1:3]\n", "g:!a")
	f.Add("all: {hosts: {a: }}", "~a")
	f.Add("\xff\xfea\x00\n\x00", "a")
	f.Fuzz(func(t *testing.T, text, pattern string) {
		dir := t.TempDir()
		path := filepath.Join(dir, "hosts")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		inv, err := Load(context.Background(), []string{path}, Options{Dir: dir, Sink: usererr.Discard, Python: "/py"})
		if err != nil && source.Wide([]byte(text)) && strings.Contains(err.Error(), "UTF-16") {
			return // the only text that ends a run
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range inv.Hosts() {
			_ = h.SortedGroups()
		}
		_, _ = inv.Select(pattern)
		_, _ = pyliteral.Eval(text)
		_, _ = splitWords(text)
	})
}
