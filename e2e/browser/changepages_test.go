package browser

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/testwait"
	"volant/internal/thousands"
)

// saveChangePages is savePages for a rollout, its approval and the updates of some hosts.
func (s *Site) saveChangePages(fleet, project string, hosts []string, troubled bool) {
	s.t.Helper()
	if *screenshots == "" || !regexp.MustCompile(*onlyPages).MatchString("changes "+fleet) {
		return
	}
	writeFiles(s.t, project, map[string]string{
		"inventory":  fmt.Sprintf("web[1:%d]\n", len(hosts)),
		"volant.yml": "jobs: {shop: {playbook: site.yml, inventory: inventory, updates: true, approve: leads, plan: true, rollout: {waves: [1, 20%, 100%]}}}\n",
	})
	spec := s.addPlanWithUpdates(hosts, troubled)

	rollout := sample.Rollout("infra", "shop", 5, len(hosts)/5, 3)
	if !troubled {
		rollout = sample.Rollout("infra", "shop", 5, len(hosts)/5, 6)
		rollout.State, rollout.Message, rollout.Finished = model.PipelineSucceeded, "", time.Now()
	}
	db, err := store.Open(s.t.Context(), filepath.Join(filepath.Dir(s.Records), "volant.db"))
	if err != nil {
		s.t.Fatal(err)
	}
	if err := errors.Join(sample.AddPipeline(s.t.Context(), db, rollout, spec), db.Close()); err != nil {
		s.t.Fatal(err)
	}

	q := &model.Request{RunSpec: spec, State: model.RequestAwaitingApproval, Requested: time.Now(), AwaitingSince: time.Now()}
	q.Options.PlanRequest = rollout.ID
	q.Rules.Approve = "leads"
	s.updateDatabase(func(tx *store.Tx) error {
		if err := tx.AddRequest(s.t.Context(), q); err != nil {
			return err
		}
		listed := *q
		listed.Listing = &model.Listing{Hosts: hosts}
		return tx.UpdateRequest(s.t.Context(), q, &listed)
	})

	for _, page := range []struct{ name, path, text string }{
		{"updates", "/updates", thousands.Format(len(hosts)) + " hosts"},
		{"approval", fmt.Sprint("/requests/", q.ID), "Held to a plan"},
		{"rollout", fmt.Sprint("/pipelines/", rollout.ID), "Wave 5"},
	} {
		testwait.Until(s.t, page.text+" on "+page.path, func() bool {
			s.Open(page.path)
			return strings.Contains(s.evaluate("document.body.textContent"), page.text)
		})
		s.evaluate(freezeScript)
		s.saveTabs(fleet + " " + page.name)
	}
}

// addPlanWithUpdates adds a check of infra/shop, and returns a spec with its plan.
func (s *Site) addPlanWithUpdates(hosts []string, outdated bool) model.RunSpec {
	s.t.Helper()
	task := plan.Task{Name: "Configure shop", Module: "template"}
	lines, digest := sample.Plan(plan.Report{
		Hosts: hosts, Entries: []plan.Entry{{Class: plan.ClassChange, Task: task, Hosts: hosts, Diff: "-workers = 4\n+workers = 8\n"}},
	})
	updates := make([]sample.HostUpdates, len(hosts))
	for i, host := range hosts {
		updates[i].Host = host
		if outdated && i%4 > 0 {
			updates[i].Updates = []record.Update{{Package: "openssl", Installed: "3.0.15-1", Version: "3.0.17-1", Security: true}}
		}
	}
	lines = append(lines, sample.Updates(time.Now(), true, updates...)...)
	check, err := sample.Write(s.Records, sample.Run{Job: "infra/shop", Check: true, Hosts: hosts, Tasks: []sample.Task{{Name: task.Name}}, Lines: lines})
	if err != nil {
		s.t.Fatal(err)
	}
	spec := model.RunSpec{Project: "infra", Job: "shop", Requester: model.Requester{Kind: model.ByUser, Name: "ben"}, Reason: "Raise worker limits"}
	spec.Options.Plan = &model.PlanRef{Run: check, Digest: digest}
	return spec
}
