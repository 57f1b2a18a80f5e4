package runindex_test

import (
	"fmt"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// expectShown checks the hosts of each revision as users see them, and those that have it in part.
func expectShown(r *worktest.Releases, want string) {
	r.T.Helper()
	must(r.T, r.History.StoreJobRevisions(r.Ana, "infra", "site"))
	history, err := r.History.PresentRevisions(r.Ana, "infra", "site")
	must(r.T, err)
	var got []string
	for _, v := range history.Revisions {
		got = append(got, fmt.Sprint(v.Status, " ", v.Hosts, v.Incomplete))
	}
	if text := strings.Join(got, ", "); text != want {
		r.T.Errorf("expected the revisions %q, got %q", want, text)
	}
}

func undoOnWeb1(r *worktest.Releases, run string, state record.UndoState) string {
	r.T.Helper()
	_, err := r.Requests.Undo(r.Ana, worktest.UndoOf(run), "")
	must(r.T, err)
	undo := sample.Run{Command: "undo", Lines: []record.Line{&record.Undone{Run: run, Host: "web1", State: state}}}
	return r.EndRecord(r.BeginOnWeb1(undo, record.Changed))
}

func TestHostCountsForARejectedRevisionUntilARunCompletes(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		r.Release("2")
		r.RollBack("")
		undoOnWeb1(r, r.Record(r.Running(), worktest.BothHosts, nil), record.HostPartlyUndone)
		expectShown(r, "released [web1 web2] [web1], rejected [web1] [web1]")

		r.RollBack("")
		r.Record(r.Running(), worktest.BothHosts, nil)
		expectShown(r, "released [web1 web2] [], rejected [] []")
	})
}

func TestHostKeepsARevisionAfterConflictsAndAnUndoOfItsUndo(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		r.Release("2")
		run := r.Revisions().Hosts["web1"].Run
		undoOnWeb1(r, run, record.HostConflict)
		expectShown(r, "rejected [web1 web2] [web1], released [] []")
		r.ExpectStatus(t, model.HostFailed)

		undo := undoOnWeb1(r, run, record.HostUndone)
		expectShown(r, "rejected [web2] [], released [web1] []")
		undoOnWeb1(r, undo, record.HostUndone)
		expectShown(r, "rejected [web1 web2] [web1], released [] []")
	})
}

func TestHostThatIsLostAfterAChangeHasAPartOfTheRevision(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		r.Push("tags: new")
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		r.EndRecord(r.BeginOnWeb1(sample.Run{}, record.Changed, record.Unreachable))
		expectShown(r, "candidate [web1] [web1], released [web2] []")
	})
}

func TestPartOfAnotherRevisionEndsInSync(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		push := func(version string) { r.Push("launch: [tags, skip_tags]", "play.yml", "- hosts: all # "+version) }
		run := func(o model.Options, outcome byte, want model.HostStatus) {
			t.Helper()
			worktest.Ask(r.Ana, t, r.Server, o)
			r.Index(r.EndRecord(r.BeginOnWeb1(sample.Run{}, outcome)))
			r.ExpectStatus(t, want)
		}
		for i, tagged := range []model.Options{{Tags: []string{"app"}}, {SkipTags: []string{"db"}}} {
			push(fmt.Sprint(i + 2))
			run(tagged, record.OK, model.HostInSync)
			run(tagged, record.Changed, model.HostUnknown)
			run(model.Options{}, record.Changed, model.HostInSync)
			run(tagged, record.Changed, model.HostInSync)
		}

		push("4")
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		killed := r.BeginOnWeb1(sample.Run{}, record.Changed)
		must(t, killed.Break(string(r.History.Records())))
		r.Index(killed.ID())
		r.ExpectStatus(t, model.HostUnknown)
	})
}
