package template

import (
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/internal/py"
	"volant/internal/py/value"
)

var fileLookups = map[string]*Lookup{
	"file":    {Run: fileLookup},
	"unvault": {Run: unvaultLookup},
	"template": {Run: templateLookup, Options: map[string]string{
		"template_vars": "dict", "variable_start_string": "str", "variable_end_string": "str", "comment_start_string": "str", "comment_end_string": "str",
	}},
	"fileglob":    {Run: fileglobLookup},
	"first_found": {Run: firstFound, Markers: true, Lazy: true, Options: map[string]string{"files": "list", "paths": "list"}},
	"csvfile":     {Run: csvLookup, Options: csvOptions},
}

func fileLookup(l *LookupCall) ([]any, error) {
	rstrip, err := l.flag("rstrip", true)
	if err != nil {
		return nil, err
	}
	lstrip, err := l.flag("lstrip", false)
	if err != nil {
		return nil, err
	}
	var out []any
	for _, term := range l.Terms {
		name, ok := value.Text(term)
		if !ok && term != nil {
			return nil, value.Raise("AttributeError", "'%s' object has no attribute 'startswith'", lazyName(term))
		}
		p := ""
		if ok {
			if p, ok, err = l.file("files", name, term); err != nil {
				return nil, err
			}
		}
		if !ok {
			return nil, failBy(failf("File not found. Use -vvvvv to see paths searched."), "Unable to access the file %s.", value.Repr(term))
		}
		text, err := l.Scope.readText(p, "")
		if err != nil {
			return nil, failBy(err, "Unable to access the file %s.", value.Repr(name))
		}
		if lstrip {
			text = strings.TrimLeftFunc(text, py.IsSpace)
		}
		if rstrip {
			text = strings.TrimRightFunc(text, py.IsSpace)
		}
		out = append(out, text)
	}
	return out, nil
}

func unvaultLookup(l *LookupCall) ([]any, error) {
	var out []any
	for _, term := range l.Terms {
		p, ok, err := l.find("files", term)
		if err != nil {
			return nil, err
		}
		if !ok {
			return nil, failf("Unable to find file matching \"%s\" ", value.Str(term))
		}
		text, err := l.Scope.readText(p, "")
		if err != nil {
			return nil, err
		}
		out = append(out, text)
	}
	return out, nil
}

func templateLookup(l *LookupCall) ([]any, error) {
	var o FileOptions
	for name, p := range map[string]*string{
		"variable_start_string": &o.VariableStart, "variable_end_string": &o.VariableEnd,
		"comment_start_string": &o.CommentStart, "comment_end_string": &o.CommentEnd,
	} {
		v, err := l.text(name, "")
		if err != nil {
			return nil, err
		}
		*p = v
	}
	trim, err := l.flag("trim_blocks", true)
	if err != nil {
		return nil, err
	}
	o.NoTrimBlocks = !trim && l.Scope.has(compat.ResultsKeepTypes) // the option is new in 2.19
	if l.Scope.has(compat.ResultsKeepTypes) {
		l.deprecateTemplateOption("convert_data", ", which is mutually exclusive with this option")
		l.deprecateTemplateOption("jinja2_native", "")
	}
	convert, _ := l.flag("convert_data", true) // flag never fails
	o.native, _ = l.flag("jinja2_native", false)
	o.noConversion = !convert
	extra, _ := l.Opts.Lookup("template_vars").(*value.Dict)
	var out []any
	for _, term := range l.Terms {
		p, ok, err := l.find("templates", term)
		if err != nil {
			return nil, err
		}
		if !ok {
			return nil, failf("the template file %s could not be found for the lookup", value.Str(term))
		}
		name, _ := value.Text(term)
		r, err := l.Scope.templateLookup(p, name, o, extra)
		if err != nil {
			return nil, err
		}
		out = append(out, r)
	}
	return out, nil
}

func fileglobLookup(l *LookupCall) ([]any, error) {
	var out []any
	for _, term := range l.Terms {
		t, ok := value.Text(term)
		if !ok {
			return nil, value.TypeErrorf("expected str, bytes or os.PathLike object, not %s", lazyName(term))
		}
		dir, file := splitPath(t)
		var found []string
		if file != t {
			if err := l.Scope.MayRead(l.what(), t, term); err != nil {
				return nil, err
			}
			p, ok, err := l.find("files", dir, term)
			if err != nil {
				return nil, err
			}
			if ok {
				found = append(found, p)
			}
		} else {
			for _, p := range l.Scope.searchPath() {
				found = append(found, py.Join(p, "files"), p)
			}
		}
		for _, p := range found {
			if names := globFiles(py.Join(p, file)); len(names) > 0 {
				for _, n := range names {
					out = append(out, n)
				}
				break
			}
		}
	}
	return out, nil
}

// deprecateTemplateOption warns if the template lookup is given an option that has no effect.
func (l *LookupCall) deprecateTemplateOption(name, more string) {
	if l.Opts.Has(name) {
		d := usererr.Deprecation{Version: "2.23", By: &usererr.Deprecator{Collection: "ansible.builtin", Plugin: "template", Type: "lookup"}}
		d.Msg = name + " option. Reason: This option is no longer used in the Ansible Core code base.\n" +
			"Alternatives: Jinja2 native mode is now the default and only option" + more + "."
		l.Scope.sink().Deprecated(d)
	}
}
