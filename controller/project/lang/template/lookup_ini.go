package template

import (
	"strings"

	"volant/internal/py/pyini"
	"volant/internal/py/pyregexp"
	"volant/internal/py/value"
)

var iniLookups = map[string]*Lookup{"ini": {Run: iniLookup}}

var iniOptions = []string{"type", "file", "section", "re", "encoding", "default", "case_sensitive", "allow_no_value", "allow_none", "interpolation"}

// iniFiles holds the files of one lookup. As in ansible-core, a term also sees those of earlier
// terms.
type iniFiles struct {
	pyini.File
	escaped bool // one was read as ASCII, see escapeBytes
}

func iniLookup(l *LookupCall) ([]any, error) {
	if v, ok := l.Opts.Get("allow_none"); ok && !l.Opts.Has("allow_no_value") {
		l.Opts.Set("allow_no_value", v)
	}
	noValue, err := l.flag("allow_no_value", false)
	if err != nil {
		return nil, err
	}
	interpolate, err := l.flag("interpolation", true)
	if err != nil {
		return nil, err
	}
	cp := &iniFiles{File: pyini.File{NoValue: noValue, Interpolate: interpolate, KeepCase: truth(l.C, l.Opts.Lookup("case_sensitive"))}}
	var out []any
	for _, term := range l.Terms {
		key, ok := value.Text(term)
		if !ok {
			return nil, value.TypeErrorf("argument of type '%s' is not iterable", value.TypeName(term))
		}
		var from []any
		if strings.Contains(key, "=") || strings.Contains(strings.TrimSpace(key), " ") {
			if key, err = l.iniTerm(key); err != nil {
				return nil, err
			}
			from = []any{term}
		}
		vals, err := l.iniValues(cp, key, from...)
		if err != nil {
			return nil, err
		}
		out = append(out, vals...)
	}
	return out, nil
}

// iniTerm takes options out of a term such as `port section=db file=app.ini`.
func (l *LookupCall) iniTerm(term string) (string, error) {
	params := map[string]string{}
	var order []string
	this := "key"
	for i, phrase := range strings.Fields(term) {
		if strings.Contains(phrase, "=") {
			for _, k := range iniOptions {
				if strings.Contains(phrase, k+"=") {
					this = k
				}
			}
		}
		if i == 0 || params[this] == "" {
			params[this] = phrase
			order = append(order, this)
		} else {
			params[this] += " " + phrase
		}
	}
	key, found := "", false
	for _, o := range order {
		param := params[o]
		name, v, ok := strings.Cut(param, "=")
		switch {
		case ok && strings.Contains(v, "="):
			return "", failBy(value.ValueErrorf("too many values to unpack (expected 2)"), "Could not use %s from %s.", value.Repr(param), value.Str(value.ListOf()))
		case ok:
			known := false
			for _, k := range iniOptions {
				known = known || k == name
			}
			if !known {
				return "", failf("%s is not a valid option.", value.Repr(name))
			}
			l.Opts.Set(name, v)
		case !found:
			key, found = param, true
		}
	}
	if !found {
		return "", value.ValueErrorf("No key to look up was provided as first term within string inline options: %s", term)
	}
	return key, nil
}

// iniValues are the values of a key. from is the term that options were taken
// out of, if any.
func (l *LookupCall) iniValues(cp *iniFiles, key string, from ...any) (_ []any, err error) {
	file, err := l.text("file", "ansible.ini")
	if err != nil {
		return nil, err
	}
	section, err := l.text("section", "global")
	if err != nil {
		return nil, err
	}
	enc, err := l.text("encoding", "utf-8")
	if err != nil {
		return nil, err
	}
	kind, err := l.text("type", "ini")
	if err != nil {
		return nil, err
	}
	if kind != "ini" && kind != "properties" {
		return nil, l.badChoice("type", kind, "ini", "properties")
	}
	p, ok, err := l.find("files", file, from...)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, failf("Invalid filename None.")
	}
	text, err := l.Scope.readText(p, enc)
	if err != nil {
		return nil, err
	}
	parsed := func(v any) any { return v }
	if e, _ := codec(enc); e == (asciiCodec{}) {
		text, cp.escaped = escapeBytes(text), true
	}
	if cp.escaped {
		parsed = l.Scope.unescapeBytes
		defer func() { err = withEscapes(err) }()
	}
	if kind == "properties" {
		section = "java_properties"
		text = "[java_properties]\n" + text
	}
	if err := cp.Read(text); err != nil {
		if _, dup := err.(*pyini.DuplicateOption); dup { //nolint:errorlint // returned by Read itself
			return nil, failBy(err, "Duplicate option in %s.", value.Repr(file))
		}
		return nil, err
	}
	if !cp.Has(section) {
		return nil, value.ValueErrorf("No section %s in %s.", value.Repr(section), value.Repr(file))
	}
	isRe, err := l.flag("re", false)
	if err != nil {
		return nil, err
	}
	if isRe {
		re, err := pyregexp.Compile(key, 0)
		if err != nil {
			return nil, err
		}
		var out []any
		for _, k := range cp.Items(section) {
			v, _, err := cp.Get(section, k) // every value is interpolated first
			if err != nil {
				return nil, err
			}
			if v == nil && cp.Interpolate { // which makes text of a key without a value
				v = ""
			}
			m, err := re.Match(k)
			if err != nil {
				return nil, err
			}
			if m != nil {
				out = append(out, parsed(v))
			}
		}
		return out, nil
	}
	v, ok, err := cp.Get(section, key)
	if err != nil {
		return nil, err
	}
	v = parsed(v)
	if !ok {
		dflt, has := l.Opts.Get("default")
		if !has {
			dflt = ""
		}
		if list, ok := dflt.(*value.List); ok {
			return list.Items, nil
		}
		v = dflt
	}
	if v == nil {
		return nil, nil
	}
	return []any{v}, nil
}
