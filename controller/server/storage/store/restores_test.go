package store

import (
	"slices"
	"testing"
	"time"

	"volant/controller/server/model"
)

func TestEachRestoreNeedsAConfirmationOfJobsWithRequests(t *testing.T) {
	ctx := t.Context()
	db, err := Open(ctx, t.TempDir()+"/volant.db")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // the directory is removed
	update := func(do func(*Tx) error) {
		t.Helper()
		if err := db.Update(ctx, do); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(job string, at time.Time, confirmed bool) {
		t.Helper()
		got, err := db.RestoreOf(ctx, "shop", job)
		if err != nil || !got.At.Equal(at) || got.Confirmed != confirmed {
			t.Fatalf("RestoreOf(%s) = %+v, %v; want %v, %v", job, got, err, at, confirmed)
		}
	}
	for _, job := range []string{"web", "web", "db"} {
		update(func(tx *Tx) error {
			return tx.AddRequest(ctx, &model.Request{RunSpec: model.RunSpec{Project: "shop", Job: job}})
		})
	}
	expect("web", time.Time{}, false)

	first, second := time.UnixMilli(1000), time.UnixMilli(2000)
	update(func(tx *Tx) error { return tx.NoteRestore(ctx, first) })
	update(func(tx *Tx) error { return tx.ConfirmRelease(ctx, "shop", "web") })
	expect("web", first, true)
	expect("db", first, false)
	expect("new", first, true)

	update(func(tx *Tx) error { return tx.NoteRestore(ctx, second) })
	expect("web", second, false)
	jobs, err := db.UnconfirmedReleases(ctx)
	if want := []string{"shop/db", "shop/web"}; err != nil || !slices.Equal(jobs, want) {
		t.Errorf("UnconfirmedReleases = %v, %v; want %v", jobs, err, want)
	}
}
