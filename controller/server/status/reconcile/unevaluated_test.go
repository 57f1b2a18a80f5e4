package reconcile_test

import (
	"errors"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestCheckThatSkipsCommandsNeedsACompleteRun(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		hosts := []string{"web1", "web2"}
		reconcile := func() {
			*r.Clock = r.Clock.Add(time.Minute)
			_, err := r.Reconciler.Pass(t.Context())
			must(t, err)
			r.Work.Wait()
		}
		request := func(o model.Options, run sample.Run) {
			worktest.Ask(r.Ana, t, r.Server, o)
			q := r.Running()
			run.Begun, run.Job, run.Request, run.Hosts = *r.Clock, q.FullName(), q.ID, hosts
			id, err := sample.Write(string(r.History.Records()), run)
			must(t, err, r.History.Add(t.Context(), id))
			r.Settle()
			reconcile()
		}
		skip := func(string) sample.Outcome { return sample.Outcome{Is: record.Skipped} }
		check := sample.Run{Check: true, Tasks: []sample.Task{{Name: "Write"}, {Name: "Migrate", Unjudged: "a command", On: skip}}}
		expectAfterCheck := func(web1, web2 model.HostStatus) {
			t.Helper()
			reconcile()
			request(model.Options{Check: true}, check)
			r.ExpectHostStatus("web1", web1)
			r.ExpectHostStatus("web2", web2)
		}

		r.Push("", "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
		onlyCommands := sample.Run{Check: true, Tasks: []sample.Task{{Name: "Facts", Action: "gather_facts"}, check.Tasks[1]}}
		request(model.Options{Check: true}, onlyCommands)
		r.ExpectHostStatus("web1", model.HostUnknown)
		expectAfterCheck(model.HostUnknown, model.HostUnknown)

		check.Files = map[string]string{"play.yml": "1", "host_vars/web1.yml": "1"}
		request(model.Options{}, sample.Run{Files: check.Files, Tasks: []sample.Task{{Name: "Write"}, {Name: "Migrate"}}})
		expectAfterCheck(model.HostInSync, model.HostInSync)
		r.Push("", "README", "unrelated")
		expectAfterCheck(model.HostInSync, model.HostInSync)
		check.Files["host_vars/web1.yml"] = "2"
		expectAfterCheck(model.HostUnknown, model.HostInSync)
		expectAfterCheck(model.HostUnknown, model.HostInSync)
		check.Files["host_vars/web1.yml"] = "1"
		expectAfterCheck(model.HostInSync, model.HostInSync)

		r.Release("1")
		reconcile()
		request(model.Options{}, sample.Run{Tasks: check.Tasks[:1], Unfinished: hosts[:1]})
		expectAfterCheck(model.HostUnknown, model.HostInSync)
		expectAfterCheck(model.HostUnknown, model.HostInSync)

		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		r.Record(r.Running(), hosts, hosts[1:])
		expectAfterCheck(model.HostInSync, model.HostUnknown)

		must(t, r.DB.Update(t.Context(), func(tx *store.Tx) error {
			return errors.Join(tx.NoteRestore(t.Context(), *r.Clock), runindex.MarkRestored(t.Context(), tx, *r.Clock))
		}))
		expectAfterCheck(model.HostUnknown, model.HostUnknown)

		r.Push("plan: true")
		empty := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{Hosts: hosts}}
		check.Lines = []record.Line{&record.Plan{Data: empty.Encode()}}
		request(model.Options{}, check)
		r.ExpectHostStatus("web1", model.HostInSync)
	})
}
