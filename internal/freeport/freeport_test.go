package freeport

import (
	"net"
	"testing"
)

func TestReservedPortsAreDistinctAndUsable(t *testing.T) {
	seen := map[int]bool{}
	for range 400 { // without the reservation, two would almost surely be equal
		address := Address(t)
		if seen[address.Port] {
			t.Fatalf("got port %d twice, want each once", address.Port)
		}
		seen[address.Port] = true
		l, err := net.ListenTCP("tcp4", address)
		if err != nil {
			t.Fatal(err)
		}
		if unused(address) {
			t.Errorf("unused(%v) = true while it is open, want false", address)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
