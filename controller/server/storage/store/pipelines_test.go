package store_test

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

func TestPipelineWritesOnlyChangedStagesOnce(t *testing.T) {
	ctx := t.Context()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	update := func(before, after *model.Pipeline) error {
		return db.Update(ctx, func(tx *store.Tx) error { return tx.UpdatePipeline(ctx, before, after) })
	}
	first := &model.Pipeline{ID: 7, Project: "infra", Job: "site", Stages: []model.Stage{{Name: "one"}, {Name: "two"}}}
	if err := update(nil, first); err != nil {
		t.Fatal(err)
	}
	storetest.Exec(t, db, `UPDATE pipeline_stages SET body = '{"name":"untouched"}' WHERE place = 0`)
	second := *first
	second.Stages = slices.Clone(first.Stages)
	second.Stages[1].State = model.StageRunning
	if p, err := db.PipelineOutline(ctx, 7); err != nil || p.Stages[1].State != "" {
		t.Errorf("expected the first outline, got %+v, %v", p, err)
	}
	if err, again := update(first, &second), update(first, &second); err != nil || !errors.Is(again, store.ErrRequestChanged) {
		t.Errorf("expected only the first of two equal updates to succeed, got %v and %v", err, again)
	}
	if p, err := db.Pipeline(ctx, 7); err != nil || p.Version != 2 || p.Stages[0].Name != "untouched" || p.Stages[1].State != model.StageRunning {
		t.Errorf("expected a write of only the second stage, got %+v, %v", p, err)
	}
	if p, err := db.PipelineOutline(ctx, 7); err != nil || p.Stages[1].State != model.StageRunning {
		t.Errorf("expected the outline to follow the change, got %+v, %v", p, err)
	}
	for job, want := range map[string]bool{"site": true, "other": false} {
		user := model.WithPermissions(ctx, &model.Permissions{Projects: map[string]model.ProjectRights{"infra": {Jobs: map[string]model.Rights{job: model.RightView}}}})
		if p, err := db.Pipeline(user, 7); err != nil || (p != nil && len(p.Stages) == 2) != want {
			t.Errorf("a viewer of %s: expected visible: %t, got %+v, %v", job, want, p, err)
		}
		if p, err := db.PipelineOutline(user, 7); err != nil || (p != nil) != want {
			t.Errorf("a viewer of %s: expected a visible outline: %t, got %+v, %v", job, want, p, err)
		}
	}
}
