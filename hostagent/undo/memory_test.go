package undo

import (
	"testing"

	"volant/hostagent/undo/system"
)

func TestRedisWithoutSnapshotsOrLogHasItsDataOnlyInMemory(t *testing.T) {
	h := newHost(t)
	h.put("conf.d/cache.conf", "save ''\n")
	v := &system.ServiceStatus{Condition: system.ServiceUp}
	v.Unit.Settings = "argv[]=/usr/bin/redis-server " + h.path("server.conf")
	for content, want := range map[string]bool{
		`save ""`:                          true,
		`# save ""`:                        false,
		"save \"\"\nsave 60 1":             false,
		"save \"\"\nappendonly yes":        false,
		"include " + h.path("conf.d/*"):    true,
		"include " + h.path("server.conf"): false,
	} {
		h.put("server.conf", content)
		if got := persistenceOf(v, readStart); got.onlyInMemory() != want {
			t.Errorf("%q: expected %t, got %+v", content, want, got)
		}
	}
}
