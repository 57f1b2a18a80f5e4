package live_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/live"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// node is the part of a server that deals with records.
type node struct {
	*runindex.History
	*live.Watcher
	t    *testing.T
	db   *store.DB
	dir  string
	stop func() // it tells nobody, as if the server were killed
}

const lease = 3 * time.Second

func startNode(t *testing.T, url, dir string) *node {
	t.Helper()
	if dir == "" {
		dir = filepath.Join(t.TempDir(), "records")
	}
	n := &node{t: t, db: storetest.Connect(t, url), dir: dir}
	n.History = runindex.New(n.db, record.Dir(dir))
	n.Archive().Lease = lease
	n.Watcher = live.New(n.History, slog.New(slog.NewTextHandler(t.Output(), nil)))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- n.Watch(ctx) }() // ends with stop
	n.stop = sync.OnceFunc(func() {
		cancel()
		must(t, errors.Join(<-done, n.Archive().Close()))
	})
	t.Cleanup(n.stop)
	<-n.Ready()
	return n
}

// lists waits until the index has a run in a state.
func (n *node) lists(id string, state record.State) {
	n.t.Helper()
	testwait.Until(n.t, id+" to be listed as "+string(state), func() bool {
		runs, err := n.db.RunsByIDPrefix(n.t.Context(), id, 1)
		return err == nil && len(runs) == 1 && runs[0].State == state
	})
}

// follows waits until the live view of a run has so many tasks.
func (n *node) follows(id string, tasks int) {
	n.t.Helper()
	testwait.Until(n.t, id+" to be followed", func() (is bool) {
		if run := n.Get(id); run != nil {
			run.View(func(r *record.Report, _ uint64) { is = len(r.Tasks) == tasks })
		}
		return is
	})
}

// has compares the record that n reads with a file.
func (n *node) has(id, original string) {
	n.t.Helper()
	dir, err := n.Record(n.t.Context(), id)
	must(n.t, err)
	got, err := os.ReadFile(dir.Path(id))
	want, werr := os.ReadFile(record.Dir(original).Path(id))
	must(n.t, errors.Join(err, werr))
	if !bytes.Equal(got, want) {
		n.t.Errorf("%s has %d bytes, and the original %d", id, len(got), len(want))
	}
}

func changing(hosts ...string) sample.Run {
	task := sample.Task{Name: "Größe \x00 \xff", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Changed} }}
	return sample.Run{Hosts: hosts, Tasks: []sample.Task{task, task}, Facts: func(string) map[string]string { return map[string]string{"kernel": "6.1"} }}
}

// TestRunOfDeadServerIsFollowed follows a run of another server, which dies and comes back.
func TestRunOfDeadServerIsFollowed(t *testing.T) {
	t.Parallel()
	url := storetest.MigratedURL(t)
	a, b := startNode(t, url, ""), startNode(t, url, "")
	var long strings.Builder
	for range 300 {
		long.WriteString(rand.Text())
	}
	run, err := sample.Begin(a.dir, changing("web1", "odd\x00\xff", long.String()))
	must(t, err)
	id := run.ID()
	run.Step()
	b.follows(id, 2)
	b.lists(id, record.StateRunning)

	a.stop()
	b.lists(id, record.StateInterrupted)
	testwait.Until(t, "the live view to end", func() bool { return b.Get(id) == nil })
	if r, err := b.Report(t.Context(), id); err != nil || r.State != record.StateInterrupted || len(r.Tasks) != 2 {
		t.Fatalf("without its server: %+v, %v", r, err)
	}

	a = startNode(t, url, a.dir)
	b.lists(id, record.StateRunning)
	run.Step()
	b.follows(id, 3)
	must(t, run.End())
	b.lists(id, record.StateChanged)
	b.has(id, a.dir)
	if h, err := b.Host(t.Context(), "web1"); err != nil || h.Facts == nil || h.Kernel != "6.1" {
		t.Errorf("facts on the other server: %+v, %v", h, err)
	}
	if found, err := b.Search(t.Context(), "GRÖß"); err != nil || len(found.Findings) == 0 {
		t.Errorf("search: %+v, %v", found, err)
	}
}

// TestFindAfterEnd: once the index says that a run has ended, no server shows it as running.
func TestFindAfterEnd(t *testing.T) {
	t.Parallel()
	url := storetest.MigratedURL(t)
	a, b := startNode(t, url, ""), startNode(t, url, "")
	run, err := sample.Begin(a.dir, changing("web1"))
	must(t, err)
	a.follows(run.ID(), 1)
	b.follows(run.ID(), 1)
	must(t, errors.Join(run.End(), a.Add(t.Context(), run.ID())))
	if a.Find(t.Context(), run.ID()) != nil || b.Find(t.Context(), run.ID()) != nil {
		t.Error("expected no live view of a run that has ended")
	}
}

// TestOutage ends, starts and continues runs while PostgreSQL is down for longer than a lease.
func TestOutage(t *testing.T) {
	t.Parallel()
	pg := storetest.Start(t)
	url := pg.Database(t)
	a, b := startNode(t, url, ""), startNode(t, url, "")
	ends, err := sample.Begin(a.dir, changing("web1"))
	must(t, err)
	goesOn, err := sample.Begin(a.dir, changing("web2"))
	must(t, err)
	b.follows(ends.ID(), 1)
	b.follows(goesOn.ID(), 1)
	view := b.Get(goesOn.ID())

	pg.Stop(t)
	goesOn.Step()
	must(t, ends.End())
	whole, err := sample.Write(a.dir, changing("web3"))
	must(t, err)
	a.has(whole, a.dir)
	if _, err := b.Record(t.Context(), whole); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a record that may exist: %v", err)
	}
	time.Sleep(lease) // the duration of the outage
	pg.Resume(t)

	b.lists(ends.ID(), record.StateOK)
	b.lists(whole, record.StateChanged)
	b.follows(goesOn.ID(), 2)
	if b.Get(goesOn.ID()) != view {
		t.Error("the outage interrupted a run")
	}
	b.has(ends.ID(), a.dir)
	b.has(whole, a.dir)
	must(t, goesOn.End())
}

// TestSegmentsMayReachAnyServer sends each segment of a record to another server.
func TestSegmentsMayReachAnyServer(t *testing.T) {
	t.Parallel()
	url, laptop := storetest.MigratedURL(t), t.TempDir()
	nodes := []*node{startNode(t, url, ""), startNode(t, url, "")}
	id, err := sample.Write(laptop, changing("web1"))
	must(t, err)
	r, err := record.Open(record.Dir(laptop).Path(id))
	must(t, err)
	first, err := r.Segments(0, 1)
	must(t, err)
	rest, err := r.Segments(int64(len(first)), 1<<20)
	must(t, errors.Join(err, r.Close()))

	size, _, err := nodes[0].Archive().Receive(t.Context(), id, "ana", 0, first)
	must(t, err)
	if nodes[1].Find(t.Context(), id) == nil {
		t.Error("the other server does not have the run at once")
	}
	_, _, err = nodes[1].Archive().Receive(t.Context(), id, "ana", 0, first)
	if refused, ok := errors.AsType[*record.Refused](err); !ok || refused.Size != size {
		t.Errorf("sent twice: %v", err)
	}
	if _, _, err := nodes[1].Archive().Receive(t.Context(), id, "ben", size, rest); err == nil {
		t.Error("somebody else added to the record")
	}
	_, _, err = nodes[1].Archive().Receive(t.Context(), id, "ana", size, rest)
	must(t, err)
	nodes[0].lists(id, record.StateChanged)
	nodes[0].has(id, laptop)

	storetest.Exec(t, nodes[0].db, "UPDATE runs SET state = 'marked'")
	must(t, errors.Join(nodes[0].Add(t.Context(), id), nodes[1].Add(t.Context(), id)))
	nodes[0].lists(id, "marked") // nobody has indexed it again
	must(t, nodes[1].Reindex(t.Context(), func(int, int) {}))
	nodes[0].lists(id, record.StateChanged)

	must(t, nodes[0].Forget(t.Context(), id))
	if _, err := nodes[1].Record(t.Context(), id); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after it was removed: %v", err)
	}
}
