package executor

import (
	"maps"
	"testing"
)

func TestObservedAddressesYieldToTheInventory(t *testing.T) {
	got := withObserved(
		map[string]string{"db": "10.0.0.1", "named": "named.example.com"},
		map[string]string{"web": "10.0.0.2", "behind-db": "10.0.0.1", "named": "10.0.0.3", "proxied": "127.0.0.1", "odd": "db"})
	want := map[string]string{"db": "10.0.0.1", "named": "named.example.com", "web": "10.0.0.2"}
	if !maps.Equal(got, want) {
		t.Errorf("expected %v, got %v", want, got)
	}
}
