package server

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"volant/controller/server/setup/settings"
)

// TestOnlyProxyForwardsHost: only a configured proxy may set the host name of a request.
func TestOnlyProxyForwardsHost(t *testing.T) {
	var proxies settings.Networks = make([]settings.Network, 1)
	if err := proxies[0].UnmarshalText([]byte("192.0.2.0/24")); err != nil {
		t.Fatal(err)
	}
	s := &Server{Options: Options{Settings: &settings.Settings{Proxies: proxies}}}
	for _, c := range []struct{ from, said, want string }{
		{"192.0.2.7:1000", "volant.example.com", "volant.example.com"},
		{"[::ffff:192.0.2.7]:1000", "volant.example.com:8443", "volant.example.com:8443"},
		{"192.0.2.7:1000", "", "here"},
		{"192.0.2.7:1000", "a b/<x>", "here"},
		{"198.51.100.1:1000", "volant.example.com", "here"},
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Host, r.RemoteAddr = "here", c.from
		if c.said != "" {
			r.Header.Set("X-Forwarded-Host", c.said)
		}
		var got string
		s.forwarded(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got = r.Host })).ServeHTTP(httptest.NewRecorder(), r)
		if got != c.want {
			t.Errorf("%s says %q: the host is %q, want %q", c.from, c.said, got, c.want)
		}
	}
}
