package server_test

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/testwait"
	"volant/stage/disktest"
)

// TestFullDisk: on a full disk, pages are still served and senders of reports are told to retry. The server
// recovers by itself when space is freed.
func TestFullDisk(t *testing.T) {
	disk := disktest.New(t, 32<<10)
	o := options(t)
	o.Dir = filepath.Join(disk.Dir, "server")
	run := func(dir string, begun time.Time) string {
		t.Helper()
		id, err := sample.Write(dir, sample.Run{Begun: begun, Hosts: sample.Names("web", 50), Tasks: []sample.Task{{Name: "Configure"}}})
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	first := run(filepath.Join(o.Dir, "records"), time.Now().Add(-time.Hour))
	address, s := started(t, o)
	ana := administrator(t, address, s)
	shows := func(path, want string) {
		t.Helper()
		var got string
		if !testwait.Poll(testwait.Timeout, func() bool {
			var status int
			status, got = getBy(t, ana, address+path)
			return status == http.StatusOK && strings.Contains(got, want)
		}) {
			t.Fatalf("expected %s to show %s:\n%s", path, want, got)
		}
	}
	shows("/runs", first)

	elsewhere := t.TempDir()
	late := run(elsewhere, time.Now())
	body, err := os.ReadFile(record.Dir(elsewhere).Path(late))
	if err != nil {
		t.Fatal(err)
	}
	send := func() int {
		t.Helper()
		r, err := ana.Post(address+"/api/v1/records/"+late+"?offset=0", "application/zstd", bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		_ = r.Body.Close()
		return r.StatusCode
	}
	disk.Fill()
	for range 2 {
		if status := send(); status != http.StatusServiceUnavailable {
			t.Errorf("with a full disk a report gets status %d", status)
		}
	}
	shows("/", "web1")
	shows("/runs", first)
	shows("/runs/"+first, "Configure")
	shows("/healthz", "ok")

	disk.Empty()
	if status := send(); status != http.StatusOK {
		t.Errorf("with room again a report gets status %d", status)
	}
	shows("/runs", late)
}

func TestOpeningOnAFullDiskNamesTheCause(t *testing.T) {
	disk := disktest.New(t, 32<<10)
	open := func() error {
		db, err := server.OpenDatabase(t.Context(), disk.Dir, settings.Defaults(), nil)
		if err != nil {
			return err
		}
		return db.Close()
	}
	if err := open(); err != nil {
		t.Fatal(err)
	}
	disk.Fill()
	if err := open(); err == nil || !strings.Contains(err.Error(), "is full; free some space") {
		t.Errorf("expected an error that names the full disk, got %v", err)
	}
}
