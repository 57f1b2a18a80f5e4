package undo

import (
	"slices"
	"testing"
	"time"

	"volant/hostagent/undo/inputs"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
)

// servicesOf returns the services of a host without any, whose run has ended.
func servicesOf(before *system.Running) *services {
	p := &plan{sim: &undoer{h: &history{steps: []*step{{time: time.Now().UnixNano()}}}}}
	p.services = func() []*usage.Service { return nil }
	p.surroundings = func() *surroundings { return &surroundings{} }
	return &services{plan: p, beforeRun: before, inputs: map[string]*inputs.Files{}, later: func() map[subject]laterChange { return nil }}
}

func serving(name string, ports ...uint16) system.ServiceStatus {
	v := system.ServiceStatus{Name: name, Condition: system.ServiceUp}
	for _, number := range ports {
		v.Ports = append(v.Ports, system.Port{Number: number})
	}
	return v
}

func TestClosedPortIsALostBackendOnlyIfAnotherServiceHadIt(t *testing.T) {
	type list = []system.ServiceStatus
	const first, second = "proxy_pass http://127.0.0.1:81;", "proxy_pass http://127.0.0.1:82;"
	stopped := system.ServiceStatus{Name: "old", Condition: system.ServiceStopped}
	configured := stopped
	configured.Unit.Settings = "PORT=81"
	for name, c := range map[string]struct {
		old, now string
		services list
		lost     bool
	}{
		"a service is down":          {first, "", list{stopped}, true},
		"another took its place":     {first, second, list{serving("new", 82)}, true},
		"a stopped service names it": {"DB_PORT=81", "DB_PORT=82", list{configured}, true},
		"an unrelated one is down":   {"metrics_port=81", "", list{stopped}, false},
		"its own address":            {"address=127.0.0.1:81", "address=127.0.0.1:82", list{serving("web", 82)}, false},
		"its own listener":           {"listen 127.0.0.1:81", "", list{stopped}, false},
		"both versions use it":       {first, first + "gzip on", list{stopped}, false},
		"another host":               {"proxy_pass http://db:81;", second, list{stopped}, false},
	} {
		s := portSurvey{services: servicesOf(&system.Running{Services: []string{"old", "web"}}), listening: c.services}
		if got := s.lostBackend(t.Context(), "/etc/web/site.conf", []byte(c.old), []byte(c.now), []uint16{81}); (got == 81) != c.lost {
			t.Errorf("%s: expected lost = %t, got port %d", name, c.lost, got)
		}
	}
}

func TestPortMayReopenIfItsServiceIsStartedOrMovesBack(t *testing.T) {
	s := portSurvey{services: servicesOf(&system.Running{Ports: []system.Port{{Number: 80}}})}
	s.listening = []system.ServiceStatus{serving("web", 80), serving("moved", 82), {Name: "down"}}
	for a, want := range map[serviceAction]bool{
		{Name: "web", Verb: verbReload}:    false,
		{Name: "moved", Verb: verbStop}:    false,
		{Name: "moved", Verb: verbRestart}: true,
		{Name: "down", Verb: verbStart}:    true,
	} {
		if s.mayReopen([]serviceAction{a}) != want {
			t.Errorf("%+v: expected %t", a, want)
		}
	}
}

func TestEditIsPendingUntilTheServiceStartsAgain(t *testing.T) {
	h := newHost(t)
	s := servicesOf(nil)
	v := serving("shop")
	v.Unit = system.Unit{Resident: true, Started: time.Now()}
	v.Unit.Settings = h.path("shop.env") + " (ignore_errors=no) --config " + h.path("shop.conf")
	want := func(restarts bool, names ...string) {
		t.Helper()
		for i, name := range names {
			names[i] = h.path(name)
		}
		if got := s.pendingEdits(t.Context(), &v, restarts); !slices.Equal(got, names) {
			t.Errorf("expected the pending edits %q, got %q", names, got)
		}
	}

	h.putLater("unrelated.conf", "x")
	want(true)
	h.putLater("shop.env", "x")
	h.putLater("shop.conf", "x")
	want(true, "shop.conf", "shop.env")
	want(false, "shop.conf")
	v.Unit.Started = time.Now().Add(time.Hour)
	want(true)
}

func TestRestartLoadsThePendingEditsOfDependents(t *testing.T) {
	h := newHost(t)
	s := servicesOf(nil)
	s.list = []system.ServiceStatus{serving("db"), serving("shop"), serving("mail")}
	s.list[1].Unit = system.Unit{Resident: true, Started: time.Now(), Needs: []string{"db"}, Settings: h.path("shop.conf")}
	h.putLater("shop.conf", "x")
	for i, want := range []string{h.path("shop.conf"), h.path("shop.conf"), ""} {
		if got := s.editLoadedByRestart(t.Context(), &s.list[i]); got != want {
			t.Errorf("%s: expected the edit %q, got %q", s.list[i].Name, want, got)
		}
	}
}

func TestRedisIsEmptyOnlyByACompleteReply(t *testing.T) {
	for reply, want := range map[string]bool{
		"$12\r\n# Keyspace\r\n\r\n+OK\r\n":                         true,
		"$44\r\n# Keyspace\r\ndb0:keys=1,expires=0\r\n\r\n+OK\r\n": false,
		"$44\r\n# Keyspace\r\n":                                    false,
		"-NOAUTH Authentication required.\r\n+OK\r\n":              false,
	} {
		if hasNoKeys(reply) != want {
			t.Errorf("%q: expected %t", reply, want)
		}
	}
}

func TestDatabaseSucceedsOneOfItsOwnType(t *testing.T) {
	dropped := []string{"/d/appendonly.aof", "/d/shop.rdb", "/old"}
	if got := predecessors("/d/dump.rdb", dropped); !slices.Equal(got, dropped[1:]) {
		t.Errorf("expected all but the append-only file, got %q", got)
	}
	if got := predecessors("/d/new.db", dropped); !slices.Equal(got, dropped) {
		t.Errorf("expected all paths, got %q", got)
	}
}

func TestCompletedJobIsNotStartedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		closed                        uint16
		lockout, restarted, completed bool
	}{
		"all ports are open":      {completed: true},
		"sshd is down":            {closed: 22, lockout: true, completed: true},
		"its own port is closed":  {closed: 81, lockout: true},
		"another port is closed":  {closed: 22},
		"it started with the run": {restarted: true},
	} {
		ports := serving("", 22, 81).Ports
		s := servicesOf(&system.Running{Ports: slices.Clone(ports)})
		s.began, s.plan.host.Lockout = time.Now(), c.lockout
		started := s.began.Add(-time.Second)
		if c.restarted {
			started = s.began.Add(time.Second)
		}
		job := &system.ServiceStatus{Name: "billing", Unit: system.Unit{Finished: true, Settings: "PORT=81"}}
		open := slices.DeleteFunc(ports, func(port system.Port) bool { return port.Number == c.closed })
		if s.completedJob(t.Context(), job, started, open) != c.completed {
			t.Errorf("%s: expected completed = %t", name, c.completed)
		}
	}
}

func TestOnlyANewServiceTakesOverAPort(t *testing.T) {
	s := servicesOf(&system.Running{Services: []string{"old"}, Ports: []system.Port{{Number: 80}}})
	for name, want := range map[string]bool{"new": true, "old": false, "user@1000": false} {
		v := serving(name, 80)
		if got := s.isNewOnOldPort(&v); got != want {
			t.Errorf("%s: expected %t, got %t", name, want, got)
		}
	}
}
