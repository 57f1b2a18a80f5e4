package reach_test

import "testing"

func TestVariableAliasesHaveTheSameEffect(t *testing.T) {
	unset, _ := effect(t, coreOption{}, input{})
	for _, c := range []struct{ name, alias, env, text string }{
		{"volant_route", "volant_reach", "VOLANT_ROUTE", "any"},
		{"volant_enrollment_ttl", "volant_enrol_ttl", "VOLANT_ENROLLMENT_TTL", "7"},
	} {
		want, _ := effect(t, coreOption{}, input{env: c.env, text: c.text})
		for _, name := range []string{c.name, c.alias} {
			if got, _ := effect(t, coreOption{}, input{variable: name, text: c.text}); got != want || got == unset {
				t.Errorf("%s: want the effect of %s, got %s", name, c.env, got)
			}
		}
	}
}
