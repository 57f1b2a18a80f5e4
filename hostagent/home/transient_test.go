package home

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestLastUserRemovesTransientHome(t *testing.T) {
	dir := t.TempDir()
	hold := func(name string) (Home, func()) {
		h := Home(filepath.Join(dir, ".local/share/volant-agent", name))
		if err := h.Open(); err != nil {
			t.Fatal(err)
		}
		release, err := h.Hold()
		if err != nil {
			t.Fatal(err)
		}
		return h, release
	}
	exists := func(h Home) bool { _, err := os.Stat(string(h)); return err == nil }
	first, agent := hold("volant-run-a")
	_, job := hold("volant-run-a")
	second, otherAgent := hold("volant-run-b")
	agent()
	if !exists(first) {
		t.Error("expected the directory to stay for the background job")
	}
	job()
	if exists(first) || !exists(second) {
		t.Error("expected only the directory of the other run to stay")
	}
	otherAgent()
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("expected an empty home directory, got %v", left)
	}
}

func TestChangedAddressIsNotWidened(t *testing.T) {
	const gone = "192.0.2.1"
	for _, tc := range []struct{ asked, serving, want string }{
		{"", gone, "127.0.0.1"},
		{gone, gone, gone},
		{"", "127.0.0.2", ""},
		{"", "none", "none"},
	} {
		if got := listenOn(tc.asked, "127.0.0.1", &Serving{Listen: tc.serving}); got != tc.want {
			t.Errorf("asked for %q, serving on %q: expected %q, got %q", tc.asked, tc.serving, tc.want, got)
		}
	}
}

// Playbooks for images empty /var/tmp, and later tasks create the directory again without its lock.
func TestTransientHomeIsRemovedAfterATaskEmptiedIt(t *testing.T) {
	h := Home(filepath.Join(t.TempDir(), "volant-run-a"))
	if err := h.Open(); err != nil {
		t.Fatal(err)
	}
	release, err := h.Hold()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.RemoveAll(string(h)), os.MkdirAll(h.Path("staging"), 0o700)); err != nil {
		t.Fatal(err)
	}

	release()
	if _, err := os.Lstat(string(h)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("expected the directory to be gone, got %v", err)
	}
}
