package findings

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/internal/py/value"
	"volant/internal/suggest"
)

// taskTemplates checks the templates in the arguments and keywords of the task. Conditions are
// checked where they are evaluated.
func (s *site) taskTemplates() {
	for key, v := range s.task.Args.All() {
		isCondition := key == "that" || key == "apply" || (key == "var" && s.action() == "debug")
		if !isCondition {
			s.templatesIn(v)
		}
	}
	for _, setting := range s.keywords {
		switch setting.Key {
		case playbook.Name, playbook.Vars, playbook.Register, playbook.ModuleDefaults, playbook.LoopControlKeyword:
		case playbook.When, playbook.ChangedWhen, playbook.FailedWhen, playbook.Until:
		default:
			s.templatesIn(setting.Value)
		}
	}
	if s.loopLookup() == "file" {
		for _, term := range s.keywords.List(playbook.Loop) {
			name := value.Str(term)
			s.lookupFile(jinja.Reference{Name: "file"}, name, placeOf(term, s.task.Pos))
		}
	}
}

// templatesIn checks the templates that are written in v.
func (s *site) templatesIn(v any) {
	eachTemplate(v, func(t *value.Template) {
		if !playbook.MaybeTemplate(t) {
			return
		}
		outline := s.values[t]
		if outline == nil {
			outline = template.OutlineValue(s.scope, t.Text)
			s.values[t] = outline
		}
		pos := t.Pos
		if pos.Line == 0 && s.task != nil {
			pos = s.task.Pos
		}
		s.references(outline, func(int) value.Pos { return pos }, false)
	})
}

// templateFile checks a template file that is named at pos, and those that it includes.
func (s *site) templateFile(path string, opt template.FileOptions, lookup bool, pos value.Pos) {
	key := fmt.Sprint(path, opt, lookup, s.searchPath)
	if s.inspected[key] {
		return
	}
	s.inspected[key] = true
	if !isSmallFile(path) {
		s.unchecked[subject{file, path, pos}] = true
		return
	}
	s.project.TemplateUsed(path)
	outline, err := template.OutlineFile(s.scope, path, opt, lookup)
	if err != nil { // for example, it is encrypted
		s.unchecked[subject{file, path, pos}] = true
		return
	}
	s.included(outline, map[string]bool{}, false)
}

// included checks a file and those that it includes. seen has those of the same outermost file.
func (s *site) included(outline *template.Outline, seen map[string]bool, conditional bool) {
	if seen[outline.Path] {
		return
	}
	seen[outline.Path] = true
	place := func(line int) value.Pos {
		return value.Pos{File: filepath.Clean(outline.Path), Line: line, Column: 1}
	}
	s.references(outline, place, conditional)
	for _, r := range outline.References {
		if r.Kind != jinja.TemplateReference {
			continue
		}
		named := subject{file, r.Name, place(r.Line)}
		tried := includeCandidates(outline, r.Name)
		if i := slices.IndexFunc(tried, isSmallFile); i >= 0 {
			s.project.TemplateUsed(tried[i])
		}
		inner, err := outline.Include(r.Name)
		switch {
		case err == nil:
			s.included(inner, seen, conditional || r.Conditional)
		case r.Name == "" || !errors.Is(err, jinja.ErrNotFound):
			s.unchecked[named] = true
		case !r.Optional:
			s.noteMissing(missingFile{subject: named, text: "The included template '" + r.Name + "' was not found.", tried: tried})
		}
	}
}

// includeCandidates returns the paths at which a template searches for one that it includes.
func includeCandidates(outline *template.Outline, name string) []string {
	var paths []string
	for _, dir := range outline.IncludePath() {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

// references checks the syntax of a template, and the plugins and the files of lookups in it.
func (s *site) references(outline *template.Outline, place func(line int) value.Pos, conditional bool) {
	if e := outline.Syntax; e != nil {
		s.report(subject{kind: "syntax", pos: place(e.Line)}, "", "Syntax error in template: %s", e.Msg)
		return
	}
	testsForPlugins := slices.ContainsFunc(outline.References, func(r jinja.Reference) bool {
		return r.Kind == jinja.TestReference && (r.Name == "filter" || r.Name == "test")
	})
	for _, r := range outline.References {
		if r.Kind == jinja.TemplateReference {
			continue
		}
		if !testsForPlugins {
			s.plugin(r, place(r.Line))
		}
		r.Name = actions.Short(r.Name)
		r.Conditional = r.Conditional || conditional
		if r.Kind == jinja.LookupReference && (r.Name == "file" || r.Name == "template") {
			for _, term := range r.Terms {
				s.lookupFile(r, term, place(r.Line))
			}
		}
	}
}

// plugin reports a filter, test or lookup that is not installed, at its first use. A use in a
// branch does not hide a later one that every render reaches.
func (s *site) plugin(r jinja.Reference, pos value.Pos) {
	key := r.Kind + " " + r.Name
	if s.plugins[key] {
		return
	}
	when := "if it is rendered"
	if r.OnlyIfReached {
		when = "only if the branch that uses it is reached"
		key += " in a branch"
	}
	if s.plugins[key] {
		return
	}
	s.plugins[key] = true
	if _, known := s.project.Plugins.Plugin(r.Kind, r.Name, s.collections()); !known {
		s.report(subject{r.Kind, r.Name, pos}, suggest.Closest(r.Name, template.Reference()[r.Kind]),
			"No %s plugin named '%s' is installed; the template fails %s.", r.Kind, r.Name, when)
	}
}

// lookupFile checks a term of the lookup file or template. term is "" if it is computed.
func (s *site) lookupFile(r jinja.Reference, term string, pos value.Pos) {
	if s.task != nil {
		term = s.withDirectories(term)
	}
	// A variable searches from the task that uses it.
	if term == "" || isTemplate(term) || s.task == nil {
		s.unchecked[subject{file, term, pos}] = true
		return
	}
	optional := r.Conditional || slices.Contains(r.Keywords, "errors")
	if r.Name == "file" {
		s.find("files", term, pos, optional)
		return
	}
	path := s.find("templates", term, pos, optional)
	ownDelimiters := slices.ContainsFunc(r.Keywords, func(name string) bool { return strings.HasSuffix(name, "_string") })
	switch {
	case path == "":
	case ownDelimiters:
		s.unchecked[subject{file, term, pos}] = true
	default:
		s.templateFile(path, template.FileOptions{}, true, pos)
	}
}
