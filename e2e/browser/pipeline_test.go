package browser

import (
	"errors"
	"fmt"
	"path/filepath"

	"volant/controller/server/model"
	"volant/controller/server/sample"
	"volant/controller/server/store"
)

// addRollout adds a halted rollout whose waves refer to runs of the fleet, and returns its page.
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
	if err = errors.Join(sample.AddPipeline(s.t.Context(), db, p, spec), db.Close()); err != nil {
		s.t.Fatal(err)
	}
	page := fmt.Sprint("/pipelines/", p.ID)
	s.Open(page)
	s.says("Undo 120 hosts")
	return page
}
