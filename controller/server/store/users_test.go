package store_test

import (
	"errors"
	"path/filepath"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/store"
	"volant/internal/testkit/storetest"
)

// Earlier releases read only the column role, and refuse a user for whom it is empty.
func TestMemberHasNoRoleForEarlierReleases(t *testing.T) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	ctx, ana, ben := t.Context(), &model.User{Name: "ana", Role: model.Member}, &model.User{Name: "ben", Role: model.Viewer}
	if err := db.Update(ctx, func(tx *store.Tx) error {
		return errors.Join(tx.PutUser(ctx, ana, ""), tx.PutUser(ctx, ben, ""), tx.SetUserRole(ctx, ben.ID, model.Member))
	}); err != nil {
		t.Fatal(err)
	}
	storetest.Exec(t, db, "DELETE FROM people WHERE role <> ''")
	if all, err := db.Accounts(ctx); err != nil || len(all) != 2 || all[0].Role != model.Member || all[1].Role != model.Member {
		t.Errorf("expected two members with an empty role column, got %+v, %v", all, err)
	}
}
