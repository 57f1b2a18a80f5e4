package server_test

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func TestDamageIsNamed(t *testing.T) {
	o := options(t)
	records, path := record.Dir(filepath.Join(o.Dir, datadir.Records)), filepath.Join(o.Dir, datadir.Database)
	id, err := sample.Write(string(records), sample.Run{Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	if err := errors.Join(err, server.Reindex(t.Context(), o.Dir, nil, nil, func(int, int) {})); err != nil {
		t.Fatal(err)
	}
	db, err := store.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	root := storetest.Value[int64](t, db, "SELECT rootpage FROM sqlite_schema WHERE name = 'runs'")
	overwrite := func(path string, at int64, n int) error {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err == nil {
			_, err = f.WriteAt(bytes.Repeat([]byte{0xa5}, n), at)
		}
		return errors.Join(err, f.Close())
	}
	if err := errors.Join(db.Close(), overwrite(path, (root-1)*4096, 4096), overwrite(records.Path(id), 20, 8)); err != nil {
		t.Fatal(err)
	}
	address, s := started(t, o)
	link, _, err := s.FirstLink(t.Context())
	jar, jarErr := cookiejar.New(nil)
	if err := errors.Join(err, jarErr); err != nil {
		t.Fatal(err)
	}
	const password = "three blue kettles"
	ana := &http.Client{Jar: jar}
	r, err := ana.PostForm(address+link, url.Values{"name": {"ana"}, "password": {password}, "again": {password}})
	if err != nil || r.Body.Close() != nil {
		t.Fatal("expected the first login to work:", err)
	}
	for _, c := range []struct {
		path   string
		status int
		text   string
	}{
		{"/runs", http.StatusServiceUnavailable, "volant serve reindex"},
		{"/api/v2/runs", http.StatusServiceUnavailable, "The database is damaged"},
		{"/healthz", http.StatusServiceUnavailable, "The database is damaged"},
		{"/metrics", http.StatusOK, "volant_server_database_damaged 1"},
		{"/runs/" + id, http.StatusInternalServerError, id + " is damaged at byte 0"},
		{"/api/v2/runs/" + id, http.StatusInternalServerError, id + " is damaged at byte 0"},
	} {
		if status, body := getBy(t, ana, address+c.path); status != c.status || !strings.Contains(body, c.text) {
			t.Errorf("%s: got %d, want %d and %q:\n%s", c.path, status, c.status, c.text, body)
		}
	}
}
