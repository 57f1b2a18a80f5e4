package plugins

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/template"
	"volant/controller/project/union"
	"volant/controller/project/usererr"
	"volant/internal/fileid"
	"volant/internal/py/value"
	"volant/internal/testkit/testwait"
)

var filterScale = flag.Int("filters.scale", 1, "multiplies the number of generated inputs of each native filter")

// nativeOptions are the options of a helper that has the test collections and their libraries.
func nativeOptions(t *testing.T) Options {
	t.Helper()
	root := os.Getenv("VOLANT_TEST_COLLECTIONS")
	if _, err := os.Stat(root + "/python"); err != nil {
		t.Skip("no collections: set VOLANT_TEST_COLLECTIONS")
	}
	base, _ := project(t)
	core, err := union.FindCore(union.Places{Env: os.Getenv("VOLANT_ANSIBLE_CORE"), PATH: filepath.SplitList(os.Getenv("PATH"))})
	if err != nil {
		t.Fatal(err)
	}
	opt := base.opt
	opt.CoreVersion = core.Version
	opt.Dir, opt.Collections, opt.Activated = t.TempDir(), []string{root}, []string{root + "/python"}
	opt.CollectionDir = func(name string) string { return root + "/ansible_collections/" + strings.Replace(name, ".", "/", 1) }
	opt.VersionIn = func(_, _, _ string) bool { return true }
	opt.Routed = func(_, name string) string {
		return map[string]string{"ipwrap": "ansible.utils.ipwrap"}[name]
	}
	opt.Follow = func(kind, name string) (string, error) {
		if to := opt.Routed(kind, name); to != "" {
			return to, nil
		}
		return name, nil
	}
	return opt
}

// bothFilters has the Python filters, and under the name "native" the native version of one.
type bothFilters struct {
	*Helper
	native   nativeFilter
	declined bool
	messages []string
}

func (b *bothFilters) Filter(name string) (*jinja.Plugin, bool) {
	if name != "native" {
		return b.plugin("filter", name)
	}
	return &jinja.Plugin{Name: name, Lazy: true, Texts: true, Call: func(c *jinja.Context, a jinja.Args) (any, error) {
		v, err := b.native.call(c, a.Pos)
		b.declined = err != nil
		return v, err
	}}, true
}

func (b *bothFilters) Warning(err error)                { b.messages = append(b.messages, err.Error()) }
func (b *bothFilters) Deprecated(d usererr.Deprecation) { b.messages = append(b.messages, d.Msg) }
func (b *bothFilters) Verbose(int, string)              {}

func TestNativeFiltersAreThePythonPlugins(t *testing.T) {
	h := New(nativeOptions(t))
	defer h.Close()
	scale := *filterScale
	counts := map[string]int{"ansible.utils.ipaddr": 250}
	ctx, end := h.Task(t.Context())
	defer end()
	for i, name := range slices.Sorted(maps.Keys(nativeFilters)) {
		both := &bothFilters{Helper: h, native: nativeFilters[name]}
		if err := h.checkSources(name, name, both.native.sources); err != nil {
			t.Errorf("%s: expected the installed version to be a compared one: %v", name, err)
		}
		engine := template.New(template.Options{Plugins: both, Sink: both})
		g := cases{rand.New(rand.NewPCG(uint64(i), uint64(scale)))} //nolint:gosec // reproducible cases
		total, answered := max(counts[name], 50)*scale, 0
		for range total {
			args := g.arguments(name)
			apply := func(filter string) string {
				both.declined, both.messages = false, nil
				call := "{{ [args[0] | " + filter + []string{"", "(args[1])"}[len(args)-1] + "] }}"
				v, _, err := engine.Scope(ctx, vars{value.DictOf("args", value.ListOf(args...))}, template.ScopeOptions{Basedir: h.opt.Dir}).Render(value.NewTemplate(call, value.Pos{}))
				return fmt.Sprint(value.Repr(v), err, both.messages)
			}
			got := apply("native")
			if both.declined {
				continue
			}
			answered++
			if want := apply(name); got != want {
				t.Errorf("%s of %s: got %s, want %s", name, value.Repr(value.ListOf(args...)), got, want)
			}
		}
		t.Logf("%s: %d of %d compared", name, answered, total)
		if answered < total/3 {
			t.Errorf("%s: expected the native version to answer a third of the cases", name)
		}
	}
}

func TestNativeFiltersNeedComparedSources(t *testing.T) {
	t.Setenv("PYTHONDONTWRITEBYTECODE", "1")
	opt := nativeOptions(t)
	installed, root, earlier, libraries := opt.Collections[0], t.TempDir(), t.TempDir(), t.TempDir()
	const collection = "/ansible_collections/ansible/utils"
	const plugin = collection + "/plugins/filter/ipwrap.py"
	write := func(path, text string) {
		t.Helper()
		_ = os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, "the file to settle", fileid.Stat(path).Settled)
	}
	source, err := os.ReadFile(installed + plugin)
	err = errors.Join(err, os.CopyFS(libraries+"/netaddr", os.DirFS(installed+"/python/netaddr")),
		os.CopyFS(root+collection+"/plugins", os.DirFS(installed+collection+"/plugins")))
	if err != nil {
		t.Fatal(err)
	}
	write(root+plugin, string(source))
	write(root+"/ansible_collections/ansible/netcommon/meta/runtime.yml", "plugin_routing: {filter: {ipwrap: {redirect: ansible.utils.ipwrap}}}\n")
	opt.CacheDir, opt.Collections, opt.Activated = t.TempDir(), []string{root}, []string{earlier, libraries}
	opt.CollectionDir = func(string) string { return root + collection }
	expect := func(situation, expr, want string, python bool) {
		t.Helper()
		h := New(opt)
		defer h.Close()
		h.AddDir(opt.Dir)
		if got := rendered(t, h, expr); !strings.Contains(got, want) || len(h.slots) > 0 != python {
			t.Errorf("%s: got %s with %d Python processes, want %s and Python: %v", situation, got, len(h.slots), want, python)
		}
	}
	const query = "'::7' | ipwrap"
	expect("first run", query, "7", true)
	expect("second run", query, "7", false)
	expect("a query", "'::2' | ipwrap('address')", "2", true)

	write(earlier+"/netaddr.py", "raise ImportError\n")
	expect("hidden library", query, "netaddr", true)
	_ = os.Remove(earlier + "/netaddr.py")
	testwait.Until(t, "the directory to settle", fileid.Stat(earlier).Settled)
	expect("library is visible again", query, "7", true)
	expect("the run after that", query, "7", false)

	write(opt.Dir+"/filter_plugins/own.py", "class FilterModule:\n    def filters(self):\n        return {'ip' + 'wrap': lambda *a: 'own'}\n")
	expect("the project's filter", query, "own", true)
	expect("a name that ansible-core routes", "'::7' | ansible.builtin.ipwrap", "7", true)
	expect("a name that it does not route", "1 | ansible.builtin.missing", "No filter named", false)
	_ = os.RemoveAll(opt.Dir + "/filter_plugins")

	library, _ := os.ReadFile(libraries + "/netaddr/__init__.py")
	write(libraries+"/netaddr/__init__.py", string(library)+"\nIPAddress.__str__ = lambda *a: '::8'\n")
	expect("patched library", query, "::8", true)
	write(libraries+"/netaddr/__init__.py", string(library))

	write(root+plugin, string(source)+"\nipwrap = lambda *a, **k: 'patched plugin'\n")
	expect("patched plugin", query, "patched plugin", true)
}
