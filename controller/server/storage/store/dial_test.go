package store_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

func addUser(ctx context.Context, db *store.DB, name string) error {
	return db.Update(ctx, func(tx *store.Tx) error { return tx.PutUser(ctx, &model.User{Name: name}, "") })
}

// wantSessionSettings checks that the timeouts are in force, and that readers cannot write.
func wantSessionSettings(t *testing.T, db *store.DB) {
	t.Helper()
	const query = `SELECT concat_ws(' ', current_setting('statement_timeout'), current_setting('idle_in_transaction_session_timeout'),
		current_setting('jit'), current_setting('transaction_read_only'))`
	if got, want := storetest.Value[string](t, db, query), "30s 3s off on"; got != want {
		t.Errorf("settings of a reader = %q, want %q", got, want)
	}
	must(t, addUser(t.Context(), db, "ana"))
}

func TestTargetSessionAttrs(t *testing.T) {
	t.Parallel()
	url := storetest.URL(t)
	for _, attrs := range []string{"read-write", "primary", "any"} {
		wantSessionSettings(t, storetest.Connect(t, url+"&target_session_attrs="+attrs))
	}
}

func TestFailover(t *testing.T) {
	testneed.ReleaseTier(t)
	t.Parallel()
	primary := storetest.Start(t)
	url := primary.Database(t)
	standby := primary.Standby(t)
	if _, err := store.Connect(t.Context(), strings.Replace(url, primary.Addr, standby.Addr, 1), ""); err == nil || !strings.Contains(err.Error(), "standby") {
		t.Errorf("with only a standby: %v, want an error that says so", err)
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0") // it never answers
	must(t, err)
	defer func() { must(t, silent.Close()) }()
	var all []*store.DB
	for hosts, attrs := range map[string]string{
		standby.Addr + "," + primary.Addr:                                "",
		primary.Addr + "," + standby.Addr:                                "&target_session_attrs=read-write",
		silent.Addr().String() + "," + standby.Addr + "," + primary.Addr: "&target_session_attrs=prefer-standby",
	} {
		db := storetest.Connect(t, strings.Replace(url, primary.Addr, hosts, 1)+attrs)
		wantSessionSettings(t, db)
		all = append(all, db)
	}
	replica, err := pgx.Connect(t.Context(), strings.Replace(url, primary.Addr, standby.Addr, 1))
	must(t, err)
	testwait.Until(t, "the standby to catch up", func() bool { return replica.QueryRow(t.Context(), "SELECT id FROM people").Scan(new(int64)) == nil })
	must(t, replica.Close(t.Context()))
	primary.Stop(t)
	standby.Promote(t)
	for _, db := range all {
		testwait.Until(t, "a write within the deadline of a heartbeat", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			return addUser(ctx, db, "ben") == nil
		})
	}
}

func TestPgBouncer(t *testing.T) {
	testneed.ReleaseTier(t)
	t.Parallel()
	pg := storetest.Start(t)
	through := func(settings string) string {
		return strings.Replace(pg.Database(t), pg.Addr, pg.PgBouncer(t, settings), 1)
	}
	for _, settings := range []string{"pool_mode = transaction", "pool_mode = statement", "pool_mode = transaction\nserver_round_robin = 1\nmin_pool_size = 2"} {
		if _, err := store.Connect(t.Context(), through(settings), ""); err == nil || !strings.Contains(err.Error(), "pool_mode = session") {
			t.Errorf("%s: %v, want an error that names the pool mode", settings, err)
		}
	}

	url := through("pool_mode = session\nserver_login_retry = 1")
	frozen, other := storetest.Connect(t, url), storetest.Connect(t, url+"&target_session_attrs=read-write")
	wantSessionSettings(t, frozen)
	woken, stop := frozen.Listen("queue")
	defer stop()
	other.Notify("queue")
	receive(t, woken)
	var otherErr error
	err := frozen.Update(t.Context(), func(*store.Tx) error {
		otherErr = addUser(t.Context(), other, "ben") // it waits for the write lock
		return nil
	})
	if err == nil || otherErr != nil {
		t.Errorf("the frozen writer: %v, the other: %v; want only the frozen one to fail", err, otherErr)
	}

	pg.Stop(t)
	testwait.Until(t, "the outage to be detected", func() bool { return errors.Is(addUser(t.Context(), frozen, "cora"), store.ErrUnavailable) })
	pg.Resume(t)
	testwait.Until(t, "a write after the outage", func() bool { return addUser(t.Context(), frozen, "cora") == nil })
	wantSessionSettings(t, frozen)
}
