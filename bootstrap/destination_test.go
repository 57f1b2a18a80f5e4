package bootstrap

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// TestDestination: each configuration has a different destination, a change is seen by the next
// call, and the route is the one that a login finds.
func TestDestination(t *testing.T) {
	dir := t.TempDir()
	main, included := filepath.Join(dir, "config"), filepath.Join(dir, "d", "site", "a.conf")
	write := func(path, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(main, "Include "+dir+"/d/*/*.conf\n")
	write(filepath.Join(dir, "d", "site", ".hidden.conf"), "Port 9\n")
	o := Options{Host: "Web", LocalUser: "me", CommonArgs: "-F " + main + " -o ServerAliveInterval=5", HomeDir: dir, Shared: new(Shared)}
	if d := o.Shared.Destination(t.Context(), o); d != (Destination{HostName: "web"}) {
		t.Fatalf("expected no route without configuration, got %+v", d)
	}
	routes := map[string]string{"": "no configuration"}
	for _, c := range []struct {
		config string
		opaque bool
	}{
		{"Port 2222", false},
		{"Port 2223", false},
		{"HostName other", false},
		{"User deploy", false},
		{"Host Web\nPort 2225", false},
		{"AddressFamily inet6", false},
		{"Match exec true\nPort 2224", false},
		{"Host Web\nProxyJump a", false},
		{"Host Web\nProxyJump b", false},
		{"Host Web\nProxyJump b,a", false},
		{"Host Web\nProxyJump a\nHost a\nPort 2222", false},
		{"Host Web\nProxyJump a\nHost a\nProxyCommand relay", true},
		{"ProxyCommand relay %h", true},
		{"Port none", true},
	} {
		write(included, c.config+"\n")
		d := o.Shared.Destination(t.Context(), o)
		if other, ok := routes[d.Route]; ok || d.Opaque != c.opaque {
			t.Errorf("%q: expected a route of its own and opaque=%t, got %+v (same as %q)", c.config, c.opaque, d, other)
		}
		routes[d.Route] = c.config
		if r, err := findRoute(t.Context(), o, 0); err == nil && r.to != d {
			t.Errorf("%q: expected the login to find %+v, got %+v", c.config, d, r.to)
		}
	}
}

func BenchmarkDestination(b *testing.B) {
	s, home := new(Shared), b.TempDir()
	for i := 0; b.Loop(); i++ {
		s.Destination(b.Context(), Options{Host: "h" + strconv.Itoa(i), Port: 22, User: "u", HomeDir: home, SSHArgs: "-C -o ControlMaster=auto -o ControlPersist=60s"})
	}
}
