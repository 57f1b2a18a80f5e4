package plugins

import (
	"errors"
	"os"
	"testing"
	"time"
)

func TestChangedPluginIsSeenDespiteSameSizeAndTime(t *testing.T) {
	t.Setenv("PYTHONDONTWRITEBYTECODE", "")
	base, _ := project(t)
	path, then := base.opt.Dir+"/filter_plugins/version.py", time.Unix(1e9, 0)
	for _, want := range []string{"1", "2"} {
		text := "class FilterModule:\n    def filters(self):\n        return {'own_version': lambda _: " + want + "}\n"
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, then, then)); err != nil {
			t.Fatal(err)
		}
		h := New(base.opt)
		h.AddDir(base.opt.Dir)
		if got := rendered(t, h, "0 | own_version"); got != want {
			t.Errorf("got %s, expected %s", got, want)
		}
		h.Close()
	}
}
