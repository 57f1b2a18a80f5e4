package findings

import (
	"slices"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
	"volant/internal/suggest"
)

// This file has the rules about a task that no argument_spec states.

// metaAction checks the name of a meta action.
func (s *site) metaAction() {
	name := s.task.Meta()
	if name == "" || isTemplate(name) {
		return
	}
	if known := s.project.MetaActions; !slices.Contains(known, name) {
		s.report(subject{"meta", name, s.task.Pos}, suggest.Closest(name, known),
			"There is no meta action '%s'. The run ends if the task is reached.", name)
	}
}

// textLoop reports a loop over a constant text, which is usually a variable without its braces.
func (s *site) textLoop() {
	loop, isText := s.task.Keywords.Value(playbook.Loop).(*value.Template)
	if isText && s.loopLookup() == "" && s.task.Meta() == "" && !playbook.MaybeTemplate(loop) {
		s.report(subject{kind: "loop", pos: placeOf(loop, s.task.Pos)}, "",
			"The `loop` value must resolve to a 'list', not 'str'. Put a variable in \"{{ }}\".")
	}
}

// copySource checks that copy has either src or content. hasSource says that it names one.
func (s *site) copySource(hasSource bool) {
	isConstant := func(name string) bool {
		v := s.task.Args.Lookup(name)
		return value.Truth(v) && !playbook.MaybeTemplate(v)
	}
	source := subject{option, "src", s.task.Pos}
	switch {
	case isConstant("src") && isConstant("content"):
		s.report(source, "", "The module %s takes either 'src' or 'content', not both.", s.task.ActionName())
	case !hasSource && !s.hasModuleDefaults():
		s.report(source, "", "The module %s requires the option 'src' or 'content'.", s.task.ActionName())
	}
}
