package store_test

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

func TestViewSeesOneStateAndFollowsPermissions(t *testing.T) {
	ctx := t.Context()
	db, err := storetest.Open(t, t.TempDir()+"/volant.db")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // temporary
	add := func(tx *store.Tx) error {
		return tx.AddRequest(ctx, &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "site"}, State: model.RequestFinished, Requested: time.Now()})
	}
	if err := db.Update(ctx, add); err != nil {
		t.Fatal(err)
	}

	err = db.View(ctx, func(r store.Reader) error {
		if list, err := r.Requests(model.WithPermissions(ctx, &model.Permissions{}), model.RequestQuery{Limit: 9}); len(list) != 0 || err != nil {
			t.Errorf("expected no request without permissions, got %d, %v", len(list), err)
		}
		for range 2 {
			if list, err := r.Requests(ctx, model.RequestQuery{Limit: 9}); len(list) != 1 || err != nil {
				t.Errorf("expected only the request from before the view, got %d, %v", len(list), err)
			}
			if err := db.Update(ctx, add); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
