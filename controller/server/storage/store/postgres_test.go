package store_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func exec(t *testing.T, db *store.DB, statement string, args ...any) error {
	return db.Write(t.Context(), func(tx *sql.Tx) error {
		_, err := tx.ExecContext(t.Context(), statement, args...)
		return err
	})
}

func receive(t *testing.T, c <-chan struct{}) {
	t.Helper()
	select {
	case <-c:
	case <-time.After(testwait.Timeout):
		t.Fatal("no notification")
	}
}

// TestOneWriterAtATime lets three servers migrate at once, and then read and write without row locks.
func TestOneWriterAtATime(t *testing.T) {
	t.Parallel()
	url := storetest.URL(t)
	var all sync.WaitGroup
	for range 3 {
		all.Go(func() {
			db, err := store.Connect(t.Context(), url, "")
			if err != nil {
				t.Error(err)
				return
			}
			for range 30 {
				err = errors.Join(err, exec(t, db, "INSERT INTO pause (id, who, reason, since) SELECT count(*), $1, '', 0 FROM pause", "a\x00\xff"))
			}
			if err := errors.Join(err, db.Close()); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	var n int
	must(t, storetest.Connect(t, url).Read().QueryRow("SELECT count(*) FROM pause WHERE who = $1", "a\uFFFD\uFFFD").Scan(&n))
	if n != 90 {
		t.Errorf("%d rows", n)
	}
}

// TestFrozenWriterLosesLock stops a server between two statements, and in the middle of one.
func TestFrozenWriterLosesLock(t *testing.T) {
	t.Parallel()
	for name, query := range map[string]string{"idle": "SELECT 1", "unread rows": "SELECT repeat('x', 100000) FROM generate_series(1, 10000)"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := storetest.URL(t)
			frozen, other := storetest.Connect(t, url), storetest.Connect(t, url)
			err := frozen.Write(t.Context(), func(tx *sql.Tx) error {
				// The statement timeout must not be what frees the lock.
				_, err := tx.ExecContext(t.Context(), "SET LOCAL statement_timeout = 0")
				must(t, err)
				rows, err := tx.QueryContext(t.Context(), query)
				must(t, err)
				must(t, exec(t, other, "DELETE FROM pause"))
				err = errors.Join(rows.Err(), rows.Close())
				if errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("expected the lock to be freed before the query's deadline: %v", err)
				}
				return err
			})
			if err == nil {
				t.Error("the frozen server could commit")
			}
			must(t, exec(t, frozen, "DELETE FROM pause"))
		})
	}
}

func TestOutage(t *testing.T) {
	t.Parallel()
	pg := storetest.Start(t)
	url := pg.Database(t)
	a, b := storetest.Connect(t, url), storetest.Connect(t, url)
	woken, stop := a.Listen("queue")
	defer stop()
	b.Notify("queue")
	receive(t, woken)

	pg.Stop(t)
	testwait.Until(t, "the outage to be detected", func() bool {
		_, down := a.Down()
		return down
	})
	if _, err := a.Now(t.Context()); !errors.Is(err, store.ErrUnavailable) || strings.Contains(err.Error(), pg.Password) {
		t.Errorf("during the outage: %v", err)
	}
	pg.Resume(t)
	receive(t, woken)
	if now, err := a.Now(t.Context()); err != nil || time.Since(now).Abs() > time.Minute {
		t.Errorf("after the outage: %s, %v", now, err)
	}
	storetest.Connect(t, url).Notify("queue")
	receive(t, woken)
}

func TestPasswordInNoError(t *testing.T) {
	t.Parallel()
	url := storetest.URL(t)
	for _, bad := range []string{url + "&password=hunter2", url + "&password=hunter2&connect_timeout=soon"} {
		if _, err := store.Connect(t.Context(), bad, ""); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

func TestLeaseIsRenewedWhileUploadsWait(t *testing.T) {
	t.Parallel()
	db := storetest.Connect(t, storetest.MigratedURL(t))
	server := model.Server{ID: "a", Release: "0.6.0"}
	must(t, db.Update(t.Context(), func(tx *store.Tx) (err error) {
		server.Lease, err = tx.RegisterServer(t.Context(), server)
		return err
	}))

	var uploads sync.WaitGroup
	defer uploads.Wait()
	started, proceed := make(chan struct{}), make(chan struct{})
	defer close(proceed)
	for range store.UnlockedWriters {
		uploads.Go(func() {
			_ = db.UpdateUnlocked(t.Context(), func(*store.Tx) error { // PostgreSQL may end it as idle
				started <- struct{}{}
				<-proceed
				return nil
			})
		})
		receive(t, started)
	}

	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	if held, err := db.RenewServerLease(ctx, server); !held || err != nil {
		t.Errorf("expected the lease to be renewed, got %v and %v", held, err)
	}
}
