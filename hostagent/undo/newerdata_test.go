package undo

import (
	"testing"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

func TestPluginOfADatabaseStaysAfterACommand(t *testing.T) {
	h := newHost(t)
	h.put("db/ibdata1", "rows")
	for _, c := range []struct {
		line, writes   string
		command, stays bool
	}{
		{"plugin_load_add = auth_ed25519", "db/ibdata1", true, true},
		{"plugin-load=ha_rocksdb.so", "db/ibdata1", true, true},
		{"shared_preload_libraries = 'timescaledb'", "db/ibdata1", true, true},
		{"plugin_load_add = auth_ed25519", "db/ibdata1", false, false},
		{"plugin_load_add = auth_ed25519", "db/error.log", true, false},
		{"max_connections = 10", "db/ibdata1", true, false},
	} {
		h.put("db.cnf", c.line)
		service := &usage.Service{Service: decide.Service{Name: "db", Paths: map[string]bool{h.path("db.cnf"): true}}}
		p := &plan{
			sim:      &undoer{req: &wire.UndoRequest{UnknownEffects: c.command}},
			services: func() []*usage.Service { return []*usage.Service{service} },
			processes: func() []usage.Process {
				return []usage.Process{{Unit: "db.service", Writes: []string{h.path(c.writes)}}}
			},
		}
		it := &decide.Item{Key: decide.Key{Kind: wire.ChangeFile, Name: h.path("db.cnf")}}
		dataSurvey{p}.addEnabledData(it, nil)
		if (it.Obstacle != nil) != c.stays {
			t.Errorf("%+v: expected stays = %t, got %+v", c, c.stays, it.Obstacle)
		}
	}
}
