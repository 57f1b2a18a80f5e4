package template

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/lang/trust"
	"volant/internal/py"
	"volant/internal/py/value"
)

// firstFoundOptions are set for all terms, or by a term that is a dict.
type firstFoundOptions struct {
	files, paths []any
	skip         bool
}

func firstFound(l *LookupCall) ([]any, error) {
	for _, v := range values(l.Opts) {
		if u, ok := v.(*value.Undefined); ok {
			return nil, u
		}
	}
	terms, err := settle(l, value.ListOf(l.Terms...))
	if err != nil {
		return nil, err
	}
	opts, err := settle(l, l.Opts)
	if err != nil {
		return nil, err
	}
	o := firstFoundOptions{}
	if l.Scope.mark {
		opts, _ = l.Scope.judge(opts, true)
	}
	if err := o.set(l, opts.(*value.Dict)); err != nil {
		return nil, err
	}
	if l.Scope.mark {
		terms, _ = l.Scope.judge(terms, true)
	}
	list := terms.(*value.List).Items
	if len(list) == 0 {
		list = o.files
	}
	names, err := l.candidates(list, &o)
	if err != nil {
		return nil, err
	}
	for _, dir := range firstFoundDirs(l, o.skip) {
		for _, n := range names {
			p, ok, err := l.file(dir, n.text, n.from...)
			if err != nil {
				return nil, err
			}
			if !ok {
				continue
			}
			// SafeName refuses a host's name below a directory with "..", such as a playbook's.
			namedByHost := l.Scope.mark && !n.own()
			if namedByHost || has(l.C, compat.FirstFoundCleansPath) {
				p = inputs(l.Scope).paths().unfrack(p, "")
			}
			return []any{l.found(p, n)}, nil
		}
	}
	if o.skip {
		return nil, nil
	}
	return nil, failf("No file was found when using first_found.")
}

// firstFoundDirs returns the subdirectory of each pass over the candidates. Where an older
// ansible-core would fail the task, a second pass searches as newer ones do, because
// playbooks that ran with earlier releases of Volant may rely on it.
func firstFoundDirs(l *LookupCall, skip bool) []string {
	const none = "None" // those versions search a directory named after Python's None
	dir := cmp.Or(l.Dir, l.Scope.opt.Subdir, "files")
	switch {
	case l.With || has(l.C, compat.FirstFoundSearchesSubdirectory):
		return []string{dir}
	case !has(l.C, compat.ResultsKeepTypes):
		return []string{"files"}
	case skip || l.tolerant:
		return []string{none}
	}
	return []string{none, dir}
}

// settle renders terms, leaving undefined ones out in a loop.
func settle(l *LookupCall, v any) (any, error) {
	v, err := l.C.Read(v)
	if err != nil {
		return nil, err
	}
	if u, ok := v.(*value.Undefined); ok {
		return nil, u
	}
	drop := func(item any) (any, bool, error) {
		item, err := l.C.Read(item)
		if err != nil {
			return nil, false, err
		}
		if u, ok := item.(*value.Undefined); ok && l.With && u.Err == nil {
			return nil, true, nil
		}
		if t, ok := item.(*value.Template); ok { // a literal that looks like a template
			if item, err = l.Scope.embedded(t); err != nil {
				return nil, false, err
			}
		}
		item, err = settle(l, item)
		return item, false, err
	}
	switch v := v.(type) {
	case *value.Dict:
		out := value.NewDict(v.Len())
		for k, item := range v.All() {
			r, skip, err := drop(item)
			if err != nil {
				return nil, err
			}
			if !skip {
				out.Set(k, r)
			}
		}
		return out, nil
	case *value.List, value.Tuple:
		items, _ := elements(v)
		out := value.ListOf()
		for _, item := range items {
			r, skip, err := drop(item)
			if err != nil {
				return nil, err
			}
			if !skip {
				out.Items = append(out.Items, r)
			}
		}
		return out, nil
	case *value.Template:
		return v.Text, nil
	}
	return v, nil
}

func (o *firstFoundOptions) set(l *LookupCall, d *value.Dict) error {
	sub := *l
	sub.Opts = d
	o.files, o.paths = sub.list("files"), sub.list("paths")
	var err error
	o.skip, err = sub.flag("skip", false)
	return err
}

// candidate is the name of a file, and the texts that it was taken out of.
type candidate struct {
	text string
	from []any
}

// own reports whether the operator wrote the name.
func (c candidate) own() bool { return trust.All(value.ListOf(c.from...)) }

// path reports whether no text of a host in the name has a slash.
func (c candidate) path() bool { return trust.Path(c.text) || c.own() }

// found is the path of the file that a candidate names. Others that are not
// there may be a host's.
func (l *LookupCall) found(path string, c candidate) string {
	switch {
	case !l.Scope.mark:
		return path
	case c.own():
		return trust.Keep(path)
	case c.path():
		return trust.KeepPath(path)
	}
	return path
}

func (l *LookupCall) candidates(terms []any, o *firstFoundOptions) ([]candidate, error) {
	var out []candidate
	for _, term := range terms {
		var files []any
		what := "files"
		switch t := term.(type) {
		case *value.Dict:
			if err := o.set(l, t); err != nil {
				return nil, err
			}
			files, what = o.files, "the 'files' option"
		case string:
			files = []any{t}
		case *value.List:
			more, err := l.candidates(t.Items, o)
			if err != nil {
				return nil, err
			}
			out = append(out, more...)
			continue
		default:
			return nil, failf("Invalid term supplied. A string, dict or list is required, not '%s').", value.TypeName(term))
		}
		names := l.splitOn(what, files, ",;")
		paths := l.splitOn(`the "paths" option`, o.paths, ",:;")
		if len(paths) == 0 {
			out = append(out, names...)
		}
		for _, p := range paths {
			for _, n := range names {
				c := candidate{py.Join(p.text, n.text), append(slices.Clip(p.from), n.from...)}
				if l.Scope.mark && p.path() && n.path() {
					c.text = trust.KeepPath(c.text)
				}
				out = append(out, c)
			}
		}
	}
	return out, nil
}

func (l *LookupCall) splitOn(what string, items []any, seps string) []candidate {
	var out []candidate
	for _, item := range items {
		if inner, ok := elements(item); ok {
			out = append(out, l.splitOn(what, inner, seps)...)
			continue
		}
		t := value.Str(item)
		if strings.ContainsAny(t, seps) {
			l.Scope.deprecate("Automatic splitting of "+what+" on "+value.Repr(seps)+" is deprecated.", nil, "Provide a list of paths for "+what+" instead.", "2.23")
		}
		for t != "" || len(out) == 0 {
			i := strings.IndexAny(t, seps)
			if i < 0 {
				out = append(out, candidate{t, []any{item}})
				break
			}
			out = append(out, candidate{t[:i], []any{item}})
			t = t[i+1:]
			if t == "" {
				out = append(out, candidate{"", []any{item}})
				break
			}
		}
	}
	return out
}
