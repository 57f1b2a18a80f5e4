package reconcile

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/converge"
	"volant/controller/server/work/core"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
)

// The tests of this file start background work, and are also meant for the race detector.

func TestSecretIsUnknownUntilItHasBeenRead(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "secret")
	if err := os.WriteFile(file, []byte("a long password"), 0o600); err != nil {
		t.Fatal(err)
	}
	db, err := storetest.Open(t, filepath.Join(dir, "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })

	set := settings.Defaults()
	set.Secrets = map[string]settings.Secret{"db": {File: file, Projects: []string{"infra"}}}
	manager := projects.New(projects.Config{Dir: dir, DB: db, Settings: set, Log: slog.New(slog.DiscardHandler)})
	rc := New(&requests.Service{Env: &core.Env{Settings: set, Projects: manager, Now: time.Now}})

	for i, wantComplete := range []bool{false, true} {
		reading := rc.secretsOf(t.Context(), "infra", &jobs.Job{Name: "web"}, []string{"db"})
		rc.Work.Wait()
		if reading.complete() != wantComplete {
			t.Errorf("call %d: expected complete to be %t, got %+v", i+1, wantComplete, reading)
		}
	}
}

func TestLastListingIsReturnedWhileTheNextSurveyStarts(t *testing.T) {
	rc := New(&requests.Service{Env: &core.Env{Now: time.Now}})
	order := surveyOrder{subject: subject{release: 1}, project: "infra", job: &jobs.Job{Name: "web"}}
	now := time.Now()
	stored := &converge.Listing{}
	rc.surveys.latest["infra/web"] = survey{subject: order.subject, ended: now, valid: now, listing: stored}

	// A new commit makes a survey due. It ends with the context, before it lists anything.
	order.commit = "new"
	rc.Now = func() time.Time { return now }
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	got := rc.surveyOf(ctx, order)
	rc.Work.Wait()

	if !rc.surveys.running["infra/web"] {
		t.Error("expected a survey to have started")
	}
	if got.listing == nil || !got.listing.Valid.Equal(now) {
		t.Errorf("expected a listing that is valid at %s, got %+v", now, got.listing)
	}
	if !stored.Valid.IsZero() {
		t.Errorf("expected the stored listing to be unchanged, got %+v", stored)
	}
}
