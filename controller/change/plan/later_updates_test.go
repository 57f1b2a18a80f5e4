package plan

import (
	"strings"
	"testing"

	"volant/internal/py/value"
	"volant/internal/transaction"
)

func TestUpgradesKeepThePlannedNames(t *testing.T) {
	key := NewKey(nil)
	for _, c := range []struct {
		planned, now, want string
		onlyUpgrade        bool
		items              int
	}{
		{"a c", "a b c", "a c", true, 1},
		{"", "b", "", true, 1},
		{"c a", "a b", "c a", true, 1},
		{"a c", "", "a c", true, 1},
		{"a c", "a c", "a c", true, 1},
		{"a", "a dependency", "a", true, 1},
		{"a c", "a b", "a b", true, 2},
		{"a", "a b", "a b", false, 1},
	} {
		item := func(names string) *Item {
			list := value.ListOf()
			for name := range strings.FieldsSeq(names) {
				list.Items = append(list.Items, name)
			}
			return &Item{Host: "h1", Args: value.DictOf("name", list, "state", "latest", "only_upgrade", c.onlyUpgrade)}
		}
		changes := []transaction.Change{{Name: "dependency", Old: "1", New: "2"}}
		for name := range strings.FieldsSeq(c.planned) {
			changes = append(changes, transaction.Change{Name: name, Old: "1", New: "2"})
		}
		planned, now := item(c.planned), item(c.now)
		digest := key.Digest(planned.arguments(planned.terms()), false)
		binding := Binding{Hosts: "0", Args: digest, Versions: VersionsFixed, Packages: transaction.Format(changes)}
		h := &host{}
		for range c.items {
			h.countUpgradeItem(planned)
		}
		binding.bindNames(planned)
		binding.dropAmbiguousNames(map[*host]int{h: 1})
		hold := NewHold(&Plan{Report: Report{Hosts: []string{"h1"}}, Bindings: []Binding{binding}}, key, Project{})

		restored := hold.RestorePlannedNames(now)
		got := strings.Join(transaction.Arguments{Dict: now.Args}.Names(), " ")
		if got != c.want || restored != (c.now != c.want) {
			t.Errorf("%+v: expected the names %q, got %q (restored: %t)", c, c.want, got, restored)
		}
	}
}

func TestOnlyPackagesThatAreMadeMayBeOmitted(t *testing.T) {
	type changes = []transaction.Change
	all := changes{{Name: "a", Old: "1", New: "2"}, {Name: "b", Old: "1", New: "2"}}
	planOf := func(items ...changes) *Plan {
		p := &Plan{Report: Report{Hosts: []string{"h1"}}}
		for _, item := range items {
			p.Bindings = append(p.Bindings, Binding{Hosts: "0", Class: ClassChange, Versions: VersionsFixed, Packages: transaction.Format(item)})
		}
		return p
	}
	for name, c := range map[string]struct {
		planned, now *Plan
		made, held   changes
		want         string
	}{
		"all made": {planOf(all), planOf(), all, nil, ""},
		"one made": {planOf(all), planOf(all[1:]), all[:1], nil, ""},
		"one held": {planOf(all), planOf(), all[:1], all[1:], "blocked by apt-mark hold: b 2)"},
		"loop":     {planOf(all[:1], all[1:]), planOf(), all[:1], nil, "held, excluded or changed since the plan: b 2)"},
	} {
		hold := NewHold(c.planned, NewKey(nil), Project{})
		hold.NotePackages(&Item{Host: "h1"}, c.made, c.held)
		got := strings.Join(hold.Differences(c.now, false), "\n")
		if (got == "") != (c.want == "") || !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: expected the detail %q, got %q", name, c.want, got)
		}
	}
}
