package store_test

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

func TestRevisionQueriesAboutSomeHosts(t *testing.T) {
	t.Parallel()
	for engine, open := range map[string]func(*testing.T) *store.DB{
		"SQLite": func(t *testing.T) *store.DB {
			db, err := storetest.OpenFile(t, t.TempDir()+"/volant.db")
			must(t, err)
			t.Cleanup(func() { must(t, db.Close()) })
			return db
		},
		"PostgreSQL": func(t *testing.T) *store.DB { return storetest.Connect(t, storetest.MigratedURL(t)) },
	} {
		t.Run(engine, func(t *testing.T) {
			ctx, db := t.Context(), open(t)
			var ids []int64
			var job, set int64
			must(t, db.UpdateIndex(ctx, func(tx *store.Tx) error {
				var hostsErr, jobErr, setErr error
				ids, hostsErr = tx.EnsureHosts(ctx, []string{"a", "b", "c"}, time.Now())
				job, jobErr = tx.SaveJobRun(ctx, &store.IndexedRun{Run: model.Run{Job: "infra/site"}})
				set, setErr = tx.AddHostSet(ctx, "digest", ids)
				return errors.Join(hostsErr, jobErr, setErr, tx.SaveCompleteRun(ctx, job, "", time.UnixMilli(2)))
			}))
			// The complete run had only c.
			storetest.Exec(t, db, `INSERT INTO host_jobs (job, host, state, since, at, run)
				SELECT CAST($1 AS BIGINT), id, 'ok', 0, CASE WHEN name = 'c' THEN 2 ELSE 1 END, '' FROM hosts`, job)
			expect := func(want any) func(any, error) {
				return func(got any, err error) {
					t.Helper()
					must(t, err)
					if diff := cmp.Diff(want, got); diff != "" {
						t.Error(diff)
					}
				}
			}

			expect(map[string]bool{"a": true, "b": true})(db.FormerHosts(ctx, "infra/site"))
			expect(map[string]bool{"b": true})(db.FormerHost(ctx, "infra/site", "b"))
			expect(map[string]bool{})(db.FormerHost(ctx, "infra/site", "c"))
			expect(map[string]bool{"b": true})(db.FormerHostsAmong(ctx, "infra/site", ids[1:]))
			expect(map[int]string{0: "a", 1: "b", 2: "c"})(db.HostSetNames(ctx, set))
			expect(map[int]string{1: "b"})(db.HostSetName(ctx, set, "b"))
			expect(map[int]int64{1: ids[1], 2: ids[2]})(db.HostSetPlaces(ctx, set, ids[1:]))
			expect(map[int]int64{})(db.HostSetPlaces(ctx, set, store.Among{}))
		})
	}
}
