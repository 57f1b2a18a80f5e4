package findings

import (
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/internal/argspec"
	"volant/internal/py/value"
	"volant/internal/suggest"
)

// comparison identifies the check of a task's options. Many plays may have the same task.
type comparison struct {
	pos         value.Pos
	module      string
	hasDefaults bool
}

// options compares the task's arguments with the options of its module.
func (s *site) options() {
	t := s.task
	short := actions.Short(t.Resolved)
	acceptsAny := short == "set_fact" || short == "add_host" || short == "raw"
	if t.Include != playbook.NotInclude || t.Meta() != "" || acceptsAny || t.Pos.IsZero() {
		return
	}
	whole := subject{kind: option, pos: t.Pos}
	key := comparison{t.Pos, t.Resolved, s.hasModuleDefaults()}
	if s.compared[key] {
		return
	}
	s.compared[key] = true
	options, known := s.optionsOf(t.Resolved)
	if !known {
		s.unchecked[whole] = true
		return
	}
	byName := map[string]*argspec.Option{}
	var names []string
	for i := range options {
		for _, name := range append([]string{options[i].Name}, options[i].Aliases...) {
			byName[name] = &options[i]
			if !strings.HasPrefix(name, "_") {
				names = append(names, name)
			}
		}
	}

	given := map[*argspec.Option]bool{}
	allGiven := true
	for key, v := range t.Args.All() {
		name := value.Str(key)
		o := byName[name]
		pos := t.Args.KeyPos(name)
		if pos.Line == 0 {
			pos = placeOf(v, t.Pos)
		}
		switch {
		case o != nil:
			given[o] = true
			s.choices(o, name, v, placeOf(v, pos))
		case strings.HasPrefix(name, "_"), isTemplate(name): // such as the template that gives all arguments
			allGiven = false
		case playbook.MaybeTemplate(v) && strings.Contains(value.Str(v), "omit"):
			s.unchecked[whole] = true
		default:
			meant := suggest.Closest(name, names)
			given[byName[meant]] = true // a misspelled option is not also missing
			s.report(subject{option, name, pos}, meant, "The module %s has no option '%s'.", t.ActionName(), name)
		}
	}
	if !allGiven {
		s.unchecked[whole] = true
		return
	}
	if s.action() == "copy" {
		s.copySource(given[byName["src"]] || given[byName["content"]])
	}
	for i := range options {
		o := &options[i]
		switch {
		case !o.Required || given[o]:
		case key.hasDefaults:
			s.unchecked[whole] = true
		default:
			s.report(subject{option, o.Name, t.Pos}, "", "The module %s requires the option '%s'.", t.ActionName(), o.Name)
		}
	}
}

// hasModuleDefaults reports whether module_defaults may give the task more arguments.
func (s *site) hasModuleDefaults() bool {
	for _, v := range s.keywords.List(playbook.ModuleDefaults) {
		d, ok := v.(*value.Dict)
		if !ok || d.Has(s.task.Resolved) {
			return true
		}
		if d.Len() > 0 && (len(s.play.ActionGroups(s.task.Resolved)) > 0 || s.action() == "service" || s.action() == "dnf") {
			return true
		}
		for key := range d.All() {
			if strings.HasPrefix(value.Str(key), "group/") { // a dynamic include may have named the group
				return true
			}
		}
	}
	return false
}

// choices checks a constant value as the module does.
func (s *site) choices(o *argspec.Option, name string, v any, pos value.Pos) {
	constant := true
	eachTemplate(v, func(t *value.Template) { constant = constant && !playbook.MaybeTemplate(t) })
	if _, vaulted := v.(*value.Vault); o.Choices == nil || v == nil || vaulted || !constant {
		return
	}
	alone := &argspec.Spec{Options: []argspec.Option{{Name: name, Type: o.Type, Elements: o.Elements, Choices: o.Choices}}}
	result := argspec.Validate(alone, value.DictOf(name, playbook.Plain(v)))
	if len(result.Errors) == 0 || !strings.HasPrefix(result.Errors[0].Text, "value of ") {
		return
	}
	choices := make([]string, len(o.Choices))
	for i, choice := range o.Choices {
		choices[i] = value.Str(choice)
	}
	s.report(subject{option, name, pos}, suggest.Closest(value.Str(v), choices),
		"For the module %s, the %s.", s.task.ActionName(), result.Errors[0].Text)
}

// action returns the short name of the task's action if it is one of ansible-core, or "".
func (s *site) action() string {
	short, builtin := strings.CutPrefix(s.task.Resolved, "ansible.builtin.")
	if !builtin || s.hasActionPlugin(s.task.Resolved) {
		return ""
	}
	return short
}

// hasActionPlugin reports whether an action plugin in Python runs the module.
func (f *Finder) hasActionPlugin(resolved string) bool {
	has, known := f.actionPlugins[resolved]
	if !known {
		has = findsActionPlugin(f.project.Names, resolved)
		f.actionPlugins[resolved] = has
	}
	return has
}

func findsActionPlugin(names *compile.Catalog, resolved string) bool {
	if names.Actions != nil && names.Actions(resolved) {
		return true
	}
	if names.Union == nil {
		return false
	}
	_, err := names.Union.Action(resolved, names.Scope(nil))
	return err == nil || names.Union.Handler(resolved) != ""
}

// optionsOf returns all options of an action or module, and whether they are known.
func (s *site) optionsOf(resolved string) ([]argspec.Option, bool) {
	if resolved == "" || s.hasActionPlugin(resolved) {
		return nil, false
	}
	if _, isAction := actions.Lookup(resolved); !isAction {
		spec, _ := s.moduleSpec(resolved)
		if spec == nil {
			return nil, false
		}
		return spec.Options, true
	}
	arguments, known := actions.ArgumentsOf(actions.Short(resolved))
	if !known || s.usesOtherService() {
		return nil, false
	}
	var passed []argspec.Option
	modules := 0
	for _, module := range arguments.Modules {
		spec, exists := s.moduleSpec("ansible.legacy." + module)
		if !exists {
			continue
		}
		if spec == nil {
			return nil, false
		}
		modules++
		for _, o := range spec.Options {
			replaced := slices.ContainsFunc(arguments.Own, func(own argspec.Option) bool { return own.Name == o.Name })
			if !replaced {
				passed = append(passed, o)
			}
		}
	}
	if len(arguments.Modules) > 1 {
		passed = acceptedByAny(passed)
	}
	return slices.Concat(arguments.Own, passed), modules > 0 || len(arguments.Modules) == 0
}

// usesOtherService reports whether `use` may pass the arguments of service to a module that is not
// one of ansible-core.
func (s *site) usesOtherService() bool {
	use := s.task.Args.Lookup("use")
	builtin := []string{"auto", "service", "systemd", "systemd_service", "sysvinit"}
	return s.action() == "service" && use != nil && !slices.Contains(builtin, actions.Short(value.Str(use)))
}

// acceptedByAny merges the options of the modules among which the host decides. The result rejects
// only what all of them reject.
func acceptedByAny(options []argspec.Option) []argspec.Option {
	var merged []argspec.Option
	for _, o := range options {
		i := slices.IndexFunc(merged, func(m argspec.Option) bool { return m.Name == o.Name })
		if i < 0 {
			merged = append(merged, argspec.Option{Name: o.Name, Aliases: o.Aliases, Type: o.Type, Elements: o.Elements, Choices: o.Choices})
			continue
		}
		m := &merged[i]
		m.Aliases = slices.Concat(m.Aliases, o.Aliases)
		if m.Choices == nil || o.Choices == nil {
			m.Choices = nil
			continue
		}
		for _, choice := range o.Choices {
			if !slices.ContainsFunc(m.Choices, func(known any) bool { return value.Repr(known) == value.Repr(choice) }) {
				m.Choices = append(slices.Clip(m.Choices), choice)
			}
		}
	}
	return merged
}

// moduleSpec returns the options of a Python module, or nil if they are unknown. A native module
// has the options of the Python module that it stands in for.
func (s *site) moduleSpec(name string) (spec *argspec.Spec, exists bool) {
	if s.specs == nil {
		return nil, false
	}
	names := s.project.Names
	path := names.Union.File(name, names.Scope(nil))
	if path == "" {
		return nil, false
	}
	return s.specs.Spec(path), true
}
