package plugins

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/internal/atomicfile"
	"volant/internal/fileid"
	"volant/internal/fileio"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// A native filter replaces a Python one only if the files that Python would run for it are those
// that it was compared with. Python says once which files these are, and later runs check them without it.

// Limits of what is read.
const (
	maxSourceFile  = 1 << 20
	maxSourceEntry = 64 << 10
)

// sourceEntry caches where Python found a filter and its libraries.
type sourceEntry struct {
	Key   string   `json:"key"`   // a hash of what decides where Python finds them
	Files []string `json:"files"` // of the modules, in their order
	Path  []string `json:"path"`  // where Python looks for libraries
}

// nativeFilter returns the filter that a name leads to, if there is a native version of it. The version
// runs the Python plugin for whatever it declines.
func (h *Helper) nativeFilter(name string) (*jinja.Plugin, bool) {
	if h.opt.VersionIn == nil || h.opt.NoFastPaths || h.opt.Follow == nil || !strings.Contains(name, ".") && h.hasOwn("filter") {
		return nil, false
	}
	full, err := h.opt.Follow("filter", name)
	native, ok := nativeFilters[full]
	if err != nil || !ok || !h.may("filter", name) {
		return nil, false
	}
	check, _ := h.compared.LoadOrStore(name, sync.OnceValue(func() error { return h.checkSources(name, full, native.sources) }))
	differs := check.(func() error)() //nolint:forcetypeassert // as stored
	if errors.Is(differs, errNotLoaded) {
		return nil, false
	}
	return &jinja.Plugin{Name: full, Lazy: true, Texts: true, Call: func(c *jinja.Context, a jinja.Args) (any, error) {
		reason := differs
		if reason == nil && len(a.Kw) > 0 {
			reason = errors.New("keyword arguments")
		}
		if reason == nil {
			var v any
			if v, reason = native.call(c, a.Pos); reason == nil {
				return v, nil
			}
		}
		stopwatch.From(c.Ctx()).Explain(reason.Error())
		python, ok := h.plugin("filter", name)
		if !ok {
			return nil, loadError("filter", name, os.ErrNotExist)
		}
		return python.Call(c, a)
	}}, true
}

// errNotLoaded is a filter that is missing or is not of the kind that a native one stands for.
var errNotLoaded = errors.New("the filter does not load")

// checkSources returns why a native filter may not replace the Python one, or nil.
func (h *Helper) checkSources(name, full string, sources []string) error {
	dot := strings.LastIndexByte(full, '.')
	modules := append([]string{"ansible_collections." + full[:dot] + ".plugins.filter" + full[dot:]}, sources...)
	file, base := h.sourceEntryOf(name, full)
	var entry sourceEntry
	var text bytes.Buffer
	if file != "" && fileio.CopyFile(&text, file, maxSourceEntry) == nil && json.Unmarshal(text.Bytes(), &entry) == nil &&
		entry.Key == h.sourceKey(base, modules, entry.Path) && h.compareSources(modules, entry.Files) == nil {
		return nil
	}
	switch found := h.find("filter", name); {
	case found == nil || found.err != nil || found.name != full || found.markers || found.context:
		return errNotLoaded
	case found.messages(context.Background()) != nil:
		return errors.New("loading the plugin prints a warning")
	}
	v, err := h.call(context.Background(), value.DictOf("op", "sources", "name", name, "modules", value.Strings(modules...)), nil)
	answer, _ := v.(*value.Dict)
	if err != nil {
		return errNotLoaded
	}
	entry = sourceEntry{Files: textItems(answer.Lookup("files")), Path: textItems(answer.Lookup("path"))}
	if err := h.compareSources(modules, entry.Files); err != nil {
		return err
	}
	if file != "" && os.MkdirAll(h.opt.CacheDir, 0o700) == nil {
		entry.Key = h.sourceKey(base, modules, entry.Path)
		b, _ := json.Marshal(entry)            //nolint:errchkjson // strings
		_ = atomicfile.Replace(file, b, 0o600) // else the next run asks again
	}
	return nil
}

func textItems(v any) (texts []string) {
	list, _ := v.(*value.List)
	for _, item := range items(list) {
		text, _ := value.Text(item)
		texts = append(texts, text)
	}
	return texts
}

// compareSources names the first module whose file is not a compared one.
func (h *Helper) compareSources(modules, files []string) error {
	core := h.opt.CoreVersion
	if core == "" || compat.Predates(core) || compat.Newest().Newer(core) {
		return errors.New("this version of ansible-core was not compared")
	}
	for i, module := range modules {
		if i >= len(files) || files[i] == "" {
			return errors.New("the plugin or its Python library is not installed as usual")
		}
		sum := sha256.New()
		err := fileio.CopyFile(sum, files[i], maxSourceFile)
		digest := hex.EncodeToString(sum.Sum(nil)[:16])
		if err != nil || !slices.Contains(comparedSources[module], digest) || digest == deprecatedValidator && (compat.Behavior{}).Newer(core) {
			return fmt.Errorf("this version of %s was not compared", strings.TrimPrefix(module, "ansible_collections."))
		}
	}
	return nil
}

// sourceEntryOf returns the file of a filter's entry, "" if it is not cached, and the part of its key that
// covers the collections and the environment.
func (h *Helper) sourceEntryOf(name, full string) (file, base string) {
	file, base = h.findEntryOf("filter", full)
	if file == "" {
		return "", ""
	}
	base += fmt.Sprintln(name, h.opt.CoreVersion, h.opt.Path, h.opt.Activated, fileid.Stat(h.opt.Python).Key())
	if via := name; via != full { // the collection that redirects it may come to deprecate it
		if !strings.Contains(name, ".") {
			via = h.opt.Routed("filter", name)
		}
		if dot := strings.LastIndexByte(via, '.'); dot > 0 {
			base += fmt.Sprintln(fileid.Stat(h.opt.CollectionDir(via[:dot]) + "/meta/runtime.yml").Key())
		}
	}
	environ := h.opt.Environ
	if environ == nil {
		environ = os.Environ()
	}
	for _, variable := range environ {
		if strings.HasPrefix(variable, "PYTHON") || strings.HasPrefix(variable, "HOME=") {
			base += variable + "\n"
		}
	}
	return file + "-" + name, base
}

// sourceKey adds to base whatever could hide a library on Python's path.
func (h *Helper) sourceKey(base string, modules, path []string) string {
	sum := sha256.New()
	fmt.Fprintln(sum, base)
	for _, dir := range path {
		fmt.Fprintln(sum, fileid.Stat(dir).Key())
		for _, module := range modules {
			if !strings.Contains(module, ".") {
				fmt.Fprintln(sum, fileid.Stat(filepath.Join(dir, module, "__init__.py")).Key(), fileid.Stat(filepath.Join(dir, module+".py")).Key())
			}
		}
	}
	return hex.EncodeToString(sum.Sum(nil))
}
