package baseline

import (
	"fmt"
	"testing"

	"volant/hostagent/undo/system"
)

func TestReloadedServiceDiffersOnlyOnItsNamedPorts(t *testing.T) {
	type listeners = []system.Listener
	on := func(address string, port uint16) system.Listener {
		return system.Listener{Address: address, Port: system.Port{Number: port}}
	}
	local, public := on("127.0.0.1", 80), on("0.0.0.0", 80)
	r := Reloaded{Ports: []uint16{80, 81, 8080}, Regained: []uint16{81}}
	owned := []system.Port{{Number: 80}, {Number: 443}}

	for name, c := range map[string]struct {
		before, now listeners
		want        string
	}{
		"as before":       {listeners{local}, listeners{local}, "[]"},
		"another address": {listeners{local}, listeners{local, public}, "[it still listens on 0.0.0.0:80, unlike before the run]"},
		"a new port":      {nil, listeners{local}, "[it still listens on 127.0.0.1:80, unlike before the run]"},
		"a lost address":  {listeners{local, on("::1", 80)}, listeners{local}, "[it does not listen on [::1]:80, unlike before the run]"},
		"a lost port":     {listeners{on("::", 81)}, nil, "[nothing listens on [::]:81, unlike before the run]"},
		"an unnamed port": {nil, listeners{on("::", 443)}, "[]"},
		"another service": {listeners{on("::", 81)}, listeners{on("::1", 81), on("::", 8080)}, "[]"},
		"a backend that is down and that the run's file names too": {listeners{on("::", 8080)}, nil, "[]"},
	} {
		if got := fmt.Sprint(r.Differences(c.before, c.now, owned)); got != c.want {
			t.Errorf("%s: expected %s, got %s", name, c.want, got)
		}
	}
}
