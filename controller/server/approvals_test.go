package server_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/sample"
)

func TestApprovalFiltersIncludeManualGates(t *testing.T) {
	s := newTeamSite(t)
	for reason, state := range map[string]model.PipelineState{"at-a-gate": model.PipelineAwaitingApproval, "after-a-failure": model.PipelineHalted} {
		p := sample.Rollout("shop", "deploy", 2, 1, 1)
		p.State = state
		if state == model.PipelineAwaitingApproval {
			p.Stages[0] = model.Stage{Kind: model.StageApproval, State: model.StageRunning, Team: "ops", Started: time.Now()}
			p.ApprovalTimeout = time.Hour
		}
		check(t, sample.AddPipeline(t.Context(), s.db, p, model.RunSpec{Reason: reason, Requester: model.Requester{Kind: model.ByUser, Name: "owner"}}))
	}
	for _, path := range []string{
		"/api/v2/requests?status=awaiting_approval", "/api/v2/queue?status=awaiting_approval", "/runs?state=asked",
	} {
		if got := s.want(200, "GET "+path, ""); !strings.Contains(got, "at-a-gate") || strings.Contains(got, "after-a-failure") {
			t.Errorf("%s: expected only the rollout at a gate, got %s", path, got)
		}
	}
}
