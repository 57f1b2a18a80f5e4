package dispatch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/runspec"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// expectShown checks the hosts of each revision as users see them, and those that have it in part.
func (r *releases) expectShown(want string) {
	r.t.Helper()
	must(r.t, r.History.StoreJobRevisions(r.ana, "infra", "site"))
	history, err := r.History.PresentRevisions(r.ana, "infra", "site")
	must(r.t, err)
	var got []string
	for _, v := range history.Revisions {
		got = append(got, fmt.Sprint(v.Status, " ", v.Hosts, v.Incomplete))
	}
	if text := strings.Join(got, ", "); text != want {
		r.t.Errorf("expected the revisions %q, got %q", want, text)
	}
}

// beginOnWeb1 starts the record of the running request, which has one task for each outcome.
func (r *releases) beginOnWeb1(run sample.Run, outcomes ...byte) *sample.ActiveRun {
	r.t.Helper()
	q := r.running()
	*r.now = r.now.Add(time.Minute)
	run.Begun = *r.now
	run.Job = q.FullName()
	run.Request = q.ID
	run.Variant = runspec.VariantOf(q.Options)
	run.Hosts = []string{"web1"}
	for i, outcome := range outcomes {
		run.Tasks = append(run.Tasks, sample.Task{Name: fmt.Sprint("Task ", i), On: func(string) sample.Outcome { return sample.Outcome{Is: outcome} }})
	}
	active, err := sample.Begin(string(r.History.Records()), run)
	must(r.t, err)
	for active.Step() {
	}
	return active
}

func (r *releases) end(active *sample.ActiveRun) string {
	r.t.Helper()
	must(r.t, active.End())
	return r.index(active.ID())
}

func (r *releases) index(run string) string {
	r.t.Helper()
	must(r.t, r.History.Add(r.t.Context(), run))
	r.settle()
	return run
}

func (r *releases) undoOnWeb1(run string, state record.UndoState) string {
	r.t.Helper()
	_, err := r.Requests.Undo(r.ana, undoOf(run), "")
	must(r.t, err)
	undo := sample.Run{Command: "undo", Lines: []record.Line{&record.Undone{Run: run, Host: "web1", State: state}}}
	return r.end(r.beginOnWeb1(undo, record.Changed))
}

func TestHostCountsForARejectedRevisionUntilARunCompletes(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.release("2")
		r.rollBack("")
		r.undoOnWeb1(r.record(r.running(), bothHosts, nil), record.HostPartlyUndone)
		r.expectShown("released [web1 web2] [web1], rejected [web1] [web1]")

		r.rollBack("")
		r.record(r.running(), bothHosts, nil)
		r.expectShown("released [web1 web2] [], rejected [] []")
	})
}

func TestHostKeepsARevisionAfterConflictsAndAnUndoOfItsUndo(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.release("2")
		run := r.history().Hosts["web1"].Run
		r.undoOnWeb1(run, record.HostConflict)
		r.expectShown("rejected [web1 web2] [web1], released [] []")
		r.expectStatus(t, model.HostFailed)

		undo := r.undoOnWeb1(run, record.HostUndone)
		r.expectShown("rejected [web2] [], released [web1] []")
		r.undoOnWeb1(undo, record.HostUndone)
		r.expectShown("rejected [web1 web2] [web1], released [] []")
	})
}

func TestHostThatIsLostAfterAChangeHasAPartOfTheRevision(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.push("tags: new")
		ask(r.ana, t, r.Services, model.Options{})
		r.end(r.beginOnWeb1(sample.Run{}, record.Changed, record.Unreachable))
		r.expectShown("candidate [web1] [web1], released [web2] []")
	})
}

func TestPartOfAnotherRevisionEndsInSync(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		push := func(version string) { r.push("launch: [tags, skip_tags]", "play.yml", "- hosts: all # "+version) }
		run := func(o model.Options, outcome byte, want model.HostStatus) {
			t.Helper()
			ask(r.ana, t, r.Services, o)
			r.index(r.end(r.beginOnWeb1(sample.Run{}, outcome)))
			r.expectStatus(t, want)
		}
		for i, tagged := range []model.Options{{Tags: []string{"app"}}, {SkipTags: []string{"db"}}} {
			push(fmt.Sprint(i + 2))
			run(tagged, record.OK, model.HostInSync)
			run(tagged, record.Changed, model.HostUnknown)
			run(model.Options{}, record.Changed, model.HostInSync)
			run(tagged, record.Changed, model.HostInSync)
		}

		push("4")
		ask(r.ana, t, r.Services, model.Options{})
		killed := r.beginOnWeb1(sample.Run{}, record.Changed)
		must(t, killed.Break(string(r.History.Records())))
		r.index(killed.ID())
		r.expectStatus(t, model.HostUnknown)
	})
}
