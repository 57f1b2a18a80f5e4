package relay

import (
	"errors"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

func TestLinksFromBeforeARestoreWaitForTheirJobs(t *testing.T) {
	restored := time.Unix(1000, 0)
	unconfirmed := model.Failure{Project: "shop", Job: "web", Kind: model.FailureRestore, Since: restored}
	for name, c := range map[string]struct {
		link  model.Enrollment
		waits bool
	}{
		"for any project":     {model.Enrollment{}, true},
		"for its project":     {model.Enrollment{Project: "shop"}, true},
		"for the job":         {model.Enrollment{Jobs: []string{"shop/base", "shop/web"}}, true},
		"for another job":     {model.Enrollment{Project: "shop", Jobs: []string{"shop/db"}}, false},
		"for another project": {model.Enrollment{Project: "infra"}, false},
		"created afterward":   {model.Enrollment{Created: restored.Add(time.Second)}, false},
	} {
		if got := c.link.WaitsFor(unconfirmed); got != c.waits {
			t.Errorf("a link %s: waits = %t, want %t", name, got, c.waits)
		}
	}
}

func TestLinksOfASuspendedUserWait(t *testing.T) {
	s, ctx := newSite(t), t.Context()
	ana := &model.User{Name: "ana", Role: model.Administrator}
	update := func(f func(*store.Tx) error) { s.must(s.DB.Update(ctx, f)) }
	verify := func(at time.Time) { update(func(tx *store.Tx) error { return tx.SetUserVerified(ctx, ana.ID, at) }) }
	update(func(tx *store.Tx) error {
		return errors.Join(tx.PutUser(ctx, ana, ""), tx.SetUserSubject(ctx, ana.ID, "https://id.example 1"),
			tx.SetRefreshToken(ctx, ana.ID, "sealed"), auth.Audit(auth.With(ctx, ana), tx, model.ActionEnroll, "", ""))
	})
	ofAna, err := s.Enroll(ctx, &model.Enrollment{Hosts: 5, Who: "ana", Expires: time.Now().Add(time.Hour)})
	s.must(err)
	ofCommandLine := s.link(model.Enrollment{})

	// Otherwise the link of a user without a session would be suspended after a day.
	if due, err := s.DB.UsersToRefresh(ctx, "https://id.example", time.Now()); due[ana.ID] != "ana" {
		t.Errorf("expected the provider to be asked about ana, got %v, %v", due, err)
	}
	verify(time.Time{})
	s.wantName(1, ofAna, "web1", "until its creator logs in")
	verify(time.Now())
	s.wantName(1, ofAna, "web1", "web1")

	update(func(tx *store.Tx) error {
		return tx.PutUser(ctx, &model.User{Name: "ben", Role: model.Administrator}, "")
	})
	update(func(tx *store.Tx) error { return tx.SuspendRestoredAccess(ctx) })
	s.wantName(2, ofAna, "web2", "volant serve confirm-users")
	s.wantName(3, ofCommandLine, "web3", "web3")
	update(func(tx *store.Tx) error { return tx.ConfirmRestoredAccess(ctx) })
	s.wantName(2, ofAna, "web2", "web2")
}
