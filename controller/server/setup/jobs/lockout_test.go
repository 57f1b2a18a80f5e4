package jobs

import (
	"strings"
	"testing"
)

func TestInvalidLockoutDurationIsReportedWithItsLine(t *testing.T) {
	for value, valid := range map[string]bool{"90s": true, "1m30s": true, "0s": true, "1s": false, "-90s": false, "90": false, "true": false, "1000h": false} {
		_, errs := Parse(t.TempDir(), []byte("jobs:\n  site:\n    revert_on_lockout: "+value+"\n"))
		text := ""
		for _, err := range errs {
			text += Line(err)
		}
		if reported := strings.Contains(text, "is not a duration") && strings.Contains(text, "volant.yml:3:"); reported == valid {
			t.Errorf("%s: expected valid = %v, got %s", value, valid, text)
		}
	}
}
