package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// dataDirs runs volant serve on data directories below one home.
type dataDirs struct {
	t        *testing.T
	home     string
	password string // no output may have it
}

func (d *dataDirs) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *dataDirs) write(name, text string) {
	d.t.Helper()
	path := filepath.Join(d.home, name)
	d.check(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)))
}

func (d *dataDirs) do(want int, text, command string) {
	d.t.Helper()
	out, errs, code := own(d.t, d.home, "serve", strings.Fields(command)...)
	if code != want || !strings.Contains(out+errs, text) || strings.Contains(out+errs, d.password) {
		d.t.Fatalf("%s: exit %d, want %d and %q:\n%s%s", command, code, want, text, out, errs)
	}
}

// usePostgres gives a directory an empty database, with the password in a file.
func (d *dataDirs) usePostgres(dir string) {
	u, err := url.Parse(storetest.URL(d.t))
	d.check(err)
	d.password, _ = u.User.Password()
	u.User = url.User(u.User.Username())
	d.write(dir+"/password", d.password+"\n")
	d.write(dir+"/server.yml", "listen: 127.0.0.1:0\ndatabase: "+u.String()+"\ndatabase_secret: db\nsecrets: {db: {file: password}}\n")
}

// content describes the records of a server on SQLite, and what its index says.
func (d *dataDirs) content(dir string) map[string]any {
	records, ctx, out := filepath.Join(d.home, dir, "records"), d.t.Context(), map[string]any{}
	d.check(filepath.WalkDir(records, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Name() == ".index" { // a cache, which readers fill again
			return fs.SkipDir
		}
		if err == nil && !e.IsDir() {
			out[e.Name()], err = os.ReadFile(path)
		}
		return err
	}))
	db, err := store.Open(ctx, filepath.Join(d.home, dir, "volant.db"))
	d.check(err)
	h := runindex.New(db, record.Dir(records))
	var errs [3]error
	out["runs"], errs[0] = h.Index.Runs(ctx, model.RunQuery{})
	out["search"], errs[1] = h.Search(ctx, "Configure")
	out["stale"], errs[2] = h.Stale(ctx)
	out["invitations"] = storetest.Column[string](d.t, db, "SELECT digest FROM invitations WHERE name = 'ana'")
	d.check(errors.Join(errors.Join(errs[:]...), db.Close()))
	return out
}

// TestServeExport moves a server from SQLite to PostgreSQL, through a backup, and back.
func TestServeExport(t *testing.T) {
	d := &dataDirs{t: t, home: t.TempDir(), password: "walnut"}
	for i := range 3 {
		id, err := sample.Write(d.home+"/a/records", sample.Run{
			Hosts: sample.Names("web", 3), Tasks: []sample.Task{{Name: "Configure"}}, Facts: func(h string) map[string]string { return map[string]string{"kernel": h} },
		})
		d.check(errors.Join(err, record.Dir(d.home+"/a/records").SetOrigin(id, []record.Origin{{}, {From: "ben"}, {Started: `{"job":"infra/site"}`}}[i])))
	}
	d.check(secrets.NewSealed(d.home+"/a", settings.Defaults()).Change(func(all map[string]secrets.Entry) error {
		all["deploy"], all["old"] = secrets.Entry{Projects: []string{"infra"}, Text: []byte("walnut")}, secrets.Entry{}
		return nil
	}))
	d.do(0, "3 of 3", "reindex --dir a")
	d.do(0, "/invite/", "admin ana --dir a")
	want := d.content("a")
	d.do(0, "Export written to", "export one.db --dir a")
	d.do(1, "already exists", "export one.db --dir a")
	d.do(1, "volant.db elsewhere", "import one.db --dir a")

	d.usePostgres("a")
	d.do(1, "volant.db has data", "--dir a")
	d.do(0, "Import complete", "import one.db --dir a")
	d.do(1, "is not empty", "import one.db --dir a")
	d.do(0, "Export written to", "export moved.db --dir a")
	moved, err := store.Open(t.Context(), d.home+"/moved.db")
	d.check(err)
	if diff := cmp.Diff(want["invitations"], storetest.Column[string](t, moved, "SELECT digest FROM invitations WHERE name = 'ana'")); diff != "" {
		t.Errorf("the invitations after an import and an export (-want +got):\n%s", diff)
	}
	d.check(moved.Close())
	d.do(0, "Secret old removed", "secret rm old --dir a")
	d.do(0, "new key", "secret rekey --dir a")
	d.write("passphrase", "correct horse")
	d.do(0, "Backup written to", "backup all.age --dir a --passphrase-file passphrase")

	d.do(0, "volant serve import", "restore all.age --dir b --passphrase-file passphrase")
	d.usePostgres("b")
	d.do(0, "Import complete", "import b/export.db --dir b")
	d.do(0, "/invite/", "admin ben --dir b")
	d.do(0, "3 of 3", "reindex --dir b")
	d.do(0, "Export written to", "export two.db --dir b")

	d.write("b/server.yml", "")
	d.do(0, "Import complete", "import two.db --dir b")
	d.do(0, "deploy: infra", "secret list --dir b")
	d.do(1, "no stored secret", "secret rm old --dir b")
	want["invitations"] = []string(nil) // a restore deletes them, since they may have been revoked
	if diff := cmp.Diff(want, d.content("b")); diff != "" {
		t.Error(diff)
	}

	whole, err := os.ReadFile(d.home + "/two.db")
	d.check(err)
	d.write("half.db", string(whole[:len(whole)/2]))
	d.do(1, "half.db", "import half.db --dir c")
	d.do(0, "Import complete", "import two.db --dir c")
}

// TestServeHidesPassword makes mistakes in and near the URL of the database.
func TestServeHidesPassword(t *testing.T) {
	d := &dataDirs{t: t, home: t.TempDir(), password: "walnut"}
	for text, code := range map[string]int{
		"database: postgres://v:walnut@%s\nlistn: x":         5,
		"database: \"postgres://v:walnut@%s":                 5,
		"{database:postgres://v:walnut@%s}":                  5,
		"database: postgres://v:1/walnut@%s":                 1,
		"database: postgres://v:walnut%%@%s":                 1,
		"database: mysql://v:walnut@%s":                      1,
		"database: postgres://v:walnut@%s":                   1,
		"database_secret: walnut\ndatabase: postgres://v@%s": 1,
	} {
		d.write("a/server.yml", fmt.Sprintf(text, "/volant?host="+d.home)) // a directory without a socket
		d.do(code, "", "admin ana --dir a")
	}
}
