package live

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/internal/testkit/storetest"
)

func TestEmptyRecordIsListedOnlyIfItStaysEmpty(t *testing.T) {
	_, _ = record.DecodeFacts(nil) // creates the shared decoder outside the bubble
	start := time.Now().Round(0)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(start)) // files have the real time
		db, err := storetest.OpenFile(t, filepath.Join(t.TempDir(), "volant.db"))
		if err != nil {
			t.Fatal(err)
		}
		const id = "20260101-000000-abcd"
		dir := record.Dir(t.TempDir())
		if err := os.WriteFile(dir.Path(id), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		w := New(runindex.New(db, dir), slog.New(slog.DiscardHandler))
		w.work.Go(func() { w.inspect(t.Context(), id) })

		synctest.Wait()
		early, earlyErr := db.RunCounts(t.Context())
		w.work.Wait()
		late, lateErr := db.RunCounts(t.Context())
		if err := errors.Join(earlyErr, lateErr, db.Close()); err != nil || len(early) > 0 || late["interrupted"] != 1 {
			t.Errorf("expected no run and then an interrupted one, got %v, %v and %v", early, late, err)
		}
	})
}

func TestAwaitIndexEndsWithTheRunOrItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		run := &Run{}
		w := &Watcher{runs: map[string]*Run{"id": run}}
		time.AfterFunc(time.Second, func() { run.notifyReaders(false) })
		time.AfterFunc(indexWithin+time.Second, func() { run.notifyReaders(true) })
		for _, want := range []time.Duration{indexWithin, time.Second} {
			start := time.Now()
			w.AwaitIndex(t.Context(), "id")
			if got := time.Since(start); got != want {
				t.Errorf("expected to wait for %v, got %v", want, got)
			}
		}
	})
}
