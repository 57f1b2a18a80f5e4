package reconcile

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/remediation"
)

func TestChangedInputIsNotFollowedOverAnAcknowledgedFix(t *testing.T) {
	since := time.Unix(1e9, 0)
	drift := func(marks ...model.Mark) remediation.Finding {
		return remediation.Finding{Status: model.HostDrifted, Since: since, Marks: marks}
	}
	findings := map[string]remediation.Finding{
		"acknowledged": drift(model.Mark{At: since.Add(time.Minute)}),
		"silenced":     drift(model.Mark{Until: since.Add(time.Hour)}),
		"earlier mark": drift(model.Mark{At: since.Add(-time.Minute)}),
		"unmarked":     drift(),
	}
	doubts := map[string]converge.Doubt{"acknowledged": {}, "silenced": {}, "earlier mark": {}, "unmarked": {}, "in sync": {}}

	waitForClaims(doubts, findings)

	for host, doubt := range doubts {
		if want := host == "acknowledged" || host == "silenced"; (doubt.Wait != "") != want {
			t.Errorf("expected the host %q to wait: %t, got %q", host, want, doubt.Wait)
		}
	}
}
