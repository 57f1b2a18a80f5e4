package plugins

import (
	"bytes"
	"path/filepath"
	"strings"
	"sync"

	"volant/internal/fileio"
	"volant/internal/lazyregexp"
)

// maxScannedSource bounds the part of a plugin's source that is searched for names.
const maxScannedSource = 4 << 20

// definedNames matches where Python source can name a filter: a string, a function or a keyword argument.
var definedNames = lazyregexp.New(`['"]([\w ]+)['"]|\bdef (\w+)|(\w+)=`)

// overrides are the names that a project's filters, tests and lookups may have. Python is started
// for a built-in name only if it is among them.
type overrides struct {
	configured sync.Once
	names      sync.Map // of kindAndName
}

type kindAndName struct{ kind, name string }

func (o *overrides) addDir(kind, dir string) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.py"))
	for _, file := range files {
		if kind == "lookup" {
			o.names.Store(kindAndName{kind, strings.TrimSuffix(filepath.Base(file), ".py")}, true)
			continue
		}
		var source bytes.Buffer
		_ = fileio.CopyFile(&source, file, maxScannedSource) // Python reports what it cannot read
		for _, m := range definedNames.FindAllStringSubmatch(source.String(), -1) {
			for name := range strings.FieldsSeq(m[1] + m[2] + m[3]) {
				o.names.Store(kindAndName{kind, name}, true)
			}
		}
	}
}

// Overrides reports whether the project has a filter, test or lookup that replaces the built-in one of that name.
func (h *Helper) Overrides(kind, name string) bool {
	h.overrides.configured.Do(func() {
		for _, kind := range []string{"filter", "test", "lookup"} {
			for _, dir := range h.opt.Configured[kind] {
				h.overrides.addDir(kind, dir)
			}
		}
	})
	if _, may := h.overrides.names.Load(kindAndName{kind, name}); !may {
		return false
	}
	p := h.find(kind, name)
	return p != nil && p.err == nil && !p.builtin
}
