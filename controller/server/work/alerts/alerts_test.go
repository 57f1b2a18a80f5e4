package alerts_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// alerted is a server whose job site has alerts and a listed inventory. ben sends the alerts.
type alerted struct {
	*worktest.Server
	t        *testing.T
	now      *time.Time
	notified []string
}

func newAlerted(t *testing.T, alertKeys, jobKeys string) *alerted {
	t.Helper()
	e, _, now := worktest.InDirectory(t, worktest.SiteJob("alerts: {match: {alertname: Down}, "+alertKeys+"}, "+jobKeys))
	a := &alerted{Server: e, t: t, now: now}
	e.AlertsRefused = func(_ context.Context, _ *store.Tx, _, _, why string, _ []string) error {
		a.notified = append(a.notified, why)
		return nil
	}
	inventory := model.Inventory{Addresses: map[string]string{
		"web1": "10.0.0.1", "web2": "2001:db8::2", "web3": "10.0.0.9", "db1": "10.0.0.9", "web4": "localhost",
	}}
	for name := range strings.FieldsSeq("localhost web1 web2 web3 web4") {
		inventory.Hosts = append(inventory.Hosts, model.InventoryHost{Name: name, Groups: []string{"web"}})
	}
	e.Alerts.Inventory = func(context.Context, string, string) (model.Inventory, error) { return inventory, nil }
	return a
}

// down returns an alert for each instance. Alerts with another start are different alerts.
func down(start int64, instances ...string) (alerts []model.Alert) {
	for _, instance := range instances {
		alerts = append(alerts, model.Alert{Fingerprint: instance, StartsAt: time.Unix(start, 0).UTC(), Labels: map[string]string{"alertname": "Down", "instance": instance}})
	}
	return alerts
}

// send checks the results of a notification, each followed by its request if it has one.
func (a *alerted) send(group model.AlertGroup, want string) []model.AlertStatus {
	a.t.Helper()
	statuses, err := a.Alerts.SubmitAlerts(worktest.As(a.t, "ben"), "infra", group)
	must(a.t, err)
	var got []string
	for _, s := range statuses {
		got = append(got, strings.TrimSuffix(fmt.Sprint(s.Result, ":", s.Request), ":0"))
	}
	if strings.Join(got, " ") != want {
		a.t.Errorf("got the results %q, want %q", got, want)
	}
	return statuses
}

func (a *alerted) fire(alerts []model.Alert, want string) []model.AlertStatus {
	a.t.Helper()
	return a.send(model.AlertGroup{Firing: alerts}, want)
}

func TestAlertsSelectOnlyHostsOfTheJob(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAlerted(t, "", "")
		for _, label := range []string{
			"all", "*", "web*", "!x", "web1,web2", "web1:web2", "web1:&web", "@file", "~.*", "web", "web[0]", "localhost", "LOCALHOST:9090", "http://localhost/", "", ":9100",
			" web1", "web1\nweb2", "db1", "10.0.0.9:9100", "{{ 'web1' }}",
		} {
			a.fire(down(1, label), "unknown_host")
		}
		other := down(1, "web1")
		other[0].Labels["alertname"] = "Up"
		a.fire(other, "")
		a.fire(down(1, "10.0.0.1:9100", "[2001:db8:0::2]:9100", "https://WEB3/health", "web1"), "requested:1 requested:1 requested:1 requested:1")
		if q := a.Expect(t, 1, model.RequestQueued, ""); fmt.Sprint(q.Options.Hosts) != "[web1 web2 web3]" || q.Requester.Kind != model.ByAlert {
			t.Errorf("got a request of %v for %v, want one of an alert for web1, web2 and web3", q.Requester, q.Options.Hosts)
		}
	})
}

func TestConcurrentAlertsMakeOneRequest(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAlerted(t, "cooldown: 0s", "")
		var senders sync.WaitGroup
		for range 8 {
			senders.Go(func() {
				if _, err := a.Alerts.SubmitAlerts(worktest.As(t, "ben"), "infra", model.AlertGroup{Firing: down(1, "web1", "web1")}); err != nil {
					t.Error(err)
				}
			})
		}
		senders.Wait()
		must(t, a.Queue.Cancel(worktest.As(t, "ana"), 1))
		*a.now = a.now.Add(24 * time.Hour)
		a.fire(down(1, "web1", "web2"), "duplicate:1 requested:2")

		must(t, a.Alerts.ForgetAlerts(t.Context(), a.now.Add(30*24*time.Hour-time.Hour)))
		a.fire(down(1, "web1"), "duplicate:1")
		must(t, a.Alerts.ForgetAlerts(t.Context(), a.now.Add(30*24*time.Hour+time.Hour)))
		if n := storetest.Value[int](t, a.DB, "SELECT count(*) FROM alerts"); n != 0 {
			t.Errorf("got %d stored alerts, want none after the retention", n)
		}
	})
}

func TestRefusedAlertsRunWhenRepeatedLater(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAlerted(t, "cooldown: 10m", `windows: ["sat 03:00-05:00 UTC"]`)
		a.fire(down(1, "web1"), "not_admitted")
		a.fire(down(1, "web1"), "not_admitted")
		if len(a.notified) != 1 || !strings.Contains(a.notified[0], "maintenance windows") {
			t.Errorf("got the notifications %q, want one about the windows", a.notified)
		}
		*a.now = a.now.Add(time.Hour)
		a.fire(down(1, "web1"), "requested:1")
		must(t, a.Queue.Cancel(worktest.As(t, "ana"), 1))
		a.fire(down(2, "web1"), "cooldown")
		*a.now = a.now.Add(11 * time.Minute)
		a.fire(down(2, "web1"), "requested:2")
		*a.now = a.now.Add(11 * time.Minute)
		a.fire(down(3, "web1"), "cooldown") // request 2 is still open
	})
}

func TestTooManyFiringHostsAreRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAlerted(t, "max_hosts: 2", "")
		a.fire(down(1, "web1", "web2", "web3"), "too_many_hosts too_many_hosts too_many_hosts")
		a.fire(down(1, "web4"), "too_many_hosts")
		a.send(model.AlertGroup{Firing: down(1, "web1"), Resolved: down(1, "web2", "web3", "web4")}, "requested:1 resolved resolved resolved")
		a.fire(down(2, "web2"), "requested:2")
		a.fire(down(2, "web3"), "too_many_hosts")
		*a.now = a.now.Add(time.Hour)
		a.send(model.AlertGroup{Firing: down(2, "web3"), Truncated: true}, "truncated")
		large := down(3, "web4")
		large[0].Annotations = map[string]string{"summary": strings.Repeat("x", 16<<10)}
		a.fire(append(large, down(2, "web3")...), "requested:3 too_large")
		audited := storetest.Value[int](t, a.DB, "SELECT count(*) FROM audit WHERE action = 'alert refused'")
		if len(a.notified) != 4 || audited != 5 {
			t.Errorf("got %d audit entries and the notifications %q, want 5 entries, and notifications for two storms, the truncation and the size", audited, a.notified)
		}
	})
}

func TestResolvedAlertsCancelPendingRequests(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAlerted(t, "", "")
		a.fire(down(1, "web1", "web2"), "requested:1 requested:1")
		a.send(model.AlertGroup{Resolved: down(1, "web1", "web3")}, "resolved:1 resolved")
		a.Expect(t, 1, model.RequestQueued, "")
		a.send(model.AlertGroup{Resolved: down(1, "web2")}, "resolved:1")
		a.Expect(t, 1, model.RequestCanceled, "resolved")
		a.fire(down(1, "web1", "web3"), "resolved:1 resolved")

		a.fire(down(2, "web1"), "requested:2")
		a.Claim(t, 2)
		a.send(model.AlertGroup{Resolved: down(2, "web1")}, "resolved:2")
		a.Expect(t, 2, model.RequestRunning, "")
	})
}

func TestAlertThatFiresAgainWithTheSameStartIsRequested(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAlerted(t, "", "")
		a.fire(down(1, "web1"), "requested:1")
		a.send(model.AlertGroup{Resolved: down(1, "web1")}, "resolved:1")
		resolved := a.Now()
		a.Now = func() time.Time { return resolved.Add(time.Minute) }
		a.fire(down(1, "web1"), "resolved:1")
		a.Now = func() time.Time { return resolved.Add(time.Minute + time.Second) }
		a.fire(down(1, "web1"), "requested:2")
		a.fire(down(1, "web1"), "duplicate:2")
	})
}

func TestSenderOfAlertsCannotApprove(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		a := newAlerted(t, "", "approve: leads")
		a.Settings.Groups["leads"] = []string{"ana", "ben"}
		a.fire(down(1, "web1"), "requested:1")
		q := a.Expect(t, 1, model.RequestAwaitingApproval, "")
		if err := a.Requests.Approve(worktest.As(t, "ben"), 1, "", nil); !errors.As(err, new(model.ForbiddenError)) {
			t.Errorf("got %v, want the owner of the token to be refused", err)
		}
		digest := q.Digest()
		q.Options.Alerts[0].Labels["path"] = "/"
		if q.Digest() == digest {
			t.Error("want the digest to cover the labels")
		}
		must(t, a.Requests.Approve(worktest.As(t, "ana"), 1, digest, nil))
	})
}

func TestAlertsAreRetriedUntilTheInventoryIsListed(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		a := newAlerted(t, "", "")
		a.Alerts.Inventory = a.Remote.Inventory
		if _, err := a.Alerts.SubmitAlerts(worktest.As(t, "ben"), "infra", model.AlertGroup{Firing: down(1, "web1")}); !errors.As(err, new(projects.NotReadyError)) {
			t.Errorf("got %v, want an error that says to retry", err)
		}
		a.send(model.AlertGroup{Resolved: down(1, "web1")}, "resolved")

		other := auth.With(t.Context(), &model.User{Name: "ben", Role: model.Operator, TokenProject: "shop"})
		if _, err := a.Alerts.SubmitAlerts(other, "infra", model.AlertGroup{}); !errors.As(err, new(model.ForbiddenError)) {
			t.Errorf("got %v, want the token of another project to be refused", err)
		}
	})
}
