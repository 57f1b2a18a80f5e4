package reconcile_test

import (
	"slices"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRemediesReadWhatHostsShareOnce(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := worktest.NewVersioned(t, "")
		r.RunWith(t, model.Options{}, "cc")
		r.RunWith(t, worktest.CheckOnly, "CC")
		ctx, reads := storetest.RecordReads(r.Ana, r.DB)
		sharedReads := func(hosts ...string) int {
			remedies, err := r.Reconciler.Remedies(ctx, "infra", "site", hosts, nil)
			if err != nil || len(remedies) != 1 || !remedies[0].Repeats() || !slices.Equal(remedies[0].Spec.Options.Hosts, hosts) {
				t.Fatalf("expected one repair of %q, got %+v and %v", hosts, remedies, err)
			}
			findsRunOfHost := func(query string) bool { return strings.Contains(query, "s.host = (SELECT id FROM hosts") }
			return len(slices.DeleteFunc(reads.Take(), findsRunOfHost))
		}

		sharedReads("web1") // fills the caches of the server
		if one, two := sharedReads("web1"), sharedReads("web1", "web2"); one == 0 || two != one {
			t.Errorf("expected as many reads for two hosts as for one, got %d and %d", two, one)
		}
	})
}
