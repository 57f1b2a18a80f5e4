package compare

import (
	"testing"

	"volant/internal/py/value"
)

func TestOnlyTheOrderOfDependenciesOfAUnitIsIgnored(t *testing.T) {
	for _, test := range []struct{ action, property, volant, want string }{
		{"systemd", "After", "b.target a.target", VerdictSame},
		{"systemd", "After", "a.target c.target", VerdictDifferent},
		{"systemd", "Description", "b.target a.target", VerdictDifferent},
		{"own_module", "After", "b.target a.target", VerdictDifferent},
	} {
		records := func(units string) []*value.Dict {
			record := printed(1, "Reload", "name", "app")
			result := value.DictOf("status", value.DictOf(test.property, units))
			record.Update(value.DictOf("action", test.action, "registers", true, "result", result))
			return []*value.Dict{record}
		}
		report := Compare(inputOf(t, nil, records("a.target b.target"), records(test.volant)))
		if report.Verdict != test.want {
			t.Errorf("%+v: expected the verdict %s, got:\n%s", test, test.want, textOf(t, report))
		}
	}
}
