package runindex_test

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestScheduledRunLeavesAHostWithADueHandlerFailed(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, _ := worktest.InGit(t, "diff: true")
		statusAfter := func(kind model.RequesterKind, outcome byte, lines ...record.Line) model.HostStatus {
			q := worktest.Ask(ana, t, e, model.Options{})
			q.Requester.Kind = kind
			*now = now.Add(time.Minute)
			id, err := sample.Write(string(e.History.Records()), sample.Run{
				Begun: *now, Job: q.FullName(), Request: q.ID, Hosts: []string{"web1"}, Lines: lines,
				Tasks: []sample.Task{{Name: "Write", On: func(string) sample.Outcome { return sample.Outcome{Is: outcome} }}},
			})
			storetest.Exec(t, e.DB, "UPDATE requests SET state = 'over', run = $1, begun = $2, spec = $3 WHERE id = $4", id, now.UnixMilli(), q.Encode(), q.ID)
			must(t, err, e.History.Add(t.Context(), id))

			page, err := e.History.Host(model.Unrestricted(t.Context()), "web1")
			must(t, err)
			return page.Jobs[0].State
		}

		statusAfter(model.BySchedule, record.Failed, &record.Due{Hosts: []string{"web1"}, FollowUps: []record.FollowUp{{Handlers: []string{"reload"}}}})
		for _, outcome := range []byte{record.OK, record.Changed} {
			if got := statusAfter(model.BySchedule, outcome); got != model.HostFailed {
				t.Errorf("expected Failed after a scheduled run with the outcome %c, got %s", outcome, got)
			}
		}
		for _, kind := range []model.RequesterKind{model.ByUser, model.BySchedule} {
			if got := statusAfter(kind, record.OK); got != model.HostInSync {
				t.Errorf("expected In sync once a user has run the job, got %s after a run by %s", got, kind.Noun())
			}
		}
	})
}
