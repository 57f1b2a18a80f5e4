package notify

import (
	"strings"
	"testing"

	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func TestWatchedDriftAndFailuresAreReportedOnce(t *testing.T) {
	const drifted = "infra/site: hosts have drifted|Install <nginx> on web1"
	f := newFixture(t)
	f.run(nil, "{}")
	for i, c := range []struct {
		watch bool
		ends  map[string]sample.Outcome
		want  string
	}{
		{true, nil, ""},
		{true, edited, drifted},
		{true, edited, ""},
		{false, edited, ""},
		{true, nil, "infra/site has recovered|"},
		{false, nil, ""},
		{true, lost, ""},
		{false, edited, drifted},
		{true, edited, ""},
		{false, nil, "infra/site has recovered|"},
		{true, failed, cannotEvaluate},
		{true, failed, ""},
		{false, failed, ""},
		{true, nil, "infra/site has recovered|"},
		{false, failed, cannotEvaluate},
		{false, failed, ""},
	} {
		if !c.watch {
			f.run(c.ends, `{"check": true}`)
		} else {
			f.run(c.ends, `{"check": true, "hosts": ["web1", "web2"]}`)
			storetest.Exec(t, f.DB, "UPDATE requests SET who = 'watch', spec = replace(spec, 'schedule', 'watch') WHERE id = $1", f.request)
		}
		if got := strings.Join(f.look(), "; "); got != c.want {
			t.Errorf("check %d: got the notification %q, want %q", i+1, got, c.want)
		}
	}
}
