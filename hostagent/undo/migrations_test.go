package undo

import (
	"os"
	"testing"
	"time"

	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

func TestReleaseStaysIfItsMigrationRemovesAUsedName(t *testing.T) {
	const rename = "ALTER TABLE o RENAME COLUMN item TO sku"
	for _, c := range []struct {
		name, before, migration, want string
	}{
		{"rename", "", rename, "current conflict"},
		{"addition", "", "ALTER TABLE o ADD sku TEXT", "current restored"},
		{"of an earlier release", rename, rename, "current restored"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHost(t)
			h.put("v1/app.py", "select item")
			h.put("v1/db/2.sql", c.before)
			h.put("v2/app.py", "select sku")
			h.put("v2/db/2.sql", c.migration)
			h.check(os.Symlink("v1", h.path("current")))
			h.link("current", "v2")

			req := h.request("run")
			req.UnknownEffects = true
			h.wantItems(h.serve(req, Options{Check: true}), c.want)
		})
	}
}

func TestReleaseStaysIfItsOwnCodeRenamesAUsedColumn(t *testing.T) {
	for statement, want := range map[string]string{
		"alter table c rename name to fullname": "current conflict",
		"drop table name":                       "current restored",
	} {
		h := newHost(t)
		h.put("v1/app.py", "select name, name")
		h.put("v2/app.py", statement+"\nselect fullname")
		h.check(os.Symlink("v1", h.path("current")))
		h.link("current", "v2")
		h.wantItems(h.serve(h.request("run"), Options{Check: true}), want)
	}
}

func TestFileStaysIfAnUploadedMigrationRemovesAUsedName(t *testing.T) {
	h := newHost(t)
	h.put("query.conf", "select item")
	h.write("query.conf", "select sku")
	h.write("2.sql", "ALTER TABLE o CHANGE item sku TEXT")

	req := h.request("run")
	req.UnknownEffects = true
	if got := keptBy(h, planOf(h, req)); got != "query.conf" {
		t.Errorf("expected query.conf to stay, got %q", got)
	}
}

func TestCheckoutStaysIfItsMigrationRemovesAUsedName(t *testing.T) {
	h := newHost(t)
	h.shell(`git init -qb main app; cd app; echo 'select item' > a; git add .; git commit -qm 1; git tag v1
		echo 'select sku' > a; echo 'ALTER TABLE o RENAME item TO sku' > 2.sql; git add .; git commit -qm 2; git checkout -q v1`)
	h.task(resource.Named(wire.ChangeCheckout, h.path("app")), func() { h.shell("cd app; git checkout -q main") })

	req := h.request("run")
	req.UnknownEffects = true
	h.wantItems(h.serve(req, Options{Check: true}), "app conflict")
}

func TestMigrationCountsUnlessTheLocalDatabaseIsUnchanged(t *testing.T) {
	for age, want := range map[time.Duration]bool{-time.Hour: true, time.Hour: false} {
		h := hostWithRelease(t)
		for _, file := range []string{"ibdata1", "mysql/user.frm", "shop/orders.ibd"} {
			h.put("data/"+file, "x")
		}
		h.check(os.Chtimes(h.path("data/shop"), time.Time{}, time.Now().Add(age)))

		p := h.plan()
		p.services = func() []*usage.Service {
			return []*usage.Service{{Processes: []usage.Process{{Dir: h.path("data")}}}}
		}
		if got := isEvidentlyUnmigrated(p); got != want {
			t.Errorf("tables of the age %v: expected %t, got %t", age, want, got)
		}
	}
}
