package fleetquery

import (
	"testing"

	"volant/hostagent/modules/packages"
)

func TestComparedAppliesEachOperator(t *testing.T) {
	for _, c := range []struct {
		have, op, want string
		is             bool
	}{
		{"6.1.9", "=", "6.1", true},
		{"6.10.9", "=", "6.1", false},
		{"6.10.9", "!=", "6.1", true},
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
