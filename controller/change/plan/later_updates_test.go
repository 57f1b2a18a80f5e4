package plan

import (
	"strings"
	"testing"

	"volant/internal/py/value"
	"volant/internal/transaction"
)

func TestOnlyAddedUpgradesAreOmitted(t *testing.T) {
	key := NewKey(nil)
	for _, c := range []struct {
		planned, now, want string
		onlyUpgrade        bool
	}{
		{"a c", "a b c", "a c", true},
		{"", "b", "", true},
		{"a c", "a b", "a b", true},
		{"a", "a b", "a b", false},
	} {
		item := func(names string) *Item {
			list := value.ListOf()
			for name := range strings.FieldsSeq(names) {
				list.Items = append(list.Items, name)
			}
			return &Item{Host: "h1", Args: value.DictOf("name", list, "state", "latest", "only_upgrade", c.onlyUpgrade)}
		}
		var changes []transaction.Change
		for name := range strings.FieldsSeq(c.planned) {
			changes = append(changes, transaction.Change{Name: name, Old: "1", New: "2"})
		}
		planned, now := item(c.planned), item(c.now)
		digest := key.Digest(planned.arguments(planned.terms()), false)
		binding := Binding{Hosts: "0", Args: digest, Versions: VersionsFixed, Packages: transaction.Format(changes)}
		hold := NewHold(&Plan{Report: Report{Hosts: []string{"h1"}}, Bindings: []Binding{binding}}, key, Project{})

		omitted := hold.OmitLaterUpdates(now)
		got := strings.Join(transaction.Arguments{Dict: now.Args}.Names(), " ")
		if got != c.want || (len(omitted) > 0) != (c.now != c.want) {
			t.Errorf("%+v: expected the names %q, got %q without %q", c, c.want, got, omitted)
		}
	}
}
