package template

import (
	"errors"
	"iter"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/trust"
	"volant/internal/py"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// FileOptions are the options of the template module and lookup that change
// how a file is read. Zero values are Jinja's own, trim_blocks on.
type FileOptions struct {
	BlockStart, BlockEnd       string
	VariableStart, VariableEnd string
	CommentStart, CommentEnd   string
	NewlineSequence            string // \n, \r\n or \r
	NoTrimBlocks               bool
	LstripBlocks               bool
	// OutputEncoding is the encoding of the text returned; empty is utf-8.
	OutputEncoding string

	// noConversion and native are the lookup's convert_data=false and jinja2_native=true.
	noConversion, native bool
}

func (o FileOptions) jinja() jinja.Options {
	return jinja.Options{
		BlockStart: o.BlockStart, BlockEnd: o.BlockEnd, VariableStart: o.VariableStart, VariableEnd: o.VariableEnd,
		CommentStart: o.CommentStart, CommentEnd: o.CommentEnd, NewlineSequence: o.NewlineSequence,
		TrimBlocks: !o.NoTrimBlocks, LstripBlocks: o.LstripBlocks,
	}
}

// layered are variables with some more on top.
type layered struct {
	Vars
	top *value.Dict
}

// Lookup implements Vars.
func (l layered) Lookup(name string) (any, bool, bool) {
	if v, ok := l.top.Get(name); ok {
		return v, false, true
	}
	return l.Vars.Lookup(name)
}

// InjectedByDefault implements InjectedFacts.
func (l layered) InjectedByDefault(name string) bool {
	facts, ok := l.Vars.(InjectedFacts)
	return ok && facts.InjectedByDefault(name) && !l.top.Has(name)
}

// Names implements Vars.
func (l layered) Names() iter.Seq[string] {
	return func(yield func(string) bool) {
		for name := range l.Vars.Names() {
			if !l.top.Has(name) && !yield(name) {
				return
			}
		}
		for k := range l.top.All() {
			name, _ := value.Text(k)
			if !yield(name) {
				return
			}
		}
	}
}

// with is a scope of its own with more variables; what it renders is kept
// apart from what this one renders.
func (s *Scope) with(top *value.Dict) *Scope {
	return &Scope{e: s.e, ctx: s.ctx, vars: layered{s.vars, top}, opt: s.opt, state: s.state, depth: s.depth, ofHost: s.ofHost, host: s.host, inFile: true}
}

// TemplateFile renders the template at path, found already, as the template
// module does, with extra on top of the scope's variables (the module sets
// template_destpath there). src is the name the playbook gave it.
func (s *Scope) TemplateFile(path, src string, opt FileOptions, extra *value.Dict) (text []byte, marked bool, err error) {
	data, err := s.readText(path, "")
	if err != nil {
		return nil, false, err
	}
	sub, err := s.fileScope(path, src, extra)
	if err != nil {
		return nil, false, err
	}
	paths := moduleIncludePath(s, path)
	t := value.NewTemplate(data, value.Pos{File: path})
	var v any
	err = sub.orNested(func() (err error) {
		if v, err = sub.renderText(t, opt.jinja(), paths, min(old(sub).results(), jinja.TextResults)); err == nil {
			v, err = sub.finalize(v, t)
		}
		return err
	})
	if err != nil {
		return nil, sub.mark, err
	}
	if v == value.Omit {
		return nil, sub.mark, omitted(t)
	}
	if b, ok := v.([]byte); ok {
		return b, sub.mark, nil
	}
	out := ""
	if v != nil {
		out = value.Str(v)
	}
	b, err := encode(out, opt.OutputEncoding)
	return b, sub.mark, err
}

// templateLookup renders a file as the template lookup does; the result is not
// final.
func (s *Scope) templateLookup(path, src string, opt FileOptions, extra *value.Dict) (any, error) {
	data, err := s.readText(path, "")
	if err != nil {
		return nil, err
	}
	vars := value.NewDict(0)
	vars.Set("template_destpath", nil)
	vars.Update(extra)
	sub, err := s.fileScope(path, src, vars)
	if err != nil {
		return nil, err
	}
	paths := lookupIncludePath(s, path)
	if s.depth++; s.depth > maxNesting || s.endless() {
		s.depth--
		return nil, s.nestingError(value.NewTemplate(data, value.Pos{File: path}))
	}
	defer func() { s.depth-- }()
	sub.depth = s.depth
	t := value.NewTemplate(data, value.Pos{File: path})
	v, err := old(sub).renderLookup(t, opt, paths)
	s.mark = s.mark || sub.mark
	if err != nil {
		return nil, err
	}
	// What is still lazy belongs to the file's own variables.
	v, _ = sub.bind(s, v, 0)
	return v, nil
}

// moduleIncludePath returns where includes are searched when the template module renders path.
func moduleIncludePath(s *Scope, path string) []string {
	var dirs []string
	for _, p := range append(append([]string(nil), s.opt.SearchPath...), s.opt.Basedir, dirName(path)) {
		dirs = append(dirs, py.Join(p, "templates"), p)
	}
	return dirs
}

// lookupIncludePath is moduleIncludePath for the template lookup.
func lookupIncludePath(s *Scope, path string) []string {
	dirs := []string{dirName(path)}
	for _, p := range s.opt.SearchPath {
		dirs = append(dirs, py.Join(p, "templates"), p)
	}
	return dirs
}

// fileScope is a scope with the variables every template file sees.
func (s *Scope) fileScope(path, src string, extra *value.Dict) (*Scope, error) {
	st, err := os.Stat(path)
	if err != nil {
		return nil, osError(err, path)
	}
	host, err := os.Hostname()
	if err != nil {
		host = ""
	}
	var owner any
	if sys, ok := st.Sys().(*syscall.Stat_t); ok {
		owner = int64(sys.Uid)
		if u, err := user.LookupId(strconv.Itoa(int(sys.Uid))); err == nil {
			owner = u.Username
		}
	}
	mtime := st.ModTime().Local()
	now := s.e.opt.Now().Local()
	vars := value.DictOf(
		"template_host", host,
		"template_path", src,
		"template_mtime", value.WithZone(mtime, value.Naive),
		"template_uid", owner,
		"template_run_date", value.WithZone(now, value.Naive),
		"template_destpath", nil,
		"template_fullpath", path,
	)
	if _, _, ok := s.vars.Lookup("ansible_managed"); !ok || !s.has(compat.ManagedVariableWins) {
		text, err := managedText(s.e.opt.ManagedString)
		if err != nil {
			return nil, err
		}
		zone, _ := mtime.Zone()
		vars.Set("ansible_managed", value.NewTemplate(value.Strftime(text, mtime, zone), value.Pos{}))
	}
	vars.Update(extra)
	return s.with(vars), nil
}

func dirName(p string) string {
	d, _ := splitPath(p)
	return d
}

// renderText renders a file's text: backslashes are not special, and without a
// start delimiter it is copied as it is.
func (s *Scope) renderText(t *value.Template, opts jinja.Options, paths []string, results jinja.Results) (any, error) {
	text := t.Text
	starts := func(d, dflt string) bool {
		if d == "" {
			d = dflt
		}
		return strings.Contains(text, d)
	}
	if err := distinct(opts); err != nil {
		return nil, err
	}
	// Before 2.19, the template action also converted the line endings of such a file.
	if results != jinja.TextResults && !strings.HasPrefix(text, overridePrefix) && !starts(opts.BlockStart, "{%") && !starts(opts.VariableStart, "{{") && !starts(opts.CommentStart, "{#") {
		return text, nil
	}
	body, o, err := header(text, opts, s.e.opt.Behavior)
	if err != nil {
		return nil, asFault(err, t, false)
	}
	prog, err := s.e.fileProgram(body, "", o)
	if err != nil {
		if syntax, ok := errors.AsType[*jinja.SyntaxError](err); ok && t.Pos.File != "" && t.Pos.Line == 0 && s.e.opt.Behavior.Has(compat.TemplateErrorsHaveLine) {
			t = value.NewTemplate(t.Text, value.Pos{File: t.Pos.File, Line: syntax.Line})
		}
		return nil, asFault(err, t, false)
	}
	defer s.state.stopwatch.Begin(stopwatch.Template, "").End()
	watchText(s, text)
	r := s.render(t.Pos)
	r.Results = results
	include := o
	include.EscapeBackslashes = false
	r.Load = &fileLoader{s: s, paths: paths, opts: include}
	v, err := s.settle(prog.Render(r))(t)
	if err != nil {
		return nil, err
	}
	nl := opts.NewlineSequence
	if results != jinja.TypedResults {
		nl = o.NewlineSequence
	}
	if nl == "" {
		nl = "\n"
	}
	return trailingNewlines(text, v, nl), nil
}

// distinct checks that the start delimiters differ.
func distinct(o jinja.Options) error {
	or := func(s, d string) string {
		if s == "" {
			return d
		}
		return s
	}
	b, v, c := or(o.BlockStart, "{%"), or(o.VariableStart, "{{"), or(o.CommentStart, "{#")
	if b == v || v == c || c == b {
		return value.ValueErrorf("Block, variable and comment start strings must be different.")
	}
	return nil
}

// fileKey identifies a compiled file by its text.
type fileKey struct {
	text, name string
	opts       jinja.Options
	plugins    uint64 // Engine.plugins
}

type fileProgram struct {
	prog *jinja.Template
	err  error
}

// fileProgram compiles the text of a file, once per text and options.
func (e *Engine) fileProgram(text, name string, o jinja.Options) (*jinja.Template, error) {
	if e.opt.NoCache {
		return jinja.Compile(text, name, e.table, o)
	}
	key := fileKey{text, name, o, e.plugins.Load()}
	if p, ok := e.files.Load(key); ok {
		fp := p.(*fileProgram)
		return fp.prog, fp.err
	}
	fp := &fileProgram{}
	fp.prog, fp.err = jinja.Compile(text, name, e.table, o)
	e.files.Store(key, fp)
	return fp.prog, fp.err
}

// fileLoader finds what include, import and extends name: below the search
// paths, never above them.
type fileLoader struct {
	s     *Scope
	paths []string
	opts  jinja.Options
}

// valueLoader is the loader for templates in values, which searches the playbook's directory. Few
// of them include a file, so it allocates nothing before that.
type valueLoader struct{ s *Scope }

// Load implements jinja.Loader.
func (v valueLoader) Load(c *jinja.Context, name, from string) (*jinja.Template, error) {
	files := fileLoader{s: v.s, paths: []string{v.s.opt.Basedir}, opts: jinja.Options{TrimBlocks: true}}
	return files.Load(c, name, from)
}

// Load implements jinja.Loader.
func (l *fileLoader) Load(c *jinja.Context, name, _ string) (*jinja.Template, error) {
	if c.Untrusted() && !trust.Known(name) && !SafeName(name) {
		return nil, l.s.refusal("the template " + value.Repr(name) + " was named by a managed host, and hosts may not select files on the controller")
	}
	path, found := l.find(name)
	if !found {
		return nil, notFound(name)
	}
	text, err := l.s.readText(path, "")
	if err != nil {
		return nil, err
	}
	watchText(l.s, text)
	return l.s.e.fileProgram(text, name, l.opts)
}

// find returns the file of an included template.
func (l *fileLoader) find(name string) (path string, found bool) {
	rel := strings.Trim(name, "/")
	if rel == "" || slices.Contains(strings.Split(name, "/"), "..") {
		return "", false
	}
	for _, dir := range l.paths {
		path = py.Join(dir, rel)
		if st, err := os.Stat(path); err == nil && !st.IsDir() {
			return path, true
		}
	}
	return "", false
}

// missing is an included file that is not there; its text is its name.
type missing struct{ name string }

func (m *missing) Error() string { return m.name }
func (m *missing) Unwrap() error { return jinja.ErrNotFound }

func notFound(name string) error { return &missing{name} }
