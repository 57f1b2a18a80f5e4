package fleetquery

import (
	"testing"

	"volant/hostagent/modules/packages"
	"volant/internal/updates"
)

func TestComparedAppliesEachOperator(t *testing.T) {
	for _, c := range []struct {
		have, op, want string
		is             bool
	}{
		{"6.1.9", "=", "6.1", true},
		{"6.10.9", "=", "6.1", false},
		{"6.10.9", "!=", "6.1", true},
		{"6.1~rc1", "=", "6.1", false},
		{"6.1~rc1", "!=", "6.1", true},
		{"6.1-1~deb13u1", "=", "6.1-1", true},
		{"6.1~dfsg-1", "=", "6.1", true},
		{"6.1~22.04", "=", "6.1", true},
		{"3.0.15", "<", "3.0.16", true},
		{"3.0.16", "<=", "3.0.16", true},
		{"3.0.9", ">", "3.0.16", false},
		{"Debian", "contains", "deb", true},
	} {
		if got := compared(c.have, c.op, c.want, packages.CompareDeb); got != c.is {
			t.Errorf("%s %s %s: %v", c.have, c.op, c.want, got)
		}
	}
}

func TestUpdatesAreSelectedByPatternAndArchitecture(t *testing.T) {
	for part, want := range map[string]bool{
		"": true, "ssl": true, "lib*": true, "libssl3:amd64": true, "libssl3.amd64": true,
		"libssl3:i386": false, "amd64": false, "tool*": false, "[": false,
		"LibSSL": true, "libssl3-3.5": true, "libssl3-3.4": false, "libssl3-": false, "3.5": false,
	} {
		if got := selectsUpdate(part, updates.Update{Name: "libssl3", Arch: "amd64", Available: "1:3.5.1-1"}); got != want {
			t.Errorf("%q: expected %t, got %t", part, want, got)
		}
	}
}
