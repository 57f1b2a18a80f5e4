package runindex_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/recordsync"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// FuzzImport gives a server a record, from a sender or in the rows of an export. No name may
// lead out of the records directory, and a record that can be read must be indexed and leave
// the server's queries working.
func FuzzImport(f *testing.F) {
	const id, facts = "20260102-030405-abcd", "0123456789abcdef0123456789abcdef"
	b, err := os.ReadFile("../../../report/record/testdata/every-line.jsonl")
	if err != nil {
		f.Fatal(err)
	}
	first, rest, _ := strings.Cut(string(b), "\n")
	for _, exported := range []bool{false, true} {
		f.Add(exported, id, facts, int8(0), string(b))
		f.Add(exported, "../"+id, "../"+facts, int8(0), first)
		f.Add(exported, id, "", int8(3), first)
		for _, n := range []string{"-1", "9000000000000000000"} {
			f.Add(exported, id, facts, int8(0), first+"\n"+regexp.MustCompile(`":[0-9]+`).ReplaceAllString(rest, `":`+n))
		}
	}
	open := func() *store.DB {
		db, err := store.Open(f.Context(), filepath.Join(f.TempDir(), "volant.db"))
		if err != nil {
			f.Fatal(err)
		}
		f.Cleanup(func() { _ = db.Close() })
		return db
	}
	db, export := open(), open()
	f.Fuzz(func(t *testing.T, exported bool, id, facts string, sizeError int8, lines string) {
		ctx, data := t.Context(), t.TempDir()
		dir := record.Dir(filepath.Join(data, "records"))
		file := zstd.EncodeTo(nil, []byte(lines))
		var err error
		if exported {
			fillExport(t, export, id, facts, len(file)+int(sizeError), file)
			err = recordsync.Unpack(ctx, export, dir)
		} else {
			receiver := record.NewReceiver(dir)
			_, _, err = receiver.Take(id, "ana", 0, bytes.NewReader(file))
			receiver.Close()
		}
		if names, _ := filepath.Glob(data + "/*"); slices.ContainsFunc(names, func(name string) bool { return name != string(dir) }) {
			t.Fatalf("the data directory has %q, want only the records", names)
		}
		if err != nil {
			return
		}
		if stored, err := os.ReadFile(dir.Path(id)); sizeError == 0 && !bytes.Equal(stored, file) {
			t.Fatalf("the stored record has %d bytes, %v; want the %d that were given", len(stored), err, len(file))
		}
		h := runindex.New(db, dir)
		if err := h.Add(ctx, id); errors.Is(err, runindex.ErrRecord) {
			return
		} else if err != nil {
			t.Fatalf("indexing a readable record: %v, want no error", err)
		}
		runs, err := h.Index.Runs(ctx, model.RunQuery{})
		if err != nil || len(runs) != 1 || runs[0].ID != id {
			t.Errorf("listing runs: %v, %v; want only %q", runs, err, id)
		}
		_, fleetErr := h.Fleet(ctx, "")
		_, searchErr := h.Search(ctx, "web")
		if err := errors.Join(fleetErr, searchErr, h.Forget(ctx, id)); err != nil {
			t.Errorf("querying and removing the run: %v, want no error", err)
		}
	})
}

// fillExport replaces the records of an export with one that has two chunks.
func fillExport(t *testing.T, export *store.DB, id, facts string, size int, file []byte) {
	t.Helper()
	half := len(file) / 2
	storetest.Exec(t, export, "DELETE FROM records; DELETE FROM record_chunks; DELETE FROM record_facts")
	storetest.Exec(t, export, "INSERT INTO records (id, state, origin, size, modified) VALUES ($1, 'closed', 'ana', $2, 1)", id, size)
	if half > 0 {
		storetest.Exec(t, export, "INSERT INTO record_chunks (run, start, body) VALUES ($1, 0, $2), ($1, $3, $4)", id, file[:half], half, file[half:])
	}
	if facts != "" {
		storetest.Exec(t, export, "INSERT INTO record_facts (name, used, body) VALUES ($1, 1, $2)", facts, zstd.EncodeTo(nil, []byte(`{"distribution":"Debian"}`)))
	}
}
