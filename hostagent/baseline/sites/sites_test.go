package sites

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"volant/hostagent/undo/system"
)

func TestOnlyLocalWebServicesAreFound(t *testing.T) {
	h := host{etc: t.TempDir(), seesPorts: true, addresses: []string{"192.0.2.1"}}
	for name, text := range map[string]string{
		"nginx/nginx.conf": "stream { server { listen 3307; } }\nhttp { include sites/*; }",
		"nginx/sites/a": `server { server_name _; location / { return 200 "}"; } } # server {
			server { listen 81 ssl; listen [::]:81 ssl; server_name *.a.test a.test b.test; }
			server { listen 192.0.2.1:80; listen 192.0.2.9:82; listen 83 proxy_protocol; listen 3306; server_name c.test; }`,
		"httpd/conf.d/a.conf": "<VirtualHost *:84>\n ServerName d.test\n SSLEngine on\n</VirtualHost>\n",
	} {
		file := filepath.Join(h.etc, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	listen := func(name, address string, ports ...uint16) {
		s := system.ServiceStatus{Name: name}
		for _, number := range ports {
			s.Ports = append(s.Ports, system.Port{Number: number})
			h.listeners = append(h.listeners, system.Listener{Address: address, Port: system.Port{Number: number}})
		}
		h.services = append(h.services, s)
	}
	listen("nginx", "0.0.0.0", 80, 81, 82, 83, 3307)
	listen("httpd", "::", 84)
	listen("app", "127.0.0.1", 8000, 9000)
	listen("standby", "192.0.2.9", 8080)
	listen("ssh", "0.0.0.0", 22, 443)
	listen("mariadb", "0.0.0.0", 3306)

	var got []string
	for _, s := range h.find() {
		got = append(got, s.Address+" "+s.URL())
	}
	want := []string{
		"127.0.0.1 http://127.0.0.1/", "127.0.0.1 https://a.test:81/", "192.0.2.1 http://c.test/",
		"::1 https://d.test:84/", "127.0.0.1 http://127.0.0.1:8000/",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyLastingServerErrorsFail(t *testing.T) {
	for name, c := range map[string]struct {
		first, later int
		check        Check
		fails        bool
	}{
		"error":            {first: 500, later: 500, check: Check{Grace: time.Millisecond, GatewayGrace: time.Hour}, fails: true},
		"lost backend":     {first: 502, fails: true},
		"starting backend": {first: 502, later: 200, check: Check{GatewayGrace: time.Hour}},
		"stopped backend":  {first: 502, check: Check{BackendStopped: true}},
		"maintenance":      {first: 503},
		"empty balancer":   {first: 503, check: Check{NoMaintenance: true}, fails: true},
		"no answer":        {fails: true},
		"late answer":      {later: 200, check: Check{GatewayGrace: time.Hour}},
		"redirect":         {first: 302, later: 500},
	} {
		var asked atomic.Bool
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.UserAgent() != userAgent || r.TLS.ServerName != "a.test" {
				t.Errorf("%s: got a request of %q for %q", name, r.UserAgent(), r.TLS.ServerName)
			}
			status := c.first
			if asked.Swap(true) {
				status = c.later
			}
			if status == 0 {
				panic(http.ErrAbortHandler)
			}
			w.Header().Set("Location", "/next")
			w.WriteHeader(status)
		}))
		s := listeningOn(server.Listener.Addr().String())
		s.Name = "a.test"
		s.TLS = true
		if got := c.check.Failing(t.Context(), []Site{s}); (len(got) > 0) != c.fails || !asked.Load() {
			t.Errorf("%s: got %+v", name, got)
		}
		server.Close()
	}
}
