package dispatch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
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
				r := newReleases(t)
				good := r.release("1")
				r.push("", "play.yml", "- hosts: all # 2")
				ask(r.ana, t, r.Services, model.Options{})
				r.record(r.running(), hosts, nil, directory, link)
				r.push(keys, "README", "changed")
				r.rollBack(good)
				if keys != "" {
					r.plan(nil)
				}
				r.record(r.running(), hosts, nil, link)
				r.reconciles(t)
				r.expectHostStatus("web1", model.HostInSync)

				r.release("3")
				r.reconciles(t)
				r.expectHostStatus("web1", model.HostInSync)
			})
		})
	}
}

func TestPlanOfARollbackListsNoFileThatTheReleaseManages(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		good := r.release("1")
		r.push("", "play.yml", "- hosts: all # 2")
		ask(r.ana, t, r.Services, model.Options{})

		*r.now = r.now.Add(time.Second)
		run := sample.Run{Begun: *r.now, Job: "infra/site", Request: r.running().ID, Hosts: []string{"web1", "web2"}}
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
		r.settle()

		r.push("rollout: {waves: [100%]}", "README", "changed")
		q := r.rollBack(good)
		r.plan(nil, &record.Files{Inputs: map[string]string{"managed": "1-2", "partly": "1"}})
		got := r.Requests.Rollbacks().Leftovers(r.ana, r.stateOf(t, q.ID))
		if want := []model.Leftover{{Kind: "file", Name: "partly"}, {Kind: "file", Name: "extra"}}; !slices.Equal(got, want) {
			t.Errorf("expected the leftovers %v, got %v", want, got)
		}
	})
}
