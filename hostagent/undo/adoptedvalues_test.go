package undo

import (
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

func TestPasswordStaysForANewerClient(t *testing.T) {
	for _, c := range []struct{ newer, older, want string }{
		{"AUTH=secret22", "", "conflict"},
		{"URL=redis://:secret22@localhost", "", "conflict"},
		{"AUTH=secret22", "AUTH=secret22", "restored"},
		{"# AUTH=secret22", "", "restored"},
		{"AUTH=secret223", "", "restored"},
		{"requirepass secret22", "", "restored"},
	} {
		h := newHost(t)
		h.store.searched[h.root] = 1
		h.put("older.conf", c.older)
		h.check(os.Chtimes(h.path("older.conf"), time.Time{}, time.Now().Add(-time.Hour)))
		h.put("db.conf", "requirepass secret11")
		h.write("db.conf", "requirepass secret22")
		h.putLater("shop.env", c.newer)
		req := h.request("run")
		h.wantItems(h.serve(req, Options{Check: true}), "db.conf "+c.want)

		req.Credentials = true
		h.wantItems(h.serve(req, Options{Check: true}), "db.conf restored")
	}
}

func TestOnlyTheServerOfASocketStays(t *testing.T) {
	for _, client := range []string{"shop.env", "dump.sh"} {
		t.Run(client, func(t *testing.T) { wantServerOfSocketKept(t, client) })
	}
}

func wantServerOfSocketKept(t *testing.T, client string) {
	h := newHost(t)
	h.store.searched[h.root] = 1
	socket := h.path("db.sock")
	listener := must(net.ListenUnix("unix", &net.UnixAddr{Name: socket}))
	pid, _ := h.holdOpen(must(listener.File()))
	h.check(listener.Close())
	h.write("db.conf", "unixsocket "+socket)
	h.write("web.conf", "backend "+socket)
	h.putLater(client, "DB=unix://"+socket)

	p := h.plan()
	db := &usage.Service{Service: decide.Service{Name: "db", Paths: map[string]bool{h.path("db.conf"): true}}}
	db.Processes = slices.DeleteFunc(usage.Processes(), func(process usage.Process) bool { return process.PID != pid })
	web := &usage.Service{Service: decide.Service{Name: "web", Paths: map[string]bool{h.path("web.conf"): true}}}
	p.services = func() []*usage.Service { return []*usage.Service{db, web} }
	addAdoptedValues(p, p.rewrittenFiles())
	if server, client := p.host.Items[0].Obstacle, p.host.Items[1].Obstacle; server == nil || client != nil {
		t.Errorf("expected an obstacle only for the server, got %+v and %+v", server, client)
	}
}

func TestHostNameStaysIfANewerFileUsesIt(t *testing.T) {
	for content, stays := range map[string]bool{"proxy_pass http://backend.internal:8031/;": true, "managed on;": false} {
		t.Run(content[:7], func(t *testing.T) {
			h := newHost(t)
			h.store.searched[h.root] = 1
			h.write("hosts.conf", "127.0.0.1 backend.internal # managed\n")
			h.putLater("site.conf", content)

			p := h.plan()
			rewritten := p.rewrittenFiles()
			rewritten[0].Provides = []string{"backend.internal", "managed"}
			addAdoptedValues(p, rewritten)
			if got := rewritten[0].Obstacle != nil; got != stays {
				t.Errorf("expected the file to stay: %t, got %t", stays, got)
			}
		})
	}
}

func TestPortStaysIfANewerScriptUsesIt(t *testing.T) {
	for client, stays := range map[string]bool{"dump.sh": true, "other.conf": false} {
		t.Run(client, func(t *testing.T) {
			h := newHost(t)
			h.store.searched[h.root] = 1
			h.write("motd", "the ports are noted at the first change")
			listener := must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
			t.Cleanup(func() { _ = listener.Close() })
			_, port, _ := net.SplitHostPort(listener.Addr().String())
			h.write("db.conf", "port "+port)
			h.putLater(client, "redis-cli -p "+port)

			p := h.plan()
			db := &usage.Service{Service: decide.Service{Name: "db", Paths: map[string]bool{h.path("db.conf"): true}}}
			p.services = func() []*usage.Service { return []*usage.Service{db} }
			addAdoptedValues(p, p.rewrittenFiles())
			if got := p.host.Items[p.index[subject{wire.ChangeFile, h.path("db.conf")}]].Obstacle != nil; got != stays {
				t.Errorf("expected the setting to stay: %t, got %t", stays, got)
			}
		})
	}
}

func TestClientWithoutAServiceCountsIfItNamesAServer(t *testing.T) {
	h := newHost(t)
	s := portSurvey{services: servicesOf(nil)}
	s.plan.surroundings = func() *surroundings { return &surroundings{files: []string{h.path("shop.env")}} }
	for content, want := range map[string]int{"DB_PORT=3307": 1, "port=3307": 0, "HTTP_PORT=80": 0} {
		h.putLater("shop.env", content)
		if got := s.newClients(); len(got) != want {
			t.Errorf("%s: expected %d clients, got %+v", content, want, got)
		}
	}
}
