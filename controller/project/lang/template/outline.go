package template

import (
	"errors"
	"strings"

	"volant/controller/project/lang/jinja"
)

// Outline is what the text of a template shows without rendering it. No plugin runs for it.
type Outline struct {
	Path       string // of the file; "" for a value
	References []jinja.Reference
	// Syntax is the template's syntax error, or nil. Lines count the `#jinja2:` header.
	Syntax *jinja.SyntaxError

	includes fileLoader
}

// OutlineValue returns the outline of a template that is written in YAML.
func OutlineValue(s *Scope, text string) *Outline {
	return outline(s, "", text, valueOptions, nil)
}

// OutlineFile returns the outline of a file as the template module reads it, or with lookup as
// the template lookup does. The error says why the file cannot be read.
func OutlineFile(s *Scope, path string, opt FileOptions, lookup bool) (*Outline, error) {
	text, err := s.readText(path, "")
	if err != nil {
		return nil, err
	}
	dirs := moduleIncludePath(s, path)
	if lookup {
		dirs = lookupIncludePath(s, path)
	}
	return outline(s, path, text, opt.jinja(), dirs), nil
}

// Include returns the outline of a template that the file of o includes, imports or extends. The
// error wraps jinja.ErrNotFound if there is none of that name.
func (o *Outline) Include(name string) (*Outline, error) {
	path, found := o.includes.find(name)
	if !found {
		return nil, notFound(name)
	}
	text, err := o.includes.s.readText(path, "")
	if err != nil {
		return nil, err
	}
	included := &Outline{Path: path, includes: o.includes}
	included.parse(text, 0)
	return included, nil
}

// IncludePath returns the directories that Include searches.
func (o *Outline) IncludePath() []string { return o.includes.paths }

func outline(s *Scope, path, text string, opts jinja.Options, dirs []string) *Outline {
	body, opts, err := header(text, opts, s.e.opt.Behavior)
	if err == nil {
		err = distinct(opts)
	}
	o := &Outline{Path: path, includes: fileLoader{s: s, paths: dirs, opts: opts}}
	if err != nil {
		o.Syntax = &jinja.SyntaxError{Msg: err.Error(), Line: 1}
		return o
	}
	o.parse(body, strings.Count(text[:len(text)-len(body)], "\n"))
	return o
}

// parse reads a text that has headerLines lines before it in its file.
func (o *Outline) parse(text string, headerLines int) {
	references, err := jinja.References(text, o.includes.opts)
	if syntax, ok := errors.AsType[*jinja.SyntaxError](err); ok {
		o.Syntax = &jinja.SyntaxError{Msg: syntax.Msg, Line: syntax.Line + headerLines}
	}
	for i := range references {
		references[i].Line += headerLines
	}
	o.References = references
}
