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

// plan returns the plan for undoing the run.
func (h *host) plan() *plan {
	req := h.request("run")
	d := must(h.store.openDir(false))
	h.Cleanup(d.close)
	log := must(readHistory(d, logName("run", "web")))
	h.Cleanup(log.close)
	h.check(log.decrypt(req.Keys))
	return newPlan(h.Context(), newUndoer(h.store, log, &req, Options{Check: true}), d, logName("run", "web"))
}

func TestSettingStaysIfTheOldOneWouldHideNewerData(t *testing.T) {
	for _, c := range []struct {
		program, old, now, written string
		stays                      bool
	}{
		{"redis-server", "dbfilename dump.rdb", "dbfilename new.rdb", "server.log", true},
		{"redis-server", "dbfilename dump.rdb", "dbfilename dump.rdb\ntimeout 1", "dump.rdb", false},
		{"mariadbd", "", "lower_case_table_names=1", "shop/orders.frm", true},
		{"mariadbd", "lower-case-table-names = 1", "", "shop/Orders.frm", true},
		{"mariadbd", "", "lower_case_table_names=1", "shop/old.ibd", false},
		{"mariadbd", "", "max_connections=10", "shop/orders.frm", false},
	} {
		h := newHost(t)
		h.put("data/dump.rdb", "keys")
		h.put("db.cnf", c.old)
		h.write("db.cnf", c.now)
		h.putLater("data/"+c.written, "x")

		service := &usage.Service{Service: decide.Service{Name: "db", Paths: map[string]bool{h.path("db.cnf"): true}}}
		service.Processes = []usage.Process{{Program: c.program, Dir: h.path("data")}}
		p := h.plan()
		p.services = func() []*usage.Service { return []*usage.Service{service} }
		p.processes = func() []usage.Process { return service.Processes }
		dataSurvey{p}.addRelocations(t.Context())
		if got := p.host.Items[0].Obstacle; (got != nil) != c.stays {
			t.Errorf("%+v: expected stays = %t, got %+v", c, c.stays, got)
		}
	}
}
