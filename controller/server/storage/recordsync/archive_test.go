package recordsync_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/recordsync"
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

func twoServers(t *testing.T) (a, b *runindex.History) {
	t.Parallel()
	db := storetest.Connect(t, storetest.URL(t))
	return runindex.New(db, record.Dir(filepath.Join(t.TempDir(), "records"))), runindex.New(db, record.Dir(filepath.Join(t.TempDir(), "records")))
}

// add writes and indexes a run that ended some time ago.
func add(t *testing.T, h *runindex.History, age time.Duration) string {
	t.Helper()
	at := time.Now().Add(-age)
	id, err := sample.Write(string(h.Records()), sample.Run{Begun: at, Hosts: []string{"web1"}, Tasks: []sample.Task{
		{Name: "Configure", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Failed, Message: "no space"} }},
	}})
	must(t, errors.Join(err, os.Chtimes(h.Records().Path(id), at, at), h.Add(t.Context(), id)))
	return id
}

// results counts those of a record; -1 if there is no record.
func results(t *testing.T, h *runindex.History, id string) (n int) {
	t.Helper()
	dir, err := h.Record(t.Context(), id)
	if errors.Is(err, fs.ErrNotExist) {
		return -1
	}
	must(t, err)
	_, err = dir.Each(id, func(*record.TaskReport, *record.Result) { n++ })
	must(t, err)
	return n
}

func TestCleanAppliesRetention(t *testing.T) {
	a, b := twoServers(t)
	const day = 24 * time.Hour
	recent := add(t, a, time.Hour)
	want := map[string]int{recent: 1, add(t, a, 100*day): 0, add(t, a, 500*day): -1}
	for id := range want {
		results(t, b, id) // its copy is outdated afterwards
	}
	keep := record.Keep{Results: 90 * day, Size: 1 << 30, Runs: 400 * day}
	var all sync.WaitGroup
	var errs [2]error
	for i, h := range []*runindex.History{a, b} {
		all.Go(func() { errs[i] = h.Clean(t.Context(), keep, time.Now()) })
	}
	all.Wait()
	must(t, errors.Join(errs[:]...))
	for id, n := range want {
		if x, y := results(t, a, id), results(t, b, id); x != n || y != n {
			t.Errorf("%s has %d and %d results, want %d", id, x, y, n)
		}
	}
	keep.Size = 1
	must(t, b.Clean(t.Context(), keep, time.Now()))
	if n := results(t, a, recent); n != 0 {
		t.Errorf("%d results beyond the size", n)
	}
	if pending, err := a.Stale(t.Context()); err != nil || len(pending) > 0 {
		t.Errorf("to upload again: %v, %v", pending, err)
	}
}

// TestRemoved: the server that has the file does not bring a removed record back, but an import does.
func TestRemoved(t *testing.T) {
	a, b := twoServers(t)
	id := add(t, a, time.Hour)
	path := a.Records().Path(id)
	body, err := os.ReadFile(path)
	must(t, errors.Join(err, b.Forget(t.Context(), id)))
	if err := a.Add(t.Context(), id); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("indexing it again: %v", err)
	}
	if _, err := os.Stat(path); err == nil {
		t.Error("the file stays")
	}
	must(t, errors.Join(os.WriteFile(path, body, 0o600), os.Chtimes(path, time.Now(), time.Now()), a.Add(t.Context(), id)))
	if n := results(t, b, id); n != 1 {
		t.Errorf("%d results after the import", n)
	}
}

func TestOtherRecordOfSameNameIsRefused(t *testing.T) {
	a, b := twoServers(t)
	id := add(t, a, time.Hour)
	_, err := sample.Write(string(b.Records()), sample.Run{ID: id, Hosts: sample.Names("db", 300)})
	must(t, err)
	if err := b.Add(t.Context(), id); !errors.Is(err, recordsync.ErrUnusable) {
		t.Errorf("another record of the name: %v", err)
	}
	for _, name := range []string{"", "../records/" + id, "a\x00", "\xff"} {
		if n := results(t, a, name); n != -1 {
			t.Errorf("%q is found", name)
		}
	}
}

// TestResumedRunReplacesTruncatedEnd uploads a record in several batches. A resumed run replaces its torn end.
func TestResumedRunReplacesTruncatedEnd(t *testing.T) {
	a, b := twoServers(t)
	id := add(t, a, time.Hour)
	whole, err := os.ReadFile(a.Records().Path(id))
	must(t, err)
	segment := func(size int) []byte {
		noise := make([]byte, size)
		rand.Read(noise)
		return zstd.EncodeTo(nil, noise)
	}
	for _, more := range [][]byte{append(segment(4<<20), segment(1<<20)...), segment(100)} {
		whole = append(whole, more...)
		must(t, os.WriteFile(a.Records().Path(id), append(bytes.Clone(whole), segment(1000)[:500]...), 0o600))
		_, err := a.Archive().Locate(t.Context(), id)
		must(t, err)
		at, err := b.Archive().Locate(t.Context(), id)
		must(t, err)
		if got, err := os.ReadFile(at.Dir.Path(id)); err != nil || at.Running || !bytes.Equal(got, whole) {
			t.Errorf("%d of %d bytes, running: %v, %v", len(got), len(whole), at.Running, err)
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	a, b := twoServers(t)
	b.Archive().CacheSize, b.Archive().Lease = 100<<10, 0
	first, second := add(t, a, time.Hour), add(t, a, time.Minute)
	results(t, b, first)
	cache, err := b.Record(t.Context(), second)
	must(t, errors.Join(err, b.Archive().Trim()))
	if ids, err := cache.IDs(); err != nil || len(ids) != 1 || ids[0] != second {
		t.Errorf("in the cache: %v, %v", ids, err)
	}
	if n := results(t, b, first); n != 1 {
		t.Errorf("%d results after it left the cache", n)
	}
}

// TestRecordOfDeadServerIsIndexed has no server send a notification.
func TestRecordOfDeadServerIsIndexed(t *testing.T) {
	a, b := twoServers(t)
	a.Archive().Lease, b.Archive().Lease = 400*time.Millisecond, 400*time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	var sharing sync.WaitGroup
	sharing.Go(func() { b.Share(ctx, slog.New(slog.DiscardHandler)) })
	defer sharing.Wait()
	defer cancel()

	for _, ended := range []bool{true, false} {
		run, err := sample.Begin(string(a.Records()), sample.Run{Hosts: []string{"web1"}})
		must(t, err)
		if ended {
			must(t, run.End())
		}
		_, err = a.Archive().Locate(ctx, run.ID()) // it uploads the record
		must(t, err)
		testwait.Until(t, "the other server to index the record", func() bool {
			runs, err := b.Index.RunsByID(ctx, []string{run.ID()})
			must(t, err)
			return len(runs) == 1 && runs[run.ID()].State != record.StateRunning
		})
		if !ended {
			must(t, run.End())
		}
	}
}
