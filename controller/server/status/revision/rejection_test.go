package revision

import (
	"strings"
	"testing"

	"volant/controller/server/model"
)

func TestRollbackKeepsTheRequestOfAnEarlierRejection(t *testing.T) {
	rollback := &model.Request{ID: 60}
	rollback.Options.Rollback = &model.Rollback{Replaces: []model.ReplacedRevision{{ID: "slow"}, {ID: "crashes", RejectedBy: 49}}}
	events := append([]Event{
		{Request: 49, Revision: "crashes", Verdict: Rejected, Gate: true},
		{Request: 55, Revision: "slow", Verdict: Released},
	}, Rejections(rollback)...)

	history := Derive(Derive(events).Events)
	for id, want := range map[string]int64{"crashes": 49, "slow": 60} {
		if got := history.ByID(id).RejectedBy(); got != want {
			t.Errorf("%s: expected request %d, got %d", id, want, got)
		}
	}
	if cause := history.ByID("crashes").Cause(); !strings.HasPrefix(cause, "request 49 rejected it") {
		t.Errorf("expected the cause to name request 49, got %q", cause)
	}
}

func TestPlanWithoutChangesGivesNoHostARejectedRevision(t *testing.T) {
	history := Derive([]Event{
		{Request: 1, Revision: "good", Verdict: Released, Applied: []string{"lb1", "app1"}},
		{Request: 2, Revision: "bad", Verdict: Rejected, Gate: true, Applied: []string{"app1"}},
		{Request: 3, Revision: "bad", Verdict: Released, Empty: true, Applied: []string{"lb1", "app1"}},
	})
	for host, want := range map[string]string{"lb1": "good", "app1": "bad"} {
		if got := history.Hosts[host].Revision; got != want {
			t.Errorf("%s: expected the revision %s, got %s", host, want, got)
		}
	}
}
