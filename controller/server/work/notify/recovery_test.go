package notify

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

const (
	recovered   = "infra/site has recovered|"
	driftedOn   = "infra/site: hosts have drifted|Install <nginx> on "
	failedOnOne = "infra/site failed|Install <nginx> on web1: no space"
)

// step is a run of the job, with the notifications that follow it.
type step struct {
	by      model.RequesterKind
	options string // as JSON
	ends    sample.Outcome
	want    string
}

// play runs steps on the hosts that their options select, of web1 and web2.
func (f *fixture) play(steps ...step) {
	f.t.Helper()
	for i, s := range steps {
		var o model.Options
		if err := json.Unmarshal([]byte(s.options), &o); err != nil {
			f.t.Fatal(err)
		}
		f.now = f.now.Add(time.Minute)
		all := []string{"web1", "web2"}
		run := sample.Run{
			Job: "infra/site", Begun: f.now, Hosts: all, Check: o.Check, Limit: o.Limit + strings.Join(o.Hosts, ","),
			Tasks: []sample.Task{{Name: "Install <nginx>", On: func(string) sample.Outcome { return s.ends }}},
		}
		if run.Limit != "" {
			run.Hosts, run.AllHosts = strings.Split(run.Limit, ","), all
		}
		id, err := sample.Write(string(f.History.Records()), run)
		if err == nil {
			err = f.History.Add(f.t.Context(), id)
		}
		if err != nil {
			f.t.Fatal(err)
		}
		f.put("over", id, s.options, "")
		storetest.Exec(f.t, f.DB, "UPDATE requests SET spec = $1 WHERE id = $2", specOf(s.by, s.options), f.request)
		if got := strings.Join(f.look(), "; "); got != s.want {
			f.t.Errorf("step %d: got the notification %q, want %q", i+1, got, s.want)
		}
	}
}

func TestDriftEndsWithTheStatusesOfTheHosts(t *testing.T) {
	const (
		run1, check1 = `{"hosts": ["web1"]}`, `{"hosts": ["web1"], "check": true}`
		run2, check2 = `{"hosts": ["web2"]}`, `{"hosts": ["web2"], "check": true}`
		limited      = `{"limit": "web1", "check": true}`
	)
	same, differs := sample.Outcome{}, edited["web1"]
	for name, steps := range map[string][]step{
		"a repair": {
			{model.ByWatch, check1, differs, driftedOn + "web1"},
			{model.ByRemediation, run1, differs, recovered},
			{model.ByRemediation, check1, same, ""},
			{model.ByWatch, check2, differs, driftedOn + "web2"},
		},
		"the last of two hosts": {
			{model.BySchedule, `{"check": true}`, differs, driftedOn + "web1, web2"},
			{model.ByRemediation, run1, differs, ""},
			{model.ByUser, `{"limit": "web2"}`, differs, recovered},
			{model.BySchedule, `{"check": true}`, same, ""},
		},
		"a repair that does not help": {
			{model.ByWatch, check1, differs, driftedOn + "web1"},
			{model.ByRemediation, run1, differs, recovered},
			{model.ByRemediation, check1, differs, driftedOn + "web1"},
		},
		"an unreachable host": {
			{model.ByWatch, check1, differs, driftedOn + "web1"},
			{model.ByWatch, check1, lost["web1"], ""},
			{model.ByWatch, check2, differs, driftedOn + "web2"},
			{model.ByRemediation, run2, differs, ""},
			{model.ByUser, run1, differs, recovered},
		},
		"a schedule with a limit": {
			{model.BySchedule, limited, differs, "infra/site: hosts have drifted (limit web1)|Install <nginx> on web1"},
			{model.ByRemediation, run1, differs, recovered},
			{model.BySchedule, limited, differs, "infra/site: hosts have drifted (limit web1)|Install <nginx> on web1"},
		},
		"a run that also ends a failure": {
			{model.BySchedule, "{}", failed["web1"], "infra/site failed|Install <nginx> on web1, web2: no space"},
			{model.ByUser, `{"limit": "web1,web2"}`, same, ""},
			{model.ByWatch, check1, differs, driftedOn + "web1"},
			{model.BySchedule, "{}", differs, recovered},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.play(step{model.ByUser, "{}", same, ""})
			f.play(steps...)
		})
	}
}

func TestRunWithoutHeldHostsIsNoRecovery(t *testing.T) {
	f := newFixture(t)
	expect := func(ends map[string]sample.Outcome, options, want string) {
		t.Helper()
		f.run(ends, options)
		if got := strings.Join(f.look(), "; "); got != want {
			t.Errorf("got the notification %q, want %q", got, want)
		}
	}
	expect(failed, "{}", failedOnOne)
	expect(lost, `{"check": true}`, "infra/site: some hosts were unreachable|Install <nginx> on web1: no route")

	hold := model.Hold{Project: "infra", Job: "site", Hosts: []string{"web3"}, User: "ana"}
	if err := f.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.AddHold(t.Context(), &hold, nil) }); err != nil {
		t.Fatal(err)
	}
	expect(nil, `{"check": true, "plan_for": 9}`, "")
	expect(nil, "{}", "")
	expect(failed, "{}", failedOnOne)
	expect(nil, "{}", "")
	expect(nil, "{}", "")

	// A request whose plan is empty has the run of that plan.
	storetest.Exec(t, f.DB, "DELETE FROM holds")
	f.run(nil, `{"check": true, "plan_for": 9}`)
	plan, err := f.DB.Request(t.Context(), f.request)
	if err != nil {
		t.Fatal(err)
	}
	f.put("over", plan.Run, "{}", "")
	if got := strings.Join(f.look(), "; "); got != recovered {
		t.Errorf("got the notifications %q, want one recovery", got)
	}
	if list, err := f.List(t.Context(), 0, 1); err != nil || list[0].Notification.Before != "unreachable" {
		t.Errorf("expected a recovery from the outcome unreachable, got %+v, %v", list, err)
	}
	expect(nil, "{}", "")
}
