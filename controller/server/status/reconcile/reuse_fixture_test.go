package reconcile_test

import (
	"context"
	"crypto/ed25519"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/executor"
	"volant/internal/jobenv"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// enrolledJobs use every part of a pass of the reconciler.
const enrolledJobs = `jobs:
  site:
    playbook: site.yml
    inventory: volant.enrolled
    converge: true
    remediate: {grace: 1m}
    schedules: [{every: 24h, catch_up: 7d}]
  app: {playbook: site.yml, inventory: volant.enrolled, converge: true, after: [site], windows: ["sat 02:00-02:30 UTC"]}
  tools: {playbook: site.yml, inventory: volant.enrolled, watch: true}
`

// enrolledFleet is a server with enrolledJobs, which have run on its first hosts.
type enrolledFleet struct {
	*worktest.Rig
	executor.System
	ana context.Context //nolint:containedctx // it names the user

	mu        sync.Mutex
	selected  []string             // by the plays
	connected map[string]time.Time // replaced with each change
}

func newEnrolledFleet(t *testing.T, hosts int) *enrolledFleet {
	t.Helper()
	e, ana, now := worktest.InDirectory(t, enrolledJobs)
	*now = now.AddDate(100, 0, 0) // departures expire by the real clock
	for now.Weekday() != time.Saturday {
		*now = now.AddDate(0, 0, 1)
	}
	f := &enrolledFleet{Rig: worktest.NewRig(t, e, now), System: e.Executor.System, ana: ana}
	e.Executor.System = f
	e.Connected = func() map[string]time.Time { return f.connected }

	var names []string
	for i := range hosts {
		names = append(names, fmt.Sprintf("web%04d", i))
	}
	f.enroll(true, names...)
	f.connect(true, names...)
	for _, job := range []string{"site", "app", "tools"} {
		f.submit(job, model.Options{})
		f.endRuns(func(string) byte { return record.OK })
	}
	f.reconcileUntilQuiet()
	return f
}

// Start implements executor.System. It answers listings.
func (f *enrolledFleet) Start(cmd *exec.Cmd, files *osuser.Files) (func() error, error) {
	if !slices.Contains(cmd.Args, "--list-hosts") {
		return f.System.Start(cmd, files)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	text, err := json.Marshal(record.Listing{Hosts: f.selected})
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(cmd.Stdout, "hosts (%d):\n%s\n%s%s\n", len(f.selected), strings.Join(f.selected, "\n"), jobenv.ListingMark, text)
	cmd.Process = &os.Process{Pid: math.MaxInt32}
	return func() error { return nil }, files.Close()
}

func (f *enrolledFleet) update(do func(context.Context, *store.Tx) error) {
	f.T.Helper()
	must(f.T, f.DB.Update(f.T.Context(), func(tx *store.Tx) error { return do(f.T.Context(), tx) }))
}

// enroll adds hosts, or replaces their machines.
func (f *enrolledFleet) enroll(selected bool, names ...string) {
	f.T.Helper()
	f.remove(names...)
	f.update(func(ctx context.Context, tx *store.Tx) error {
		for _, name := range names {
			key, _, err := ed25519.GenerateKey(nil)
			must(f.T, err, tx.AddEnrolledHost(ctx, model.EnrolledHost{Name: name, Agent: key, Seen: *f.Clock, Jobs: []string{"infra/site", "infra/app"}}))
		}
		return nil
	})
	f.mu.Lock()
	defer f.mu.Unlock()
	if selected {
		f.selected = slices.Sorted(slices.Values(slices.Concat(f.selected, names)))
	}
}

func (f *enrolledFleet) remove(names ...string) {
	f.T.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.update(func(ctx context.Context, tx *store.Tx) error {
		for _, name := range names {
			_, err := tx.RemoveEnrolledHost(ctx, name, *f.Clock)
			must(f.T, err)
		}
		return nil
	})
	f.selected = model.Without(f.selected, names)
	f.Inventories.Add(1)
}

func (f *enrolledFleet) connect(online bool, names ...string) {
	connected := map[string]time.Time{}
	maps.Copy(connected, f.connected)
	for _, name := range names {
		delete(connected, name)
		if online {
			connected[name] = *f.Clock
		}
	}
	f.connected = connected
}

func (f *enrolledFleet) submit(job string, o model.Options) {
	f.T.Helper()
	if _, err := f.Requests.Submit(f.ana, "infra", job, o, ""); model.Refusal(err) == "" {
		must(f.T, err)
	}
}

// endRuns starts the requests that can start, and ends their runs.
func (f *enrolledFleet) endRuns(outcome func(host string) byte) {
	f.T.Helper()
	f.Settle()
	running, err := f.DB.RunningRequests(f.T.Context())
	must(f.T, err)
	for _, q := range running {
		*f.Clock = f.Clock.Add(time.Second)
		run := sample.Run{
			Begun: *f.Clock, Job: q.FullName(), Request: q.ID, Check: q.Options.Check, Hosts: f.selected,
			Tasks: []sample.Task{{Name: "Write", On: func(host string) sample.Outcome { return sample.Outcome{Is: outcome(host)} }}},
		}
		if q.Options.Hosts != nil {
			run.Hosts, run.Limit = q.Options.Hosts, strings.Join(q.Options.Hosts, ",")
		}
		id, err := sample.Write(string(f.History.Records()), run)
		must(f.T, err, f.History.Add(f.T.Context(), id))
	}
	f.Settle()
}

// stamps differs after each write to the database.
func (f *enrolledFleet) stamps() []string {
	f.T.Helper()
	return storetest.Column[string](f.T, f.DB, "SELECT name || ' ' || CAST(stamp AS TEXT) FROM table_stamps ORDER BY name")
}

// pass makes a pass, waits for its surveys, and returns the tables that it has changed.
func (f *enrolledFleet) pass() []string {
	f.T.Helper()
	before := f.stamps()
	f.Reconcile(f.T)
	f.Work.Wait()
	return model.Without(f.stamps(), slices.Sorted(slices.Values(before)))
}

// reconcileUntilQuiet makes passes until three in a row have changed nothing, since the result of a
// survey takes one pass to reach its job, and another to reach the other jobs.
func (f *enrolledFleet) reconcileUntilQuiet() {
	f.T.Helper()
	for quiet := 0; quiet < 3; quiet++ {
		if len(f.pass()) > 0 {
			quiet = -1
		}
	}
}

// rowCounter counts the rows of the queries outside transactions.
type rowCounter struct {
	*sql.DB
	mu      sync.Mutex
	rows    int
	queries []string
}

// countRows returns what some work reads.
func (f *enrolledFleet) countRows(work func()) *rowCounter {
	read, _ := f.DB.PoolsForTests()
	c := &rowCounter{DB: read}
	f.DB.ReadThroughForTests(c)
	defer f.DB.ReadThroughForTests(read)
	work()
	return c
}

// QueryContext counts the rows of a query, and runs it.
func (c *rowCounter) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	var rows int
	if err := c.QueryRowContext(ctx, "SELECT count(*) FROM ("+query+") AS counted", args...).Scan(&rows); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rows += rows
	c.queries = append(c.queries, query)
	return c.DB.QueryContext(ctx, query, args...)
}
