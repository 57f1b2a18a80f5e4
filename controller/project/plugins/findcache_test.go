package plugins

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/fileid"
	"volant/internal/py/value"
	"volant/internal/testkit/testwait"
)

// rendered is the value of an expression as Python shows it, or its error.
func rendered(t *testing.T, h *Helper, expr string) string {
	t.Helper()
	v, _, err := scope(t.Context(), t, h, value.NewDict(0)).Render(value.NewTemplate("{{ "+expr+" }}", value.Pos{}))
	if err != nil {
		return err.Error()
	}
	return value.Repr(v)
}

func TestFindCache(t *testing.T) {
	t.Setenv("PYTHONDONTWRITEBYTECODE", "1")
	base, _ := project(t)
	opt, root := base.opt, t.TempDir()
	dir := filepath.Join(root, "ansible_collections/a/b")
	opt.CacheDir, opt.Collections, opt.CollectionDir = t.TempDir(), []string{root}, func(string) string { return dir }
	write := func(text string) {
		_ = os.MkdirAll(dir+"/plugins/filter", 0o700)
		if err := os.WriteFile(dir+"/plugins/filter/f.py", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, "the plugin to settle", fileid.Stat(dir+"/plugins/filter/f.py").Settled)
	}
	run := func(name string, found, cached, call bool) {
		h := New(opt)
		defer h.Close()
		_, add := h.Filter("a.b.add")
		_, same := h.Filter("a.b.same")
		if hit := h.preloading.Load() != nil; add != found || same != found || hit != cached {
			t.Fatalf("%s: found %v and %v, cached %v", name, add, same, hit)
		}
		if !call {
			return
		}
		if notes := value.Repr(h.find("filter", "a.b.add").messages(t.Context())); !strings.Contains(notes, "while loading") {
			t.Errorf("%s: expected the warning of the plugin, got %s", name, notes)
		}
		if got := rendered(t, h, "1 | a.b.add"); got != "2" || len(h.slots) != 1 {
			t.Errorf("%s: %s from %d helpers", name, got, len(h.slots))
		}
	}
	write(filters + "from ansible.utils.display import Display\nDisplay().warning('while loading')\n")
	run("first run", true, false, true)
	run("ends while Python starts", true, true, false)
	run("cached", true, true, true)
	if err := os.Mkdir(dir+"/plugins/module_utils", 0o700); err != nil {
		t.Fatal(err)
	}
	run("what filters may import has changed", true, false, false)
	write("class FilterModule:\n    def filters(self):\n        return {}\n")
	run("filters removed", false, false, false)
}
