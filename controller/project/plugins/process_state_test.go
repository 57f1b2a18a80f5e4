package plugins

import (
	"os"
	"path/filepath"
	"testing"

	"volant/internal/py/value"
)

func TestPluginsGetTheLocaleAndVerbosityOfTheRun(t *testing.T) {
	const plugin = `
import locale
from ansible.utils.display import Display
class FilterModule:
    def filters(self):
        return dict(state=lambda v: '%s %d' % (locale.setlocale(locale.LC_COLLATE), Display().verbosity))
`
	for name, want := range map[string]string{"C.UTF-8": "C.UTF-8 2", "xx_XX.UTF-8": "C 2"} {
		h, _ := project(t)
		h.opt.Verbosity, h.opt.Environ = 2, append(h.opt.Environ, "LC_ALL="+name)
		if err := os.WriteFile(filepath.Join(h.opt.Dir, "filter_plugins/state.py"), []byte(plugin), 0o600); err != nil {
			t.Fatal(err)
		}

		got, _, err := scope(t.Context(), t, h, value.NewDict(0)).Render(value.NewTemplate("{{ 1 | state }}", value.Pos{}))
		if err != nil || value.Str(got) != want {
			t.Errorf("with LC_ALL=%s, got %v, %v; want %q", name, got, err, want)
		}
	}
}
