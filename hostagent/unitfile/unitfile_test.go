package unitfile

import (
	"errors"
	"os"
	"testing"
)

func TestEnableLinksTheUnitAndCanBeRepeated(t *testing.T) {
	s := Service{Root: t.TempDir(), Name: "a.service"}
	for range 2 {
		if err := errors.Join(s.MakeWantsDir(), s.Enable()); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.Readlink(s.Root + "/etc/systemd/system/multi-user.target.wants/a.service")
	if want := s.Root + "/etc/systemd/system/a.service"; got != want {
		t.Errorf("the link leads to %q (%v), expected %q", got, err, want)
	}
}

func TestAnEmptyRootGivesAbsolutePaths(t *testing.T) {
	if got, want := (Service{Name: "a.service"}).File(), "/etc/systemd/system/a.service"; got != want {
		t.Errorf("got %q, expected %q", got, want)
	}
}

func TestBootedRequiresTheRuntimeDirectory(t *testing.T) {
	root := t.TempDir()
	if Booted(root) {
		t.Error("got true without the directory, expected false")
	}
	if err := os.MkdirAll(root+"/run/systemd/system", 0o700); err != nil {
		t.Fatal(err)
	}
	if !Booted(root) {
		t.Error("got false with the directory, expected true")
	}
}
