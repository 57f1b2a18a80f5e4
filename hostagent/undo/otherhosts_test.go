package undo

import (
	"testing"

	"volant/hostagent/undo/inputs"
	"volant/hostagent/undo/system"
)

func TestRevertKeepsConnectionsToOtherHosts(t *testing.T) {
	port := system.Port{Number: 8082}
	for name, c := range map[string]struct{ old, now, listener, loginInput, want string }{
		"backend":         {old: "listen 8081", now: "listen 8082", listener: "0.0.0.0", want: "conf extra"},
		"local backend":   {old: "listen 8081", now: "listen 8082", listener: "127.0.0.1"},
		"removed address": {old: "bind 203.0.113.1", now: "bind 203.0.113.2", listener: "203.0.113.2"},
		"balancer":        {old: "server web:8081;", now: "server web:8082;", want: "conf extra"},
		"first password":  {old: "save 60", now: "requirepass newsecret2", want: "conf extra"},
		"other setting":   {old: "workers 2", now: "workers 4"},
		"used by a login": {old: "DB_HOST=a", now: "DB_HOST=b", loginInput: "conf"},
	} {
		h := newHost(t)
		h.put("conf", c.old)
		h.put("extra", "a")
		h.write("conf", c.now)
		h.write("extra", "b")
		h.write("unrelated", "c")
		req := h.request("run")
		req.Lockout = true

		server := system.ServiceStatus{Name: "volant-test-app", Condition: system.ServiceUp, Ports: []system.Port{port}}
		server.Unit.Settings = h.path("conf") + " " + h.path("extra")
		apps := &Applications{Split: &Split{}}
		if c.loginInput != "" {
			apps.Split.LoginInputs = []string{h.path(c.loginInput)}
		}
		var added []system.Listener
		if c.listener != "" {
			added = []system.Listener{{Address: c.listener, Port: port}}
		}

		s := &services{plan: planOf(h, req), inputs: map[string]*inputs.Files{}}
		splitSurvey{s, apps, []system.ServiceStatus{server}}.keepConnected(t.Context(), added)
		if got := keptBy(h, s.plan); got != c.want {
			t.Errorf("%s: expected %q to stay, got %q", name, c.want, got)
		}
	}
}

func TestServicesThatMayCauseLockout(t *testing.T) {
	apps := &Applications{Services: []string{"shop"}, NetworkChanged: true, Split: &Split{SSHPort: 22}}
	for _, c := range []struct {
		name string
		port uint16
		want bool
	}{{"nginx", 80, false}, {"shop", 8080, false}, {"nginx", 22, true}, {"k3s", 6443, true}} {
		v := system.ServiceStatus{Name: c.name, Condition: system.ServiceUp, Ports: []system.Port{{Number: c.port}}}
		if apps.mayBeCause(v) != c.want {
			t.Errorf("wrong result for %+v", c)
		}
	}
}
