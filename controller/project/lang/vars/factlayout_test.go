package vars

import (
	"testing"

	"volant/controller/project/lang/yaml"
	"volant/internal/py/value"
)

func TestSharedFactsEqualSeparateOnes(t *testing.T) {
	shared, separate := &Store{inject: true}, &Store{inject: true}
	shared.opt.Files, separate.opt.Files = &yaml.Files{}, &yaml.Files{NoFastPaths: true}
	keys := value.DictOf("flags", nil, "address", nil)
	facts := func(address string, flags ...any) *value.Dict {
		return value.DictOf("ansible_eth0", keys.WithValues([]any{value.ListOf(flags...), address}), "_ansible_facts_gathered", true)
	}
	var sets []*factSet
	for _, f := range []*value.Dict{
		facts("a", "up"), facts("b", "up"), facts("a", "up", "lower"), facts("a", int64(1)), facts("a", true),
		value.DictOf("ansible_user", "root"), value.DictOf("ansible_user", "app"), value.DictOf("x", 1.0, "ansible_x", 2.0), value.DictOf("x", 3.0, "ansible_x", 4.0),
	} {
		got, want := shared.factSetOf(f, noFacts, f, true), separate.factSetOf(f, noFacts, f, true)
		describe := func(s *factSet) string { return value.Repr(value.ListOf(s.raw, s.named, s.top)) }
		if describe(got) != describe(want) {
			t.Errorf("want %s, got %s", describe(want), describe(got))
		}
		sets = append(sets, got)
	}
	flags := func(s *factSet) any { return s.named.Lookup("eth0").(*value.Dict).Lookup("flags") }
	if flags(sets[0]) == flags(sets[1]) {
		t.Error("want each host to have its own lists, since to_yaml writes an alias for a shared one")
	}
}
