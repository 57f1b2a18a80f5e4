package requests

import (
	"testing"

	"volant/controller/server/model"
)

func TestReleaseNeedsTheApprovalOfTheCurrentTeam(t *testing.T) {
	for _, c := range []struct {
		name, approver, teamThen, teamNow string
		want                              bool
	}{
		{"none is required", "", "", "", false},
		{"approved", "ann", "ops", "ops", false},
		{"not approved", "", "ops", "ops", true},
		{"required since", "", "", "ops", true},
		{"another team", "ann", "dba", "ops", true},
	} {
		release := &model.Request{Approver: c.approver, RunSpec: model.RunSpec{Rules: model.Rules{Approve: c.teamThen}}}
		if got := lacksApproval(release, c.teamNow); got != c.want {
			t.Errorf("%s: got lacksApproval = %t, want %t", c.name, got, c.want)
		}
	}
}
