package undo

import (
	"net"
	"net/netip"
	"runtime"
	"testing"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
)

// cacheThatGained returns a service on 127.0.0.1:6379 that the run gave another address.
func cacheThatGained(address, hosts string) *addedAddresses {
	port := system.Port{Number: 6379}
	return &addedAddresses{
		before: []system.Listener{{Address: "127.0.0.1", Port: port}},
		added:  []system.Listener{{Address: address, Port: port}},
		local:  []string{"web1", "10.0.0.5", "fd00::5"},
		hosts:  decide.HostAddresses([]byte("127.0.0.1 localhost\n::1 localhost\n10.0.0.5 web1.example web1\n" + hosts)),
	}
}

func TestConfigurationUsesAnAddedAddressOnlyIfItNeedsIt(t *testing.T) {
	for _, c := range []struct {
		added, content string
		used           bool
	}{
		{"10.0.0.5", "URL=redis://u:p@10.0.0.5:6379/0", true},
		{"10.0.0.5", "URL=redis://web1:6379/0", true},
		{"10.0.0.5", "HOST=10.0.0.5", true},
		{"10.0.0.5", "host: cache", true},
		{"fd00::5", "URL=redis://[fd00::5]:6379", true},
		{"0.0.0.0", "HOST=10.0.0.5\nPORT=6379", true},
		{"0.0.0.0", "HOST=10.0.0.5", false},
		{"0.0.0.0", "URL=10.0.0.9:6379", false},
		{"::", "URL=localhost:6379", false},
		{"10.0.0.5", "server_name web1;", false},
		{"10.0.0.5", "proxy_pass http://10.0.0.5:80;", false},
		{"10.0.0.5", "listen 10.0.0.5;", false},
		{"10.0.0.5", "# HOST=10.0.0.5", false},
	} {
		a := cacheThatGained(c.added, "10.0.0.5 cache")
		if a.usedBy([]byte(c.content), func() bool { return true }) != c.used {
			t.Errorf("%q with %s: expected used = %t", c.content, c.added, c.used)
		}
	}
}

func TestOwnNameInHostsIsNoUseOfAnAddress(t *testing.T) {
	for hosts, want := range map[string]bool{"": false, "10.0.0.9 cache": false, "10.0.0.5 cache": true} {
		if cacheThatGained("10.0.0.5", hosts).namedInHosts() != want {
			t.Errorf("%q: expected %t", hosts, want)
		}
	}
}

func TestOnlySettingsForListeningKeepAnAddress(t *testing.T) {
	const old = "bind 127.0.0.1\nsave 60\n"
	for now, want := range map[string]bool{"save 60": true, old + "HOST=10.0.0.5": true, old + "save 10": false} {
		if decide.ChangesListening([]byte(old), []byte(now), []string{"10.0.0.5"}) != want {
			t.Errorf("%q: expected %t", now, want)
		}
	}
}

func TestLocalConnectionIsFound(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it needs /proc")
	}
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = accepted.Close() })

	found := system.ReadConnections(func(to netip.AddrPort) bool { return to.String() == listener.Addr().String() })
	if len(found) == 0 || !found[0].Local || found[0].Client.String() != client.LocalAddr().String() {
		t.Errorf("expected the local client %s, got %+v", client.LocalAddr(), found)
	}
}
