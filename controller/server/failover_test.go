package server_test

import (
	"net/http"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

func TestFailoverThatLosesAPauseIsNoticed(t *testing.T) {
	t.Parallel()
	primary := storetest.Start(t)
	url := primary.Database(t)
	standby := primary.Standby(t)
	o := options(t)
	o.Settings.Database = strings.Replace(url, primary.Addr, primary.Addr+","+standby.Addr, 1)
	address, server := started(t, o)
	s := &apiSite{t: t, address: address}
	ana := apiCaller{s, administrator(t, address, server), ""}

	// A promoted standby receives nothing more, so it lags by exactly the pause.
	standby.CatchUp(t, primary)
	standby.Promote(t)
	ana.call(204, "PUT /pause", `{"reason": "incident"}`)
	primary.Stop(t)

	db := storetest.Connect(t, strings.Replace(url, primary.Addr, standby.Addr, 1))
	testwait.Until(t, "the loss to be in the audit log", func() bool {
		entries, err := db.AuditEntries(t.Context(), model.AuditQuery{Action: "database restored"})
		return err == nil && len(entries) == 1
	})
}

func TestReadOnlyPrimaryIsUnhealthyUntilAnotherTakesOver(t *testing.T) {
	t.Parallel()
	primary := storetest.Start(t)
	url := primary.Database(t)
	standby := primary.Standby(t)
	o := options(t)
	o.Settings.Database = strings.Replace(url, primary.Addr, primary.Addr+","+standby.Addr, 1)
	address, _ := started(t, o)
	awaitHealth := func(status int) {
		t.Helper()
		testwait.Until(t, "/healthz to answer "+http.StatusText(status), func() bool {
			resp, err := http.Get(address + "/healthz")
			return err == nil && resp.Body.Close() == nil && resp.StatusCode == status
		})
	}

	// Open sessions do not see the setting of a role or a database.
	primary.Administer(t, "ALTER ROLE volant SET default_transaction_read_only = on")
	awaitHealth(http.StatusServiceUnavailable)
	primary.Administer(t, "ALTER ROLE volant RESET ALL")
	awaitHealth(http.StatusOK)

	primary.Administer(t, "ALTER SYSTEM SET default_transaction_read_only = on")
	primary.Administer(t, "SELECT pg_reload_conf()")
	awaitHealth(http.StatusServiceUnavailable)
	standby.CatchUp(t, primary)
	standby.Promote(t)
	awaitHealth(http.StatusOK)

	db := storetest.Connect(t, strings.Replace(url, primary.Addr, standby.Addr, 1))
	if at, err := db.LatestRestore(t.Context()); !at.IsZero() || err != nil {
		t.Errorf("expected a failover that has lost nothing to be no restore, got %v, %v", at, err)
	}
}
