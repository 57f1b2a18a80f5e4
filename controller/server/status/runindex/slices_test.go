package runindex_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

const slicedJob = "infra/site"

// servers returns the indexes of several servers that share a PostgreSQL database.
func servers(t *testing.T, count int) (all []*fixture) {
	t.Helper()
	url, next := storetest.MigratedURL(t), time.Now().Add(-time.Hour).Truncate(time.Second)
	for i := range count {
		f := &fixture{t: t, db: storetest.Connect(t, url), next: next.Add(time.Duration(i) * time.Second)}
		f.History = runindex.New(f.db, record.Dir(t.TempDir()+"/records"))
		all = append(all, f)
	}
	return all
}

// writeSlice writes the record and the request of a run of slicedJob on some hosts of an inventory.
// Hosts whose names end in 1 are changed, and those whose names end in 2 are unreachable.
func (f *fixture) writeSlice(hosts, inventory []string, check bool) string {
	f.t.Helper()
	ctx := f.t.Context()
	q := &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "site"}, State: model.RequestFinished, Requested: f.next}
	q.Options.Check, q.Options.Hosts = check, hosts[:1]
	if err := f.db.Update(ctx, func(tx *store.Tx) error { return tx.AddRequest(ctx, q) }); err != nil {
		f.t.Fatal(err)
	}

	f.next = f.next.Add(time.Minute)
	ends, variables := map[byte]sample.Outcome{'1': changed, '2': lost}, map[string]string{}
	machines := map[string]string{}
	for _, host := range hosts {
		machines[host] = "machine of " + host
	}
	for _, host := range inventory {
		variables[host] = "v"
	}
	id, err := sample.Write(string(f.Records()), sample.Run{
		Job: slicedJob, Request: q.ID, Begun: f.next, Check: check, Limit: "slice", Hosts: hosts, AllHosts: inventory, Variables: variables,
		Facts: func(host string) map[string]string { return map[string]string{"kernel": "6.1", "hostname": host} },
		Tasks: []sample.Task{{Name: "Configure", On: func(host string) sample.Outcome { return ends[host[len(host)-1]] }}},
		Lines: []record.Line{&record.Reads{Machines: machines}},
	})
	if err != nil {
		f.t.Fatal(err)
	}
	storetest.Exec(f.t, f.db, "UPDATE requests SET run = $1, begun = $2 WHERE id = $3", id, f.next.UnixMilli(), q.ID)
	return id
}

func (f *fixture) add(id string) {
	f.t.Helper()
	if err := f.Add(f.t.Context(), id); err != nil {
		f.t.Error(err)
	}
}

// summary returns the statuses of hosts, and how many rows the index has.
func (f *fixture) summary() []string {
	f.t.Helper()
	lines := storetest.Column[string](f.t, f.db, `SELECT o.name || ' ' || h.state || ' ' || h.machine || ' ' || o.kernel
		FROM host_jobs h JOIN hosts o ON o.id = h.host ORDER BY o.name`)
	for _, table := range []string{"hosts", "jobs", "runs", "texts", "findings", "host_sets", "set_hosts", "status_changes", "job_tasks"} {
		lines = append(lines, fmt.Sprint(table, " ", storetest.Value[int](f.t, f.db, "SELECT count(*) FROM "+table)))
	}
	return append(lines, fmt.Sprint("latest run ", storetest.Value[bool](f.t, f.db, "SELECT run = (SELECT max(id) FROM runs) FROM jobs")))
}

func TestSliceIsIndexedWhileOtherTransactionsAreOpen(t *testing.T) {
	t.Parallel()
	ctx, all, inventory := t.Context(), servers(t, 2), sample.Names("web", 8)
	one, other := all[0], all[1]
	one.add(one.writeSlice(inventory[4:], inventory, false))
	other.add(other.writeSlice(inventory[:4], inventory, false))

	for name, begin := range map[string]func(func(*store.Tx) error) error{
		"the queue":  func(do func(*store.Tx) error) error { return one.db.Update(ctx, do) },
		"enrollment": func(do func(*store.Tx) error) error { return one.db.UpdateEnrolled(ctx, do) },
		"another slice": func(do func(*store.Tx) error) error {
			return one.db.UpdateHosts(ctx, store.HostScope{Hosts: inventory[4:], Job: slicedJob}, do)
		},
	} {
		check, done := other.writeSlice(inventory[:4], inventory, true), make(chan error, 1)
		err := begin(func(tx *store.Tx) error {
			go func() { done <- other.Add(ctx, check) }()
			testwait.Until(t, "the slice to be indexed", func() bool {
				if storetest.Blocks(t, one.db, tx) {
					t.Errorf("the slice waits for %s", name)
					return true
				}
				return len(done) > 0
			})
			return nil
		})
		if addErr := <-done; err != nil || addErr != nil {
			t.Fatalf("beside %s: %v, %v", name, err, addErr)
		}
	}
	one.expectStatus("after the checks", slicedJob, "web1", model.HostDrifted)
}

func TestConcurrentSlicesGiveTheSameIndex(t *testing.T) {
	t.Parallel()
	inventory := sample.Names("web", 36)
	index := func(concurrently bool) []string {
		all := servers(t, 3)
		for round, check := range []bool{false, true, true} {
			var done sync.WaitGroup
			hosts := slices.Concat(inventory[round:], inventory[:round]) // each round has other slices
			for i, f := range all {
				id := f.writeSlice(hosts[12*i:12*(i+1)], inventory, check)
				if concurrently {
					done.Go(func() { f.add(id) })
				} else {
					f.add(id)
				}
			}
			done.Wait()
		}
		return all[0].summary()
	}

	want := index(false)
	if !slices.Contains(want, "web11 drifted machine of web11 6.1") {
		t.Fatalf("expected web11 to have drifted: %q", want)
	}
	if diff := cmp.Diff(want, index(true)); diff != "" {
		t.Error(diff)
	}
}

func TestSliceDoesNotReadOtherHosts(t *testing.T) {
	measure := func(others int) (allocations float64) {
		f, own, rest := newFixture(t), sample.Names("web", 12), sample.Names("db", others)
		for _, check := range []bool{false, true} {
			f.add(f.writeSlice(own, own, check))
			f.add(f.writeSlice(rest, rest, check))
		}
		f.expectStatus("after a check", slicedJob, "web1", model.HostDrifted)

		next := []string{f.writeSlice(own, own, true), f.writeSlice(own, own, true), f.writeSlice(own, own, false), f.writeSlice(own, own, true)}
		return testing.AllocsPerRun(len(next)-1, func() {
			f.add(next[0])
			next = next[1:]
		})
	}
	few, many := measure(12), measure(400)
	t.Logf("%.0f allocations beside 12 hosts, and %.0f beside 400", few, many)
	if many > 1.1*few {
		t.Error("the cost of a slice grows with the other hosts")
	}
}

func TestSliceStoresOnlyItsOwnVariables(t *testing.T) {
	f, inventory := newFixture(t), sample.Names("web", 4)
	id := f.writeSlice(inventory[:2], inventory, true)
	f.add(id)
	stored := storetest.Value[string](t, f.db, "SELECT body FROM contents JOIN runs ON digest = host_variables WHERE id = $1", id)
	if !strings.Contains(stored, "web1") || strings.Contains(stored, "web3") {
		t.Errorf("expected the digests of web1 and web2, got %s", stored)
	}
}

func TestRemovedHostLeavesJobWhicheverServerHadItsLastRun(t *testing.T) {
	f := newFixture(t)
	// on writes a run of a server, and returns it as a slice.
	on := func(server, limit string, hosts ...string) model.Stage {
		q := &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "site"}, State: model.RequestFinished, Requested: f.next}
		if err := f.db.Update(t.Context(), func(tx *store.Tx) error { return tx.AddRequest(t.Context(), q) }); err != nil {
			t.Fatal(err)
		}
		id := f.run(sample.Run{
			Job: slicedJob, Request: q.ID, Inventory: "/var/lib/" + server + "/enrolled.yml", Limit: limit, Hosts: hosts,
			Tasks: []sample.Task{{Name: "Configure", On: func(string) sample.Outcome { return changed }}},
		})
		storetest.Exec(t, f.db, "UPDATE requests SET run = $1 WHERE id = $2", id, q.ID)
		return model.Stage{Attempts: []model.Attempt{{Request: q.ID}}}
	}

	on("a", "", "web1", "web2", "web3")
	p := &model.Pipeline{Stages: []model.Stage{on("b", "web1", "web1"), on("c", "web2", "web2")}}
	f.expectStatus("before the slices have ended", slicedJob, "web3", model.HostInSync)
	if err := f.db.Update(t.Context(), func(tx *store.Tx) error { return tx.SaveCompleteSlices(t.Context(), p) }); err != nil {
		t.Fatal(err)
	}
	f.expectStatus("after the slices", slicedJob, "web1", model.HostInSync)
	f.expectStatus("after the slices", slicedJob, "web2", model.HostInSync)
	f.expectStatus("after the slices", slicedJob, "web3", "")

	on("a", "", "web1")
	f.expectStatus("after a run without slices", slicedJob, "web2", "")
}
