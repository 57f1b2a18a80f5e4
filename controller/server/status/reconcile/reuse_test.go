package reconcile_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

var reuseSeeds = flag.Uint64("reuse.seeds", 2, "the number of histories of TestReusedPassLeavesNothingToAFullOne")

// hasTrouble leaves a few hosts unreachable, drifted, and waiting for their agents.
func (f *enrolledFleet) hasTrouble() {
	f.connect(false, "web0000")
	f.submit("site", model.Options{Check: true})
	f.endRuns(func(host string) byte {
		if outcome, troubled := map[string]byte{"web0000": record.Unreachable, "web0001": record.Changed}[host]; troubled {
			return outcome
		}
		return record.OK
	})
	f.enroll(true, "new")
	f.reconcileUntilQuiet()
}

func TestPassWithoutAChangeReadsNoHosts(t *testing.T) {
	hostTables := regexp.MustCompile(`\b(host_jobs|set_hosts|callers|watches|revisions)\b|body.* FROM (convergences|remediations)`)
	var rows, fullRows []int
	for _, hosts := range []int{5, 50} {
		storetest.Simulate(t, func(t *testing.T) {
			f := newEnrolledFleet(t, hosts)
			f.hasTrouble()
			*f.Clock = f.Clock.Add(35 * time.Second) // until all surveys are newer than the last arrival
			f.reconcileUntilQuiet()

			read := f.countRows(func() {
				f.connect(false, "web0002") // convergence does not wait for it
				*f.Clock = f.Clock.Add(10 * time.Second)
				f.Reconcile(t)
			})
			for _, query := range read.queries {
				if hostTables.MatchString(query) && query != "SELECT coalesce(max(made), 0) FROM callers" {
					t.Errorf("%d hosts: expected no query of hosts, got %s", hosts, query)
				}
			}
			f.forgetResults()
			rows, fullRows = append(rows, read.rows), append(fullRows, f.countRows(func() { f.Reconcile(t) }).rows)
			f.Work.Wait()
		})
	}
	t.Logf("rows read with 5 and 50 hosts: %v, and by a full pass: %v", rows, fullRows)
	if rows[1] != rows[0] || fullRows[1] <= fullRows[0] {
		t.Errorf("expected only a full pass to read more rows for more hosts, got %v and %v", rows, fullRows)
	}
}

func TestCopyOfEnrolledHostsReadsOnlyThoseThatChanged(t *testing.T) {
	var rows []int
	for _, hosts := range []int{5, 50} {
		storetest.Simulate(t, func(t *testing.T) {
			f := newEnrolledFleet(t, hosts)
			before, err := f.EnrolledDigest(t.Context())
			must(t, err)
			f.enroll(true, "new", "web0000")
			f.remove("web0001")

			var copied map[string]model.EnrolledHost
			rows = append(rows, f.countRows(func() { copied, err = f.EnrolledIn(t.Context(), "infra", nil) }).rows)
			stored, storedErr := f.DB.EnrolledHosts(t.Context())
			after, digestErr := f.EnrolledDigest(t.Context())
			must(t, err, storedErr, digestErr)
			differs := func(h model.EnrolledHost) bool { return !h.Agent.Equal(copied[h.Name].Agent) }
			if len(copied) != len(stored) || slices.ContainsFunc(stored, differs) || after == before {
				t.Errorf("expected the %d stored hosts and another digest, got %v", len(stored), slices.Sorted(maps.Keys(copied)))
			}
		})
	}
	if rows[1] != rows[0] {
		t.Errorf("expected as many rows for 50 hosts as for 5, got %v", rows)
	}
}

// forgetResults replaces the settings with equal ones, so that the next pass computes every part.
func (f *enrolledFleet) forgetResults() {
	same := settings.Defaults()
	same.Projects, same.Secrets, same.Groups = f.Settings.Projects, f.Settings.Secrets, f.Settings.Groups
	f.Settings.Replace(same)
}

// If a pass has reused a result wrongly, a full one finds something to store.
func TestReusedPassLeavesNothingToAFullOne(t *testing.T) {
	for seed := range *reuseSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				f := newEnrolledFleet(t, 4)
				random := rand.New(rand.NewPCG(seed, 0))
				var history []string
				for range 30 {
					history = append(history, f.changeAtRandom(random))
					f.reconcileUntilQuiet()

					f.forgetResults()
					if changed := f.pass(); len(changed) > 0 {
						t.Fatalf("expected a full pass to change nothing, got %q after %q", changed, history)
					}
				}
			})
		})
	}
}

// changeAtRandom changes one input of the reconciler, and says which.
func (f *enrolledFleet) changeAtRandom(random *rand.Rand) string {
	ctx := f.T.Context()
	host := fmt.Sprintf("web%04d", 1+random.IntN(5))
	job := []string{"site", "app", "tools"}[random.IntN(3)]
	often := random.IntN(3) > 0

	switch n := random.IntN(20); n {
	case 0, 1, 2:
		f.enroll(often, host)
		return fmt.Sprintf("%s enrolls, selected: %t", host, often)
	case 3:
		f.remove(host)
		return host + " is removed"
	case 4, 5, 6:
		f.connect(often, host)
		return fmt.Sprintf("%s is online: %t", host, often)
	case 7, 8, 9:
		if n == 7 {
			f.submit(job, model.Options{Check: often})
		}
		outcomes := []byte{record.OK, record.OK, record.Changed, record.Failed, record.Unreachable}
		outcome := outcomes[random.IntN(len(outcomes))]
		f.endRuns(func(name string) byte {
			if name == "web0000" {
				return record.OK
			}
			return outcome
		})
		return fmt.Sprintf("runs end with %c", outcome)
	case 10:
		var pause *model.Pause
		if !often {
			pause = &model.Pause{Who: "carla", Reason: "An incident."}
		}
		f.update(func(ctx context.Context, tx *store.Tx) error { return tx.SetPause(ctx, pause) })
		return fmt.Sprintf("paused: %t", !often)
	case 11:
		key := model.FindingKey{State: model.HostDrifted, Job: "infra/site", Task: "Write", Hosts: []string{host}}
		f.update(func(ctx context.Context, tx *store.Tx) error {
			return tx.AddMark(ctx, &model.Mark{Key: key, At: *f.Clock, Until: f.Clock.Add(time.Minute)})
		})
		return host + " is silenced"
	case 12:
		down := model.WatchStatus{Project: "infra", Job: "tools", Host: host, Problem: "Down.", Unreachable: true, Updated: *f.Clock}
		f.update(func(ctx context.Context, tx *store.Tx) error { return tx.PutWatchStatus(ctx, &down) })
		return host + " is lost to its listener"
	case 13:
		other := reconcile.New(f.Requests)
		for range 2 { // the first one starts its surveys
			_, err := other.Pass(ctx)
			must(f.T, err)
			f.Work.Wait()
		}
		if !often {
			f.Reconciler = other
		}
		return fmt.Sprintf("another server decides, and stays: %t", !often)
	}

	// All but the last are shorter than the time after which any result is computed again.
	times := []time.Duration{time.Second, 3 * time.Second, 16 * time.Second, 35 * time.Second, 70 * time.Second, 9 * time.Minute, -5 * time.Second, 25 * time.Hour}
	d := times[random.IntN(len(times))]
	*f.Clock = f.Clock.Add(d)
	return fmt.Sprint(d, " pass")
}
