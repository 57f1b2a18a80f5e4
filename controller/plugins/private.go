package plugins

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// private matches the parts of ansible-core that filters, tests, lookups and actions cannot reach here.
var private = lazyregexp.New(`^[^#]*?\b((?:hostvars(?:['"][\])])?\.(?:_inventory|_variable_manager)|_task\.(?:get_variable_manager|_variable_manager))\b)`)

// maxPluginFile bounds the files that Unsupported reads.
const maxPluginFile = 1 << 20

// Unsupported returns a warning for each use of a private part of ansible-core, by the project's
// own plugins, that is not available. It starts no process.
func (h *Helper) Unsupported() []*usererr.Error {
	h.mu.Lock()
	dirs := slices.Clone(h.dirs)
	h.mu.Unlock()
	var out []*usererr.Error
	for _, kind := range []string{"filter", "test", "lookup", "action"} {
		places := slices.Clone(h.opt.Configured[kind])
		for _, d := range dirs {
			places = append(places, filepath.Join(d, kind+"_plugins"))
		}
		slices.Sort(places)
		for _, d := range slices.Compact(places) {
			files, _ := filepath.Glob(filepath.Join(d, "*.py"))
			for _, f := range files {
				if st, err := os.Stat(f); err != nil || !st.Mode().IsRegular() || st.Size() > maxPluginFile {
					continue
				}
				text, _ := os.ReadFile(f) // loading the plugin reports the error
				for i, line := range strings.Split(string(text), "\n") {
					if m := private.FindStringSubmatch(line); m != nil {
						out = append(out, &usererr.Error{
							Msg: "This " + kind + " plugin uses `" + m[1] + "`, a private part of ansible-core that Volant does not provide.",
							Pos: value.Pos{File: f, Line: i + 1, Column: len(m[0]) - len(m[1]) + 1},
						})
					}
				}
			}
		}
	}
	return out
}
