package modules

import (
	"maps"
	"testing"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/unchanged"
)

// allModules returns every module of Lookup.
func allModules() map[string]native.Module {
	modules := maps.Clone(Table)
	maps.Copy(modules, unchanged.Table())
	return modules
}

// TestCoverage keeps the words of docs/develop/native-modules.md beside the table.
func TestCoverage(t *testing.T) {
	for name := range Coverage {
		if Lookup(name) == nil {
			t.Errorf("Coverage has %s, which is no native module", name)
		}
	}
	for name := range allModules() {
		if Coverage[name].Native == "" {
			t.Errorf("Coverage does not say what %s does natively", name)
		}
	}
}
