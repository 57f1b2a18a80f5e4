package template

import "volant/controller/project/compat"

// InjectedFacts is implemented by Vars that have facts as top-level variables.
type InjectedFacts interface {
	// InjectedByDefault reports whether the variable is a fact that exists only because
	// inject_facts_as_vars was left at its default.
	InjectedByDefault(name string) bool
}

// warnInjected reports that a template reads the variable name, with the value v, from vars.
func (s *Scope) warnInjected(vars Vars, name string, v any) {
	if injectedFactWarns(s, v) && isInjected(vars, name) {
		deprecateInjectedFacts(s)
	}
}

// injectedFactWarns reports whether an injected fact with the value v causes a warning.
// ansible-core cannot mark booleans and None as deprecated.
func injectedFactWarns(s *Scope, v any) bool {
	_, isBool := v.(bool)
	return !isBool && v != nil && s.e.opt.Behavior.Has(compat.InjectedFactsDeprecated)
}

func deprecateInjectedFacts(s *Scope) {
	s.deprecated("INJECT_FACTS_AS_VARS default to `True` is deprecated, top-level facts will not be auto injected after the change.",
		"Use `ansible_facts[\"fact_name\"]` (no `ansible_` prefix) instead.", "2.24")
}

// warnVarsDict reports that a template reads the variable `vars`.
func (s *Scope) warnVarsDict() {
	if s.e.opt.Behavior.Has(compat.VarsDictDeprecated) {
		s.deprecated(`The internal "vars" dictionary is deprecated.`, "Use the `vars` and `varnames` lookups instead.", "2.24")
	}
}
