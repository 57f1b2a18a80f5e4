package wire

import "testing"

func TestNewerRelease(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"1.2.3", "1.2.3", false},
		{"1.2.4", "1.2.3", true},
		{"v1.10.0", "1.9.9", true},
		{"1.2.3", "1.2.4", false},
		{"1.2.3-5-gabc", "1.2.3", false},
		{"devel", "1.0.0", false},
		{"1.0.0", "devel", false},
		{"1.2", "1.1.0", false},
		{"1.2.x", "1.1.0", false},
		{"", "", false},
		{"0.0.0-20260102150405-0a1b2c3", "0.0.0-20260102150404-f0e1d2c", true},
		{"0.0.0-20260102150404-f0e1d2c", "0.0.0-20260102150405-0a1b2c3", false},
		{"1.2.3-20260102150405-0a1b2c3-dirty", "1.2.3-20260102150405-0a1b2c3", false},
		{"v1.2.4-0.20260102150405-0a1b2c3d4e5f+dirty", "1.2.4-0.20250102150405-0a1b2c3d4e5f", true},
		{"1.2.3-20260102150405-0a1b2c3", "1.2.3", false},
		{"1.2.3", "1.2.3-20260102150405-0a1b2c3", true},
		{"1.2.4-0.20260102150405-0a1b2c3d4e5f", "1.2.3", true}, // commits after a release
		{"1.2.4", "1.2.4-0.20260102150405-0a1b2c3d4e5f", true},
		{"1.2.4-0.20260102150406-0a1b2c3d4e5f", "1.2.4-0.20260102150405-1a1b2c3d4e5f", true},
		{"1.2.4-0.20260102150405-1a1b2c3d4e5f", "1.2.4-0.20260102150405-0a1b2c3d4e5f+dirty", false},
		{"1.2.4-rc.1", "1.2.4-0.20260102150405-0a1b2c3d4e5f", true}, // candidates
		{"1.2.4-rc.10", "1.2.4-rc.9", true},
		{"1.2.4", "1.2.4-rc.9", true},
		{"1.2.4-rc.1.0.20260102150405-0a1b2c3d4e5f", "1.2.4-rc.1", true},
		{"1.2.4-rc.2", "1.2.4-rc.1.0.20260102150405-0a1b2c3d4e5f", true},
		{"0.3.0-20260102150404-0a1b2c3d4e5f", "0.0.0-20260102150405-0a1b2c3", true},
		{"0.3.0-devel", "0.0.0-20260102150405-0a1b2c3", true},
		{"0.3.0-20260102150406-0a1b2c3d4e5f", "0.3.0-20260102150405-1a1b2c3d4e5f", true},
		{"0.3.0-rc.1", "0.3.0-20260102150405-0a1b2c3d4e5f", true},
		{"0.3.1-20260102150406-0a1b2c3d4e5f", "0.3.1-0.20260102150405-1a1b2c3d4e5f", true},
		{"0.1.0", "0.0.0-20260102150405-0a1b2c3", true},
		{"0.0.0-devel", "0.0.0-20260102150405-0a1b2c3", false},
		{"0.0.0-20260102150405-0a1b2c3", "0.0.0-devel", false},
		{"1.2.4", "1.2.3-20260102150405-0a1b2c3", true},
	} {
		if got := NewerRelease(c.a, c.b); got != c.want {
			t.Errorf("%s newer than %s: %v", c.a, c.b, got)
		}
	}
}

func TestOlderRelease(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"1.2.3", "1.2.4", true},
		{"1.2.4", "1.2.3", false},
		{"1.2.3", "1.2.3", false},
		{"0a1b2c3", "0.0.0-20260102150405-f0e1d2c", true},
		{"0.0.0-20260102150405-f0e1d2c", "0a1b2c3", false},
		{"0a1b2c3", "f0e1d2c", false},
	} {
		if got := OlderRelease(c.a, c.b); got != c.want {
			t.Errorf("%s older than %s: %v", c.a, c.b, got)
		}
	}
}
