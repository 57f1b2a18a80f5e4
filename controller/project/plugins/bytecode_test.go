package plugins

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestChangedPluginIsSeenDespiteSameSizeAndTime(t *testing.T) {
	t.Setenv("PYTHONDONTWRITEBYTECODE", "")
	base, _ := project(t)
	opt, then := base.opt, time.Unix(1e9, 0)
	collection := opt.Dir + "/ansible_collections/a/b"
	opt.CacheDir, opt.Collections, opt.CollectionDir = t.TempDir(), []string{opt.Dir}, func(string) string { return collection }
	write := func(path, text string) {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, then, then)); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range []string{"1", "2"} {
		text := "class FilterModule:\n    def filters(self):\n        return {'version" + n + "': lambda _: " + n + "}\n"
		write(opt.Dir+"/filter_plugins/version.py", text)
		write(collection+"/plugins/module_utils/version.py", text)
		write(collection+"/plugins/filter/version.py", "from ..module_utils.version import FilterModule\n")
		write(collection+"/meta/runtime.yml", "plugin_routing: {filter: {moved: {redirect: a.b.version"+n+"}}}")
		h := New(opt)
		h.AddDir(opt.Dir)
		if got, want := rendered(t, h, "[0 | version"+n+", 0 | a.b.moved]"), "["+n+", "+n+"]"; got != want {
			t.Errorf("got %s, expected %s", got, want)
		}
		h.Close()
		entries, _ := filepath.Glob(opt.CacheDir + "/*.bin")
		if len(entries) == 0 {
			t.Fatal("expected entries in the cache")
		}
		for _, path := range entries { // the largest are the helper's own code and ansible-core's routing
			if data, _ := os.ReadFile(path); len(data) > 100<<10 {
				clear(data[len(data)/2:])
				write(path, string(data))
			}
		}
	}
}
