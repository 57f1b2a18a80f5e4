package runindex_test

import (
	"errors"
	"testing"
	"time"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
)

// TestRunWithoutHostsBelongsToItsJob also checks that such a run changes no host's status.
func TestRunWithoutHostsBelongsToItsJob(t *testing.T) {
	const job = "infra/site.yml"
	f := newFixture(t)
	f.run(site(four, map[string]sample.Outcome{"web1": failed}))
	for _, c := range []struct {
		lines []record.Line
		err   error
		state record.State
		cause string
	}{
		{
			lines: []record.Line{
				&record.Hosts{UnreadInventory: []string{"/srv/infra/cloud.py"}},
				&record.Message{Kind: events.WarningMessage.String(), Text: "The token has expired."},
			},
			state: record.StateNoHosts, cause: "Cannot read the inventory cloud.py. The token has expired.",
		},
		{lines: []record.Line{&record.Hosts{}}, state: record.StateNoHosts, cause: "The inventory has no hosts."},
		{
			lines: []record.Line{&record.Hosts{Hosts: four}, &record.Play{Pattern: "wbe"}, &record.NoHosts{}},
			state: record.StateNoHosts, cause: "No host matches wbe.",
		},
		{err: errors.New("YAML parsing failed"), state: record.StateFailed, cause: "YAML parsing failed"},
	} {
		f.next = f.next.Add(time.Minute)
		id := f.next.UTC().Format("20060102-150405") + "-0000"
		r := record.New(record.Run{ID: id, Begun: f.next, Command: "playbook", Job: job, Dir: "/srv/infra"}, &record.Secrets{})
		for _, l := range c.lines {
			r.Line(l)
		}
		if err := errors.Join(r.Open(string(f.Records())), r.Close(0, nil, c.err, ""), f.Add(t.Context(), id)); err != nil {
			t.Fatal(err)
		}
		latest, err := f.Index.LatestRuns(t.Context())
		if got := latest[job]; err != nil || got == nil || got.ID != id || got.State != c.state || got.Error != c.cause {
			t.Errorf("the job's last run is %+v, %v; want %s, %s, %q", got, err, id, c.state, c.cause)
		}
	}
	if runs, err := f.Index.Runs(t.Context(), model.RunQuery{Job: job, State: "bad"}); err != nil || len(runs) != 5 {
		t.Errorf("the job has %d runs that need attention, %v; want 5", len(runs), err)
	}
	f.states("after runs without hosts", model.States{Hosts: 4, InSync: 3, Failed: 1})
}
