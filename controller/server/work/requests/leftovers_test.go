package requests_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
	"volant/wire"
)

// A release with a link such as current leaves its directory behind after every rollback.
func TestWhatARollbackLeavesInPlaceChangesNoStatus(t *testing.T) {
	t.Parallel()
	hosts := strings.Fields("web1 web2 web3 web4")
	link := &record.Changes{Task: 1, Host: "web1", Changes: []wire.Change{{Kind: wire.ChangeFile, Name: "/app/current", Before: "old", After: "new"}}}
	directory := &record.Changes{Task: 1, Host: "web1", Changes: []wire.Change{{Kind: wire.ChangeFile, Name: "/app/releases/2", After: "new"}}}

	for name, keys := range map[string]string{"run": "", "rollout": "rollout: {waves: [100%]}"} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := worktest.NewReleases(t)
				good := r.Release("1")
				r.Push("", "play.yml", "- hosts: all # 2")
				worktest.Ask(r.Ana, t, r.Server, model.Options{})
				r.Record(r.Running(), hosts, nil, directory, link)
				r.Push(keys, "README", "changed")
				r.RollBack(good)
				if keys != "" {
					r.Plan(nil)
				}
				r.Record(r.Running(), hosts, nil, link)
				r.Reconcile(t)
				r.ExpectHostStatus("web1", model.HostInSync)

				r.Release("3")
				r.Reconcile(t)
				r.ExpectHostStatus("web1", model.HostInSync)
			})
		})
	}
}

func TestPlanOfARollbackListsNoFileThatTheReleaseManages(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		good := r.Release("1")
		r.Push("", "play.yml", "- hosts: all # 2")
		worktest.Ask(r.Ana, t, r.Server, model.Options{})

		*r.Clock = r.Clock.Add(time.Second)
		run := sample.Run{Begun: *r.Clock, Job: "infra/site", Request: r.Running().ID, Hosts: []string{"web1", "web2"}}
		for i, name := range []string{"managed", "partly", "extra"} {
			run.Tasks = append(run.Tasks, sample.Task{Name: name, Action: "template", On: func(string) sample.Outcome {
				return sample.Outcome{Is: record.Changed, Input: "write/" + name}
			}})
			for _, host := range run.Hosts {
				run.Lines = append(run.Lines, &record.Changes{Task: uint64(i + 1), Host: host, Changes: []wire.Change{{Kind: wire.ChangeFile, Name: name, After: "new"}}})
			}
		}
		id, err := sample.Write(string(r.History.Records()), run)
		must(t, err, r.History.Add(t.Context(), id))
		r.Settle()

		r.Push("rollout: {waves: [100%]}", "README", "changed")
		q := r.RollBack(good)
		r.Plan(nil, &record.Files{Inputs: map[string]string{"managed": "1-2", "partly": "1"}})
		got := r.Requests.Rollbacks().Leftovers(r.Ana, r.StateOf(t, q.ID))
		if want := []model.Leftover{{Kind: "file", Name: "partly"}, {Kind: "file", Name: "extra"}}; !slices.Equal(got, want) {
			t.Errorf("expected the leftovers %v, got %v", want, got)
		}
	})
}

func TestRollbackDoesNotNameWhatAnUndoHasRemoved(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		good := r.Release("1")
		create := func(version string) (commit, run string) {
			commit = r.Push("", "play.yml", "- hosts: all # "+version)
			worktest.Ask(r.Ana, t, r.Server, model.Options{})
			created := wire.Change{Kind: wire.ChangeFile, Name: "/srv/" + version, After: "directory", Reversal: wire.ReversalExact}
			return commit, r.Record(r.Running(), worktest.BothHosts, nil, &record.Changes{Host: "web1", Changes: []wire.Change{created}})
		}
		_, run := create("2")
		_, err := r.Requests.Undo(r.Ana, worktest.UndoOf(run), "")
		must(t, err)
		r.Undo(run, record.HostUndone)
		bad, _ := create("3")

		planned := r.RollBack("").Options.Rollback
		if want := "from " + model.ShortCommit(bad) + " to " + model.ShortCommit(good); planned.Direction() != want || len(planned.Replaces) != 2 {
			t.Errorf("expected a rollback %s that rejects both revisions, got %s, %+v", want, planned.Direction(), planned.Replaces)
		}
		if want := []model.Leftover{{Kind: "file", Name: "/srv/3"}}; !slices.Equal(planned.Leftovers, want) {
			t.Errorf("expected the leftovers %v, got %v", want, planned.Leftovers)
		}
	})
}
