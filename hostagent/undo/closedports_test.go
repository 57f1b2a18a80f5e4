package undo

import (
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"

	"volant/hostagent/undo/system"
	"volant/internal/testkit/testwait"
)

func listenerAt(address string, port uint16) system.Listener {
	return system.Listener{Address: address, Port: system.Port{Number: port}}
}

func TestAddedListenersAreThoseThatClientsCanNewlyReach(t *testing.T) {
	before := &system.Running{Listeners: []system.Listener{listenerAt("0.0.0.0", 80), listenerAt("127.0.0.1", 3306)}}
	want := []system.Listener{listenerAt("0.0.0.0", 3306), listenerAt("::", 8088), listenerAt("::1", 9000)}
	now := append([]system.Listener{listenerAt("192.0.2.1", 80)}, want...)
	if got := addedListeners(before, now); !slices.Equal(got, want) {
		t.Errorf("expected %v, got %v", want, got)
	}
}

func TestPortIsReportedWithItsRecentClientsOnceItIsClosed(t *testing.T) {
	server := must(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))
	client := must(new(net.Dialer).DialContext(t.Context(), "tcp", server.Addr().String()))
	_ = must(server.Accept()).Close()
	must(io.ReadAll(client))
	_ = client.Close()

	l := listenerAt("127.0.0.1", netip.MustParseAddrPort(server.Addr().String()).Port())
	var clients []string
	testwait.Until(t, "a client in TIME_WAIT", func() bool {
		clients = system.ReadClients([]system.Listener{l}, func(netip.AddrPort, netip.Addr) bool { return true })[l]
		return len(clients) > 0
	})
	undo := &transaction{undoer: &undoer{}, journal: journal{NewPorts: []newPort{{Listener: l, Clients: clients}}}}
	if got := closedPorts(undo); len(got) > 0 {
		t.Errorf("expected no closed port, got %v", got)
	}
	_ = server.Close()
	testwait.Until(t, "the closed port", func() bool { return len(closedPorts(undo)) == 1 })
}

func TestSocketUnitsAndServicesWithContainersOwnPorts(t *testing.T) {
	listening := []system.ServiceStatus{
		{Name: "api.socket", Unit: system.Unit{Listen: "/run/api (Stream) [::]:8080 (Stream)"}},
		{Name: "docker", Ports: []system.Port{{Number: 5432}}},
		{Name: "stack", Unit: system.Unit{Settings: "/usr/bin/docker compose up"}},
		{Name: "nginx", Ports: []system.Port{{Number: 80}}},
	}
	for number, want := range map[uint16][]string{8080: {"api.socket"}, 5432: {"docker", "stack"}, 80: {"nginx"}, 81: nil} {
		var got []string
		for _, v := range ownersOfPort(listening, system.Port{Number: number}) {
			got = append(got, v.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("port %d: expected %q, got %q", number, want, got)
		}
	}
}

func TestWasLocal(t *testing.T) {
	before := []system.Listener{listenerAt("127.0.0.1", 6379), listenerAt("::1", 80), listenerAt("192.0.2.1", 80)}
	for l, want := range map[system.Listener]bool{
		listenerAt("0.0.0.0", 6379): true, listenerAt("::1", 6379): false,
		listenerAt("0.0.0.0", 80): false, listenerAt("0.0.0.0", 81): false,
	} {
		if got := wasLocal(before, l); got != want {
			t.Errorf("%v: expected %t, got %t", l, want, got)
		}
	}
}
