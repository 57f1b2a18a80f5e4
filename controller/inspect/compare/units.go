package compare

import (
	"slices"
	"strings"

	"volant/internal/py/value"
)

var (
	// unitActions return the properties of a systemd unit as their status.
	unitActions = []string{"service", "systemd", "systemd_service"}
	// unitDependencies are the properties that are sets of units. systemd lists them in another
	// order each time that it loads the unit.
	unitDependencies = strings.Fields(`After Before BindsTo BoundBy ConflictedBy Conflicts ConsistsOf OnFailure OnFailureOf PartOf
		PropagatesReloadTo ReloadPropagatedFrom RequiredBy Requires Requisite RequisiteOf TriggeredBy Triggers WantedBy Wants`)
)

// sortDependencies puts the dependencies among the properties of a unit in alphabetical order.
func sortDependencies(properties *value.Dict) {
	for _, name := range unitDependencies {
		if units, ok := properties.Str(name); ok {
			properties.Set(name, strings.Join(slices.Sorted(strings.FieldsSeq(units)), " "))
		}
	}
}
