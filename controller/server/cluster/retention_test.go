package cluster

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

func TestTheLongestRetentionOfTheServersApplies(t *testing.T) {
	url, ctx := storetest.MigratedURL(t), t.Context()
	old, err := join(t, url, t.TempDir(), "key")
	must(t, err)
	added, err := join(t, url, t.TempDir(), "another key")
	must(t, err)
	expect := func(m *Member, own, want record.Keep) {
		t.Helper()
		var got record.Keep
		must(t, m.DB.Update(ctx, func(tx *store.Tx) (err error) {
			got, err = tx.ShareRetention(ctx, m.ID, own)
			return err
		}))
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("retention (-want +got):\n%s", diff)
		}
	}
	long := record.Keep{Results: 9 * time.Hour, Runs: 9 * time.Hour, Size: 1}
	short := record.Keep{Results: time.Hour, Runs: 2 * time.Hour, Size: 5}
	expect(old, long, long)
	expect(added, short, record.Keep{Results: long.Results, Runs: long.Runs, Size: short.Size})
	expect(old, short, short)
}
