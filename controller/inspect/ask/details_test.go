package ask

import (
	"slices"
	"testing"

	"volant/internal/updates"
)

func TestDetailsNameTheReplacedPackage(t *testing.T) {
	d := Details{Updates: []updates.Update{{Name: "new", Arch: "noarch", Installed: "1-1", Available: "3-1", Replaces: "old"}}}
	if got, want := d.Lines(), []string{"new (noarch) 3-1 replaces old 1-1"}; !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}
}

func TestDetailsDoNotCallAReplacedBindMountTheRoot(t *testing.T) {
	d := Details{Services: []updates.Service{{Name: "redis.service", File: "/"}}}
	if got, want := d.Lines(), []string{"redis.service runs a replaced program or library"}; !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}
}
