package fleet

import (
	"crypto/ed25519"
	"testing"
)

// TestFIPSModeIsToldOnce expects one warning in a run that has hosts of which none was given yet.
func TestFIPSModeIsToldOnce(t *testing.T) {
	state := t.TempDir()
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, host := range []string{"a", "b", "c"} {
		if err := SavePin(state, host, 22, "u", public, "127.0.0.1:1"); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		hosts []string
		want  int
	}{
		{[]string{"a", "b"}, 1},
		{[]string{"a", "b"}, 0},
		{[]string{"b", "c"}, 1},
	} {
		warnings := 0
		f, err := New(Config{Key: key, StateDir: state, Warn: func(string) { warnings++ }})
		if err != nil {
			t.Fatal(err)
		}
		for _, host := range c.hosts {
			d := &dialer{f: f, key: linkKey{host, 22, "u", ""}}
			d.load()
			d.warnFIPS()
		}
		if err := f.Close(); err != nil || warnings != c.want {
			t.Errorf("%v: expected %d warnings, got %d, %v", c.hosts, c.want, warnings, err)
		}
	}
}
