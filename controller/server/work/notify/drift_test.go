package notify

import (
	"slices"
	"testing"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

func TestDriftIsReportedWhileAnotherHostIsUnreachable(t *testing.T) {
	const check = `{"check": true}`
	f := newFixture(t)
	f.files = map[string]string{"site.yml": "1"}
	f.run(nil, "{}")
	f.run(lost, check)
	f.look()
	both := map[string]sample.Outcome{"web1": lost["web1"], "web2": {Is: record.Changed, By: &events.Cause{Who: "ana", Command: "sudo vi"}}}
	for _, want := range [][]string{{"infra/site: hosts have drifted|Install <nginx> on web2: changed by ana (sudo vi)"}, nil} {
		f.run(both, check)
		if got := f.look(); !slices.Equal(got, want) {
			t.Errorf("got the notifications %q, want %q", got, want)
		}
	}
}
