package template

import (
	"strings"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/trust"
	"volant/internal/py"
	"volant/internal/py/value"
)

var pathFilters = map[string]*jinja.Plugin{
	"basename":       markup(def("basename(p)", onPath("expected str, bytes or os.PathLike object, not %s", func(_ *Scope, p string) any { _, b := splitPath(p); return b }))),
	"dirname":        markup(def("dirname(p)", onPath("expected str, bytes or os.PathLike object, not %s", func(_ *Scope, p string) any { d, _ := splitPath(p); return d }))),
	"expanduser":     markup(def("expanduser(path)", onPath("expected str, bytes or os.PathLike object, not %s", func(s *Scope, p string) any { return inputs(s).paths().expandUser(p) }))),
	"expandvars":     markup(def("expandvars(path)", onPath("expected str, bytes or os.PathLike object, not %s", func(s *Scope, p string) any { return inputs(s).paths().expandVars(p) }))),
	"normpath":       def("normpath(path)", onPath("expected str, bytes or os.PathLike object, not %s", func(_ *Scope, p string) any { return normPath(p) })),
	"realpath":       def("realpath(filename, *, strict=False)", onPath("expected str, bytes or os.PathLike object, not %s", func(s *Scope, p string) any { return inputs(s).paths().realPath(p) })),
	"splitext":       markup(def("splitext(p)", onPath("expected str, bytes or os.PathLike object, not %s", func(_ *Scope, p string) any { r, e := splitExt(p); return value.Tuple{r, e} }))),
	"relpath":        def("relpath(path, start=None)", relPath),
	"commonpath":     def("commonpath(paths)", commonPath),
	"path_join":      markup(def("path_join(paths)", pathJoin)),
	"fileglob":       def("fileglob(pathname)", fileGlobFilter),
	"win_basename":   markup(def("basename(p)", onPath("expected str, bytes or os.PathLike object, not %s", func(_ *Scope, p string) any { _, b := winSplit(p); return b }))),
	"win_dirname":    markup(def("dirname(p)", onPath("expected str, bytes or os.PathLike object, not %s", func(_ *Scope, p string) any { d, _ := winSplit(p); return d }))),
	"win_splitdrive": markup(def("splitdrive(p)", onPath("expected str, bytes or os.PathLike object, not %s", func(_ *Scope, p string) any { d, r := winDrive(p); return value.Tuple{d, r} }))),
}

// onPath is a filter of one path.
func onPath(what string, fn func(s *Scope, p string) any) call {
	return func(c *jinja.Context, a []any) (any, error) {
		p, ok := value.Text(a[0])
		if data, isBytes := a[0].([]byte); isBytes {
			p = string(data)
		} else if !ok {
			return nil, value.TypeErrorf(what, lazyName(a[0]))
		}
		out := fn(of(c), p)
		text, isText := out.(string)
		if _, isMarkup := a[0].(value.Markup); isMarkup && isText {
			return value.Markup(text), nil
		}
		pair, _ := out.(value.Tuple)
		for i, part := range pair { // the parts of a pair have the type of the path
			switch a[0].(type) {
			case []byte:
				pair[i] = []byte(value.Str(part))
			case value.Markup:
				pair[i] = value.Markup(value.Str(part))
			}
		}
		return out, nil
	}
}

// splitPath is Python's os.path.split.
func splitPath(p string) (head, tail string) {
	i := strings.LastIndexByte(p, '/') + 1
	head, tail = p[:i], p[i:]
	if strings.Trim(head, "/") != "" {
		head = strings.TrimRight(head, "/")
	}
	return head, tail
}

// normPath is Python's os.path.normpath: two leading slashes stay two.
func normPath(p string) string {
	if p == "" {
		return "."
	}
	lead := ""
	if p[0] == '/' {
		lead = "/"
		if strings.HasPrefix(p, "//") && !strings.HasPrefix(p, "///") {
			lead = "//"
		}
	}
	var out []string
	for part := range strings.SplitSeq(p, "/") {
		switch {
		case part == "" || part == ".":
		case part != ".." || lead == "" && len(out) == 0 || len(out) > 0 && out[len(out)-1] == "..":
			out = append(out, part)
		case len(out) > 0:
			out = out[:len(out)-1]
		}
	}
	if s := lead + strings.Join(out, "/"); s != "" {
		return s
	}
	return "."
}

func splitExt(p string) (root, ext string) {
	base := strings.LastIndexByte(p, '/') + 1
	dot := strings.LastIndexByte(p, '.')
	if dot < base || strings.Trim(p[base:dot], ".") == "" {
		return p, ""
	}
	return p[:dot], p[dot:]
}

func relPath(c *jinja.Context, a []any) (any, error) {
	if !value.Truth(a[0]) {
		return nil, value.ValueErrorf("no path specified")
	}
	p, ok := value.Text(a[0])
	if !ok {
		return nil, value.TypeErrorf("expected str, bytes or os.PathLike object, not %s", lazyName(a[0]))
	}
	start := "."
	if a[1] != nil {
		if start, ok = value.Text(a[1]); !ok {
			return nil, value.TypeErrorf("expected str, bytes or os.PathLike object, not %s", lazyName(a[1]))
		}
	}
	parts := func(p string) []string {
		return strings.FieldsFunc(inputs(of(c)).paths().absPath(p), func(r rune) bool { return r == '/' })
	}
	from, to := parts(start), parts(p)
	n := 0
	for n < len(from) && n < len(to) && from[n] == to[n] {
		n++
	}
	out := make([]string, 0, len(from)+len(to))
	for range from[n:] {
		out = append(out, "..")
	}
	if out = append(out, to[n:]...); len(out) == 0 {
		return ".", nil
	}
	return strings.Join(out, "/"), nil
}

func commonPath(c *jinja.Context, a []any) (any, error) {
	items, ok := sequenceItems(a[0])
	if !ok {
		return nil, failf("|commonpath expects sequence, got %s instead.", typeRepr(a[0]))
	}
	if len(items) == 0 {
		return nil, value.ValueErrorf("commonpath() arg is an empty sequence")
	}
	var common []string
	abs := false
	for i, v := range items {
		p, ok := value.Text(v)
		if !ok {
			return nil, value.TypeErrorf("expected str, bytes or os.PathLike object, not %s", lazyName(v))
		}
		if i > 0 && strings.HasPrefix(p, "/") != abs {
			return nil, value.ValueErrorf("Can't mix absolute and relative paths")
		}
		abs = strings.HasPrefix(p, "/")
		var parts []string
		for part := range strings.SplitSeq(p, "/") {
			if part != "" && part != "." {
				parts = append(parts, part)
			}
		}
		if i == 0 {
			common = parts
			continue
		}
		n := 0
		for n < len(common) && n < len(parts) && common[n] == parts[n] {
			n++
		}
		common = common[:n]
	}
	out := strings.Join(common, "/")
	if abs {
		out = "/" + out
	}
	return out, nil
}

func pathJoin(c *jinja.Context, a []any) (any, error) {
	if _, ok := value.Text(a[0]); ok {
		return a[0], nil
	}
	items, ok := sequenceItems(a[0])
	if !ok {
		return nil, failf("|path_join expects string or sequence, got %s instead.", typeRepr(a[0]))
	}
	if len(items) == 0 {
		return nil, value.TypeErrorf("join() missing 1 required positional argument: 'a'")
	}
	if _, err := iterate(c, value.ListOf(items...)); err != nil {
		return nil, err
	}
	parts := make([]string, len(items))
	for i, v := range items {
		p, ok := value.Text(v)
		if !ok && i == 0 {
			return nil, value.TypeErrorf("expected str, bytes or os.PathLike object, not %s", lazyName(v))
		}
		if !ok {
			return nil, value.TypeErrorf("join() argument must be str, bytes, or os.PathLike object, not '%s'", lazyName(v))
		}
		parts[i] = p
	}
	return joinTrusted(parts...), nil
}

// joinTrusted is py.Join for parts of which some may be a host's, see
// trust.KeepPath.
func joinTrusted(parts ...string) string {
	own, path := true, true
	for _, p := range parts {
		own, path = own && trust.Known(p), path && trust.Path(p)
	}
	out := py.Join(parts...)
	if path && !own {
		return trust.KeepPath(out)
	}
	return out
}

func fileGlobFilter(c *jinja.Context, a []any) (any, error) {
	p, ok := value.Text(a[0])
	if !ok {
		return nil, value.TypeErrorf("expected str, bytes or os.PathLike object, not %s", lazyName(a[0]))
	}
	if s := of(c); s != nil {
		if err := s.MayRead("'fileglob' filter", p); err != nil {
			return nil, err
		}
	}
	return value.Strings(globFiles(p)...), nil
}

// winDrive is ntpath.splitdrive.
func winDrive(p string) (drive, rest string) {
	n := strings.ReplaceAll(p, "/", `\`)
	if strings.HasPrefix(n, `\\`) && !strings.HasPrefix(n, `\\\`) {
		start := 2
		if strings.HasPrefix(strings.ToUpper(n), `\\?\UNC\`) {
			start = 8
		}
		i := strings.IndexByte(n[start:], '\\')
		if i < 0 {
			return p, ""
		}
		i += start
		j := strings.IndexByte(n[i+1:], '\\')
		if j < 0 {
			return p, ""
		}
		return p[:i+1+j], p[i+1+j:]
	}
	if len(n) > 1 && n[1] == ':' {
		return p[:2], p[2:]
	}
	return "", p
}

// winSplit is ntpath.split.
func winSplit(p string) (head, tail string) {
	drive, rest := winDrive(p)
	i := strings.LastIndexAny(rest, `\/`) + 1
	head, tail = rest[:i], rest[i:]
	if t := strings.TrimRight(head, `\/`); t != "" {
		head = t
	}
	return drive + head, tail
}
