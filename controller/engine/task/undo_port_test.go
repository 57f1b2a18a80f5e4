package task

import (
	"testing"

	"volant/actions"
)

func TestUndoFallsBackOnlyToAnotherPortOfTheInventory(t *testing.T) {
	port := actions.LoginVariable{Names: []string{"ansible_port"}, Value: "22", Rank: actions.BelowExtraVars}
	address := actions.LoginVariable{Names: []string{"ansible_host"}, Value: "a", Rank: actions.BelowExtraVars}
	listedAddress := actions.LoginVariable{Names: address.Names, Value: "b", Rank: address.Rank}
	for name, c := range map[string]struct {
		login     []actions.LoginVariable
		listed    any
		fallsBack bool
	}{
		"moved":         {[]actions.LoginVariable{listedAddress, port}, "2222", true},
		"same port":     {[]actions.LoginVariable{port}, "22", false},
		"not listed":    {[]actions.LoginVariable{port}, nil, false},
		"other address": {[]actions.LoginVariable{port, address}, "2222", false},
	} {
		inventory := map[string]any{"ansible_host": "b", "ansible_port": c.listed}
		got := withInventoryPort(c.login, func(name string) any { return inventory[name] })
		if (got != nil) != c.fallsBack || len(got) > 1 {
			t.Errorf("%s: expected a fallback = %t, got %#v", name, c.fallsBack, got)
		}
	}
}
