package reconcile_test

import (
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/inputs"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRunsTakeOverWhatHandlersHaveReadUntilAUserConfirmsIt(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ctx := worktest.NewReleases(t), t.Context()
		r.Push("converge: {skip_tags: [migrate]}", "play.yml", "- hosts: all", "inventory/hosts", "web1\n")
		hosts := []string{"web1"}
		key := inputs.VariableKey("password", "db")
		rotated := &record.Reads{Secrets: map[string]string{key: "two"}}
		unreadAfter := func(run string) int {
			sets, err := r.DB.RunInputSets(ctx, []string{run})
			must(t, err)
			s, err := r.History.Snapshot(ctx, sets[run].Digest)
			must(t, err)
			return len(s.Compare(inputs.State{}).Changes("web1"))
		}

		first := worktest.Ask(r.Ana, t, r.Server, model.Options{})
		r.Record(r.Running(), hosts, nil, &record.Reads{
			Secrets: map[string]string{key: "one"}, Variables: map[string]string{"password": "0"},
			Handlers: &record.Skippable{Variables: []string{"password"}},
		})
		release, err := r.Requests.ReleaseRequest(ctx, "infra", "site", first.ID)
		must(t, err)

		for range 2 {
			spec := requests.ConvergenceSpec(release)
			spec.Options.Hosts = hosts
			q, err := r.Requests.NewRequest(spec, nil)
			must(t, err)
			must(t, r.DB.Update(ctx, func(tx *store.Tx) error { return tx.AddRequest(ctx, q) }))
			if got := unreadAfter(r.Record(q, hosts, nil, rotated)); got != 1 {
				t.Errorf("expected one change after a convergence run, got %d", got)
			}
		}

		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		if got := unreadAfter(r.Record(r.Running(), hosts, nil, rotated)); got != 1 {
			t.Errorf("expected one change after a run by a user who was not told of the handler, got %d", got)
		}

		job, err := r.DB.JobID(ctx, "infra/site")
		must(t, err)
		results, err := r.DB.HostResults(ctx, job)
		must(t, err)
		shown := model.Event{Kind: model.ReasonInputChanged, Inputs: []model.InputChange{{Kind: model.InputSecret, Name: "db", Unread: true}}}
		must(t, r.History.SetEvents(ctx, job, nil, map[string][]model.Event{"web1": {shown}}, results, *r.Clock))
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		if got := unreadAfter(r.Record(r.Running(), hosts, nil, rotated)); got != 1 {
			t.Errorf("expected one change after a run without an acknowledgment, got %d", got)
		}

		acknowledgeCause(r.Rig, "web1")
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		if got := unreadAfter(r.Record(r.Running(), hosts, nil, rotated)); got != 0 {
			t.Errorf("expected no change after an acknowledgment and a run, got %d", got)
		}
		r.ExpectHostStatus("web1", model.HostInSync)
	})
}

// acknowledgeCause acknowledges the cause that the job site has on a host.
func acknowledgeCause(r *worktest.Rig, host string) {
	r.T.Helper()
	ctx := r.T.Context()
	results, err := r.DB.ResultsOutOfSync(ctx, host)
	must(r.T, err)
	e, has := results[store.JobHost{Job: "infra/site", Host: host}].Facts.Event(model.ReasonInputChanged)
	if !has {
		r.T.Fatalf("expected a cause on %s", host)
	}
	mark := &model.Mark{At: *r.Clock, Key: model.FindingKey{State: model.HostPending, Job: "infra/site", Task: e.Text(), Hosts: []string{host}}}
	must(r.T, r.DB.Update(ctx, func(tx *store.Tx) error { return tx.AddMark(ctx, mark) }))
}
