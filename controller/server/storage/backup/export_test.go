package backup_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// TestOldestExportFormatImports imports a file that commit 127ec27 wrote, where the format began.
func TestOldestExportFormatImports(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "first.db")
	packed, err := os.ReadFile("testdata/export-127ec27.db.zst")
	plain, zerr := zstd.DecodeTo(nil, packed)
	if err := errors.Join(err, zerr, os.WriteFile(path, plain, 0o600)); err != nil {
		t.Fatal(err)
	}
	open := func() (*store.DB, error) { return store.Open(t.Context(), filepath.Join(dir, "volant.db")) }
	if storetest.OnPostgres() {
		url := storetest.URL(t)
		open = func() (*store.DB, error) { return store.Connect(t.Context(), url, "") }
	}
	if err := backup.Import(t.Context(), dir, path, open); err != nil || !backup.IsExport(path) {
		t.Fatalf("it is not taken as an export: %v", err)
	}
	db, err := open()
	if err != nil {
		t.Fatal(err)
	}
	h := runindex.New(db, record.Dir(filepath.Join(dir, "records")))
	runs, err := h.Index.Runs(t.Context(), model.RunQuery{})
	if err != nil || len(runs) != 1 {
		t.Fatalf("runs: %v, %v", runs, err)
	}
	r, err := h.Report(t.Context(), runs[0].ID)
	if err = errors.Join(err, db.Close()); err != nil || r.End == nil || len(r.Tasks) == 0 {
		t.Errorf("its record: %+v, %v", r, err)
	}
}
