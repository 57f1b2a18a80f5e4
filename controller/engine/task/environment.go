package task

import (
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/wire"
)

// renderEnvironment sets the task's environment from a list of mappings, or of templates of them.
// Later ones win. gathers says that the task gathers facts.
func (f *keywords) renderEnvironment(s *template.Scope, kw playbook.Keywords, gathers bool) error {
	k := kw.Setting(playbook.Environment)
	if k == nil || k.Value == nil {
		return nil
	}
	items := []any{k.Value}
	if l, ok := k.Value.(*value.List); ok {
		items = l.Items
	}
	for _, item := range items {
		if written, ok := item.(*value.Dict); ok {
			if err := f.renderVariables(s, written, gathers); err != nil {
				return environmentError(items, err)
			}
			continue
		}
		v, _, err := s.Render(item)
		if err != nil {
			return environmentError(items, err)
		}
		if variables, ok := v.(*value.Dict); ok {
			for name, v := range variables.All() {
				f.setVariable(name, v)
			}
		} else if item != nil && v != value.Omit {
			f.unparsedEnvironment = items
		}
	}
	return nil
}

// renderVariables adds the variables of a mapping that is written in the keyword itself.
func (f *keywords) renderVariables(s *template.Scope, written *value.Dict, gathers bool) error {
	for name, raw := range written.All() {
		v, _, err := s.Render(raw)
		switch {
		case err != nil && !waitsForFacts(err, gathers):
			return err
		case err == nil && v != value.Omit:
			f.setVariable(name, v)
		}
	}
	return nil
}

// undefinedName matches the error of an undefined variable, as opposed to a missing key.
var undefinedName = lazyregexp.New(`'(\w+)' is undefined`)

// waitsForFacts reports whether an error leaves an environment variable out instead of failing the
// task. ansible-core decides that by the text of the error, for all tasks. Tasks that gather facts
// also get past any other fact, because playbooks that ran with earlier releases rely on it.
func waitsForFacts(err error, gathers bool) bool {
	if !usererr.Is(err, usererr.Undefined) {
		return false
	}
	text := usererr.Brief(err)
	if strings.Contains(text, "ansible_env") {
		return true
	}
	name := undefinedName.FindStringSubmatch(text)
	mayBeFact := name == nil || strings.HasPrefix(name[1], "ansible_")
	return gathers && mayBeFact
}

func (f *keywords) setVariable(name, v any) {
	variable := wire.EnvVar{Name: textOf(name), Value: textOf(v)}
	for i := range f.environment {
		if f.environment[i].Name == variable.Name {
			f.environment[i] = variable
			return
		}
	}
	f.environment = append(f.environment, variable)
}

func textOf(v any) string {
	if text, ok := value.Text(v); ok {
		return text
	}
	return value.Str(v)
}

// warnOfEnvironment warns if an entry of the task's environment was not a mapping.
func (f *keywords) warnOfEnvironment(x *HostTask) {
	if items := f.unparsedEnvironment; items != nil {
		written := value.Repr(value.ListOf(items...))
		x.warn(events.Warning{Msg: "could not parse environment value, skipping: " + written})
	}
}

// environmentError is about the list that the environments of play, blocks and
// task make together, which was written nowhere.
func environmentError(items []any, err error) error {
	e := &usererr.Error{Kind: usererr.Parser, Msg: "Error processing keyword 'environment'.", Cause: err}
	e.Excerpt = value.Repr(value.ListOf(items...))
	return e
}
