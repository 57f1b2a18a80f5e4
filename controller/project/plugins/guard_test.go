package plugins

import (
	"context"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/lang/template"
	"volant/controller/project/lang/trust"
	"volant/controller/project/union"
	"volant/internal/py/value"
)

// mixed are variables of the operator and of a managed host.
type mixed struct {
	vars
	host map[string]any
}

func (m mixed) Lookup(name string) (any, bool, bool) {
	if v, ok := m.host[name]; ok {
		return v, true, true
	}
	return m.vars.Lookup(name)
}

func (m mixed) Names() iter.Seq[string] {
	return func(yield func(string) bool) {
		for k := range m.host {
			if !yield(k) {
				return
			}
		}
		m.vars.Names()(yield)
	}
}

// guarded is a project with the plugins of testdata/guard, and a directory with
// data/own.txt, which the operator names, and private/secret.txt, which a host names.
type guarded struct {
	h   *Helper
	dir string
}

func guardedProject(t testing.TB) *guarded {
	t.Helper()
	core, err := union.FindCore(union.Places{Env: os.Getenv("VOLANT_ANSIBLE_CORE"), PATH: filepath.SplitList(os.Getenv("PATH"))})
	if err != nil && os.Getenv("VOLANT_ANSIBLE_CORE") == "" {
		t.Skip("no ansible-core: set VOLANT_ANSIBLE_CORE")
	}
	if err != nil {
		t.Fatal(err)
	}
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"data/own.txt": "text of own.txt", "private/secret.txt": "text of secret.txt", "play/files/near.txt": "text of near.txt",
		"lib/own.py": "TEXT = 'text of own.py'", "private/secret.py": "TEXT = 'text of secret.py'",
		"private/secret.sh": "#!/bin/sh\necho text of secret.sh\n",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil { //nolint:gosec // one is run
			t.Fatal(err)
		}
	}
	plugins, err := filepath.Abs("testdata/guard")
	if err != nil {
		t.Fatal(err)
	}
	opt := Options{Python: core.Python, Dir: filepath.Join(dir, "play")}
	if opt.Python == "" {
		opt.Python, opt.Path = "python3", filepath.Dir(core.Path)
	}
	opt.Environ = append(os.Environ(), "HOME="+dir, "SECRETS="+dir)
	if where := os.Getenv("VOLANT_TEST_COLLECTIONS"); where != "" {
		opt.Collections = []string{where}
		opt.CollectionDir = func(name string) string {
			return filepath.Join(where, "ansible_collections", strings.ReplaceAll(name, ".", "/"))
		}
	}
	h := New(opt)
	h.AddDir(plugins)
	t.Cleanup(h.Close)
	return &guarded{h, dir}
}

// eval evaluates an expression in which `host` is text that a managed host sent
// and `own` is the operator's.
func (g *guarded) eval(ctx context.Context, expr string, host any) (any, bool, error) {
	own := func(text string) any { return value.NewTemplate(trust.Keep(text), value.Pos{}) }
	v := vars{value.DictOf("own", own(g.dir+"/data/own.txt"), "search", own("near.txt"),
		"ansible_search_path", value.ListOf(own(g.dir+"/play")), "top", own(g.dir), "lazy", value.ListOf(value.NewTemplate("{{ host }}", value.Pos{})),
		"mine_list", value.ListOf(own("/srv/a")))}
	e := template.New(template.Options{Plugins: g.h, Lookups: g.h.Lookup})
	s := e.Scope(ctx, mixed{v, map[string]any{"host": host}}, template.ScopeOptions{Basedir: g.dir + "/play"})
	return s.Expression(value.NewTemplate(expr, value.Pos{}))
}

func (g *guarded) want(t *testing.T, expr string, host any, want string) {
	t.Helper()
	got, _, err := g.eval(t.Context(), expr, host)
	if err != nil || value.Repr(got) != want {
		t.Errorf("%s, host %v: %s, %v; want %s", expr, host, value.Repr(got), err, want)
	}
}

func (g *guarded) refused(t *testing.T, expr string, host any) {
	t.Helper()
	got, _, err := g.eval(t.Context(), expr, host)
	if err == nil || !strings.Contains(err.Error(), "was named by a managed host") {
		t.Errorf("%s, host %v: %s, %v; want a refusal", expr, host, value.Repr(got), err)
	}
}

// TestWaysToRead: however a plugin reads, it can read what the operator named, even beside a host's
// data, but not what a host named.
func TestWaysToRead(t *testing.T) {
	g := guardedProject(t)
	secret := g.dir + "/private/secret.txt"
	for way := range strings.FieldsSeq(`open descriptor pathlib bytes real list walk glob url command input shell thread threads
		process spawn forkserver pool fork exec posix_spawn copy link config sqlite swallow loader lookup remove async`) {
		call := "lookup('reads', %, way='" + way + "')"
		g.want(t, strings.Replace(call, "%", "host, own", 1), secret, "'text of own.txt'")
		g.want(t, strings.Replace(call, "%", "[host, {'a': host}], own", 1), "/ ../.. ~ /etc", "'text of own.txt'")
		g.refused(t, strings.Replace(call, "%", "own, host", 1), secret)
	}
	for _, way := range []string{"load", "import", "run"} {
		g.want(t, "lookup('reads', host, top ~ '/lib/own.py', way='"+way+"')", secret, "'text of own.py'")
		g.refused(t, "lookup('reads', own, host, way='"+way+"')", g.dir+"/private/secret.py")
	}
	for _, way := range []string{"line", "quoted", "system", "behind"} {
		g.refused(t, "lookup('reads', own, host, way='"+way+"')", "near")
		g.refused(t, "lookup('reads', own, host, way='"+way+"')", secret)
	}
	g.want(t, "lookup('reads', host, own, way='line')", "x y", "'text of own.txt'")
	g.refused(t, "lookup('reads', own, host, way='program')", "reboot")
	g.refused(t, "lookup('reads', own, host, way='program')", g.dir+"/private/secret.sh")
}

// TestPiecesOfText: a part of a host's text, or another spelling of it, also counts as a name that the
// host chose.
func TestPiecesOfText(t *testing.T) {
	g := guardedProject(t)
	for _, c := range []struct{ take, host string }{
		{"word", "x %/secret.txt"},
		{"comma", "x,%/secret.txt"},
		{"semicolon", "x;%/secret.txt"},
		{"colon", "x:%/secret.txt"},
		{"value", "x=1 file=%/secret.txt"},
		{"value", "x=1 'file=%/sec'ret.txt"},
		{"json", `{"file": "%/secret.txt"}`},
		{"json", `{"file": "%\/secret.txt"}`},
		{"json", `{"file": "%\u002fsecret.txt"}`},
		{"url", "file://%/secret.txt"},
		{"url", "file://localhost%/secret&2Etxt"},
		{"stem", "%/secret"},
		{"inside", "%"},
		{"whole", "%/../private/secret.txt"},
		{"whole", "//%/./secret.txt"},
		{"whole", "../private/secret.txt"},
		{"whole", "files/../../private/secret.txt"},
	} {
		host := strings.NewReplacer("%", g.dir+"/private", "&", "%").Replace(c.host)
		g.refused(t, "lookup('reads', own, host, take='"+c.take+"')", host)
	}
	for _, host := range []string{"~/private/secret.txt", "$SECRETS/private/secret.txt", "${SECRETS}/private/secret.txt", "../private/secret.txt"} {
		g.refused(t, "lookup('reads', own, host, way='real')", host)
	}
	g.refused(t, "lookup('reads', own, host, way='search')", "../../private/secret.txt")
	g.refused(t, "lookup('reads', own, host, take='lower')", "/ETC/PASSWD")
	g.refused(t, "lookup('reads', own, host, take='join')", value.ListOf("/", "etc", "passwd"))
	g.refused(t, "lookup('reads', own, host, take='join')", value.ListOf("..", "..", "..", "..", "..", "etc", "passwd"))
	g.refused(t, "lookup('reads', own, ['/', host], take='join')", "etc/passwd")
	g.want(t, "lookup('reads', host, [top, 'data', 'own.txt'], take='join')", "/", "'text of own.txt'")
	g.want(t, "lookup('reads', host, [top, 'data', 'own.txt'], take='join')", g.dir, "'text of own.txt'")
	// names below the directories that are searched are a host's to choose (ADR 0002)
	g.want(t, "lookup('reads', own, host, way='search')", "near.txt", "'text of near.txt'")
	g.want(t, "lookup('reads', host, search, way='search')", g.dir+"/private/secret.txt", "'text of near.txt'")
	// names that the operator put together, in a template that read a host's text before
	g.want(t, "host ~ lookup('reads', top ~ '/data' ~ '/own.txt')", "!", "'!text of own.txt'")
	g.want(t, "host ~ ('reads' | map('upper') | list | length) ~ lookup('reads', {'a': top ~ '/data/own.txt'}.a, way='real')", "!", "'!5text of own.txt'")
	g.want(t, "host ~ (top ~ '/data/own.txt') | content", "", "'text of own.txt'")
	g.refused(t, "lookup('reads', top ~ host)", "/private/secret.txt")
	g.refused(t, "lookup('reads', lazy)", g.dir+"/private/secret.txt")
	g.refused(t, "lookup('reads', *lazy)", g.dir+"/private/secret.txt")
	// an option that comes from a variable
	g.refused(t, "lookup('reads', own, where=host)", g.dir+"/private/secret.txt")
	g.want(t, "lookup('reads', host, where=own)", g.dir+"/private/secret.txt", "'text of own.txt'")
}

// TestHostTextIsAllowedAsData: plugins that read no file of a host's choice get any text, and the operator's text
// stays trusted in their results.
func TestHostTextIsAllowedAsData(t *testing.T) {
	g := guardedProject(t)
	for _, host := range []string{"", "/", "/etc/passwd", "a//b", "../..", "https://example.org/a?b=c", "echo", "/tmp", g.dir, "-c", "cat | sh"} {
		got, _, err := g.eval(t.Context(), "q('calm', [host], ['/srv/data', own])", host)
		if err != nil || value.Repr(got) != value.Repr(value.ListOf(host, "/srv/data", g.dir+"/data/own.txt")) {
			t.Errorf("%q: %s, %v", host, value.Repr(got), err)
			continue
		}
		for i, e := range got.(*value.List).Items {
			if text := e.(string); host != "" && trust.Known(text) != (i > 0) {
				t.Errorf("%q: item %d, %q, is known: %v", host, i, text, trust.Known(text))
			}
		}
	}
	g.want(t, "lookup('calm', word=host)", "plain", `'plain\n'`)
	for _, host := range []string{"-n", "a/b", "..", "two words"} {
		g.refused(t, "lookup('calm', word=host)", host)
	}
}

// TestFiltersAndTests: the same for filters and tests.
func TestFiltersAndTests(t *testing.T) {
	g := guardedProject(t)
	secret := g.dir + "/private/secret.txt"
	g.want(t, "own | content(host)", secret, "'text of own.txt'")
	g.want(t, "own is readable and host != ''", secret, "True")
	g.refused(t, "host | content(own)", secret)
	g.refused(t, "host is readable", secret)
	got, _, err := g.eval(t.Context(), "host | both('/srv/data')", secret)
	if err != nil {
		t.Fatal(err)
	}
	items := got.(*value.List).Items
	if trust.Known(items[0].(string)) || !trust.Known(items[1].(string)) {
		t.Errorf("a host's text is known: %v, the operator's: %v", trust.Known(items[0].(string)), trust.Known(items[1].(string)))
	}
}

// TestCollectionLookupsAreGuarded: lookups of community.general and ansible.utils, where
// VOLANT_TEST_COLLECTIONS says that they are installed.
func TestCollectionLookupsAreGuarded(t *testing.T) {
	g := guardedProject(t)
	if len(g.h.opt.Collections) == 0 {
		t.Skip("no collections: set VOLANT_TEST_COLLECTIONS")
	}
	for _, host := range []string{"", "/", "/etc/passwd", "a//b", "../x", "https://example.org/a", "x"} {
		r := value.Repr(host)
		g.want(t, "q('community.general.flattened', [host], ['/srv/data'])", host, "["+r+", '/srv/data']")
		g.want(t, "q('community.general.cartesian', [host], ['/srv/data', 1])", host, "[["+r+", '/srv/data'], ["+r+", 1]]")
		g.want(t, "lookup('ansible.utils.index_of', [own, host, ''], 'eq', '')", host, map[bool]string{true: "[1, 2]", false: "2"}[host == ""])
		g.want(t, "lookup('community.general.merge_variables', '^mine_', initial_value=[host])", host, "["+r+", '/srv/a']")
		g.want(t, "[host, 'b'] | community.general.lists_union(['/srv/data'])", host, "["+r+", 'b', '/srv/data']")
	}
	facts := &template.Facts{Dict: value.DictOf("a", "x", "b", "y"), Trusted: func(string, any) bool { return false }}
	g.want(t, "[host] | community.general.remove_keys(target=['a'])", facts, "[{'b': 'y'}]")
	g.want(t, "lookup('community.general.merge_variables', '^host$', initial_value={})", facts, "{'a': 'x', 'b': 'y'}")
	secret := g.dir + "/private/secret.txt"
	g.want(t, "lookup('community.general.binary_file', own) | b64decode ~ host", "!", "'text of own.txt!'")
	g.refused(t, "lookup('community.general.binary_file', host)", secret)
	g.want(t, "q('community.general.filetree', own | dirname) | map(attribute='path') | join", secret, "'own.txt'")
	g.want(t, "q('community.general.filetree', own | dirname, host) | map(attribute='path') | join", "nowhere", "'own.txt'")
	g.refused(t, "q('community.general.filetree', host)", g.dir+"/private")
	g.refused(t, "lookup('community.general.shelvefile', 'key=a file=' ~ host)", secret)
	g.refused(t, "lookup('community.general.hiera', host)", "a --config="+secret)
}
