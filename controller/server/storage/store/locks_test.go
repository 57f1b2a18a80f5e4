package store_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// writer is a kind of transaction. It calls more after its own writes.
type writer func(ctx context.Context, db *store.DB, more func(*store.Tx) error) error

func queueWriter(ctx context.Context, db *store.DB, more func(*store.Tx) error) error {
	return db.Update(ctx, func(tx *store.Tx) error {
		q := &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "site"}, State: model.RequestFinished, Requested: time.Now()}
		return errors.Join(tx.AddRequest(ctx, q), more(tx))
	})
}

func enrollmentWriter(ctx context.Context, db *store.DB, more func(*store.Tx) error) error {
	return db.UpdateEnrolled(ctx, func(tx *store.Tx) error {
		name := fmt.Sprint("new", time.Now().UnixNano())
		return errors.Join(tx.AddEnrolledHost(ctx, model.EnrolledHost{Agent: []byte(name), Name: name, Seen: time.Now()}), more(tx))
	})
}

func uploadWriter(ctx context.Context, db *store.DB, more func(*store.Tx) error) error {
	return db.UpdateUnlocked(ctx, func(tx *store.Tx) error {
		r, err := tx.LockRecord(ctx, fmt.Sprint("run", time.Now().UnixNano()))
		return errors.Join(err, tx.AppendRecord(ctx, &r, []byte("line")), tx.AddRecordFacts(ctx, r.ID, time.Now(), []byte("facts")), more(tx))
	})
}

func indexWriter(ctx context.Context, db *store.DB, more func(*store.Tx) error) error {
	return db.UpdateIndex(ctx, more)
}

// hostWriter records a run of the job site, and a host's facts.
func hostWriter(host string, wholeJob bool) writer {
	return func(ctx context.Context, db *store.DB, more func(*store.Tx) error) error {
		return db.UpdateHosts(ctx, store.HostScope{Hosts: []string{host}, Job: "site", WholeJob: wholeJob}, func(tx *store.Tx) error {
			_, err := tx.SaveJobRun(ctx, &store.IndexedRun{Run: model.Run{ID: host, Job: "site"}})
			return errors.Join(err, tx.SetHostFacts(ctx, "", host, "facts", "Debian", "6.1"), more(tx))
		})
	}
}

func nothingMore(*store.Tx) error { return nil }

// twoServers returns two connections to a database that has the job site and two hosts, a and b.
func twoServers(t *testing.T) (one, other *store.DB) {
	t.Helper()
	url := storetest.MigratedURL(t)
	one, other = storetest.Connect(t, url), storetest.Connect(t, url)
	must(t, one.UpdateIndex(t.Context(), func(tx *store.Tx) error {
		_, hostsErr := tx.EnsureHosts(t.Context(), []string{"a", "b"}, time.Now())
		_, err := tx.SaveJobRun(t.Context(), &store.IndexedRun{Run: model.Run{Job: "site"}})
		return errors.Join(hostsErr, err)
	}))
	return one, other
}

// waitsFor starts the second writer while the first has its transaction open, and reports whether
// PostgreSQL has made it wait. Both must succeed.
func waitsFor(t *testing.T, one, other *store.DB, first, second writer) (waited bool) {
	t.Helper()
	done := make(chan error, 1)
	must(t, first(t.Context(), one, func(tx *store.Tx) error {
		go func() { done <- second(t.Context(), other, nothingMore) }()
		testwait.Until(t, "the second writer to end or wait", func() bool {
			waited = storetest.Blocks(t, one, tx)
			return waited || len(done) > 0
		})
		return nil
	}))
	must(t, <-done)
	return waited
}

func TestWritersOfTwoServersWaitOnlyForTheirOwnLock(t *testing.T) {
	t.Parallel()
	one, other := twoServers(t)
	writers := map[string]writer{
		"queue": queueWriter, "enrollment": enrollmentWriter, "upload": uploadWriter, "index": indexWriter,
		"host a": hostWriter("a", false), "host b": hostWriter("b", false), "whole job": hostWriter("a", true),
	}
	groups := [][]string{{"queue"}, {"enrollment"}, {"index", "whole job", "host a"}, {"index", "whole job", "host b"}}
	exclude := map[[2]string]bool{}
	for _, group := range groups {
		for _, first := range group {
			for _, second := range group {
				exclude[[2]string{first, second}] = true
			}
		}
	}

	for first := range writers {
		for second := range writers {
			if got, want := waitsFor(t, one, other, writers[first], writers[second]), exclude[[2]string{first, second}]; got != want {
				t.Errorf("%s waits for %s: got %v, want %v", second, first, got, want)
			}
		}
	}
}

func TestStatementTakesTheLockOfItsTable(t *testing.T) {
	t.Parallel()
	one, other := twoServers(t)
	update := func(do func(*store.Tx) error) writer {
		return func(ctx context.Context, db *store.DB, more func(*store.Tx) error) error {
			return db.Update(ctx, func(tx *store.Tx) error { return errors.Join(do(tx), more(tx)) })
		}
	}

	revoke := update(func(tx *store.Tx) error { _, err := tx.RevokeEnrollment(t.Context(), 1); return err })
	if !waitsFor(t, one, other, enrollmentWriter, revoke) {
		t.Error("a link was revoked during an enrollment")
	}
	cancel := update(func(tx *store.Tx) error { return tx.MarkRunCanceled(t.Context(), "run") })
	if !waitsFor(t, one, other, hostWriter("a", false), cancel) {
		t.Error("a run was marked as canceled while it may have been indexed")
	}
}

func TestLocksAreTakenInOrder(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db, err := storetest.Open(t, t.TempDir()+"/volant.db")
	must(t, err)
	defer db.Close() //nolint:errcheck // temporary

	err = db.UpdateIndex(ctx, func(tx *store.Tx) error {
		_, err := tx.EnsureHosts(ctx, []string{"a"}, time.Now())
		_ = tx.RevokeEnrollmentsBy(ctx, "ana") // the transaction must fail all the same
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "enrolled lock") {
		t.Errorf("expected an error about the enrolled lock, got %v", err)
	}
	if host, err := db.Host(ctx, "a"); host != nil || err != nil {
		t.Errorf("expected a rollback, got %v, %v", host, err)
	}
}

func TestUpdateHostsIsRepeatedWithTheLocksThatItNeeds(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db, _ := twoServers(t)
	addHost := func(tx *store.Tx, name string) error {
		_, err := tx.EnsureHosts(ctx, []string{name}, time.Now())
		return err
	}
	for name, c := range map[string]struct {
		do    func(*store.Tx) error
		calls int
	}{
		"its own host": {func(tx *store.Tx) error { return addHost(tx, "a") }, 1},
		"a new host":   {func(tx *store.Tx) error { return addHost(tx, "c") }, 1},
		"another host": {func(tx *store.Tx) error { return addHost(tx, "b") }, 2},
		"the queue":    {func(tx *store.Tx) error { return tx.ConfirmRelease(ctx, "infra", "site") }, 2},
		"both": {func(tx *store.Tx) error {
			return errors.Join(addHost(tx, "b"), tx.ConfirmRelease(ctx, "infra", "site"))
		}, 3},
	} {
		calls := 0
		must(t, db.UpdateHosts(ctx, store.HostScope{Hosts: []string{"a"}}, func(tx *store.Tx) error {
			calls++
			return errors.Join(tx.AddStatusChanges(ctx, []store.StatusChange{{Run: name}}), c.do(tx))
		}))
		rows := storetest.Value[int](t, db, "SELECT count(*) FROM status_changes WHERE run = $1", name)
		if calls != c.calls || rows != 1 {
			t.Errorf("%s: expected %d calls and 1 row, got %d and %d", name, c.calls, calls, rows)
		}
	}
}

// TestUpdateHostsOutlivesAConflict has two servers add the same rows in opposite orders.
func TestUpdateHostsOutlivesAConflict(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	one, other := twoServers(t)
	var bothAdded, done sync.WaitGroup
	bothAdded.Add(2)
	for db, hosts := range map[*store.DB][]string{one: {"x", "y"}, other: {"y", "x"}} {
		meet := sync.OnceFunc(func() { bothAdded.Done(); bothAdded.Wait() })
		done.Go(func() {
			err := db.UpdateHosts(ctx, store.HostScope{Hosts: hosts}, func(tx *store.Tx) error {
				_, firstErr := tx.EnsureHosts(ctx, hosts[:1], time.Now())
				meet()
				_, err := tx.EnsureHosts(ctx, hosts[1:], time.Now())
				return errors.Join(firstErr, err)
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	done.Wait()
	if hosts := storetest.Value[int](t, one, "SELECT count(*) FROM hosts"); hosts != 4 {
		t.Errorf("expected 4 hosts, got %d", hosts)
	}
}

// TestNoUpdateIsLost has every kind of transaction on two servers read and then write one host. It
// also has them count their commits.
func TestNoUpdateIsLost(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	one, other := twoServers(t)
	var order []int64 // the latest commit that each one has seen
	var mu sync.Mutex
	extend := func(tx *store.Tx) error {
		if _, err := tx.EnsureHosts(ctx, []string{"a"}, time.Now()); err != nil { // it locks the host
			return err
		}
		host, err := tx.Host(ctx, "a")
		if err != nil {
			return err
		}
		return tx.SetHostPackages(ctx, "", "a", host.Packages+".")
	}
	count := func(tx *store.Tx) error {
		tx.AtCommit(func(ctx context.Context) error {
			latest, err := tx.LatestCommit(ctx)
			mu.Lock()
			defer mu.Unlock()
			order = append(order, latest)
			return err
		})
		return nil
	}

	const rounds = 10
	writers := []writer{queueWriter, enrollmentWriter, indexWriter, hostWriter("a", false), hostWriter("b", false)}
	var done sync.WaitGroup
	for _, db := range []*store.DB{one, other} {
		for _, write := range writers {
			done.Go(func() {
				for range rounds {
					if err := errors.Join(write(ctx, db, extend), write(ctx, db, count)); err != nil {
						t.Error(err)
					}
				}
			})
		}
	}
	done.Wait()

	want := 2 * len(writers) * rounds
	if got := storetest.Value[int](t, one, "SELECT length(packages) FROM hosts WHERE name = 'a'"); got != want || len(order) != want {
		t.Errorf("expected %d updates and commits, got %d and %d", want, got, len(order))
	}
	for i := 1; i < len(order); i++ {
		if order[i] <= order[i-1] {
			t.Fatalf("a commit did not see the one before it: %v", order)
		}
	}
}
