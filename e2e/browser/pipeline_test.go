package browser

import (
	"errors"
	"fmt"
	"path/filepath"

	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

// addRollout adds a halted rollout with a plan, whose waves refer to runs of the fleet, and returns its page.
func (s *Site) addRollout(fleet *Fleet) string {
	s.t.Helper()
	db, err := store.Open(s.t.Context(), filepath.Join(filepath.Dir(s.Records), "volant.db"))
	if err != nil {
		s.t.Fatal(err)
	}
	p := sample.Rollout("infra", "site", 5, 40, 3)
	for i, run := range []string{fleet.First, fleet.Converged, fleet.Failed} {
		p.Stages[i].Attempts[0].Run = run
	}
	spec := model.RunSpec{Requester: model.Requester{Kind: model.ByUser, Name: "ben"}, Reason: "Raise worker limits"}
	hosts, task := p.Stages[0].Hosts, plan.Task{Name: fleet.ConfigTask, Module: "template"}
	lines, digest := sample.Plan(plan.Report{
		Hosts: hosts, Entries: []plan.Entry{{Class: plan.ClassChange, Task: task, Hosts: hosts, Diff: "-worker_connections 1024;\n+worker_connections 4096;\n"}},
	})
	check, err := sample.Write(s.Records, sample.Run{Begun: p.Started, Job: "infra/site", Check: true, Lines: lines})
	spec.Options.Plan = &model.PlanRef{Run: check, Digest: digest}
	if err = errors.Join(err, sample.AddPipeline(s.t.Context(), db, p, spec), db.Close()); err != nil {
		s.t.Fatal(err)
	}
	page := fmt.Sprint("/pipelines/", p.ID)
	s.Open(page)
	s.says("Undo 120 hosts")
	return page
}
