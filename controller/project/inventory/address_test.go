package inventory

import "testing"

func TestShortName(t *testing.T) {
	for name, want := range map[string]string{
		"web1":            "web1",
		"web1.example":    "web1",
		"10.example":      "10",
		"192.0.2.1":       "192.0.2.1",
		"192.0.2.999":     "192",
		"::ffff:10.0.0.1": "::ffff:10.0.0.1",
	} {
		if got := ShortName(name); got != want {
			t.Errorf("ShortName(%q) = %q, want %q", name, got, want)
		}
	}
}
