package runindex_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/testwait"
)

// TestMarksAcknowledgeAndSilence: an acknowledgment is shown as long as the finding lasts, and a silence hides it until it expires,
// on the hosts that it had.
func TestMarksAcknowledgeAndSilence(t *testing.T) {
	f := newFixture(t)
	failing := func(hosts ...string) string {
		ends := map[string]sample.Outcome{}
		for _, h := range hosts {
			ends[h] = sample.Outcome{Is: record.Failed, Message: "no space"}
		}
		return f.run(site(four, ends))
	}
	// fleet waits until the fleet is as expected, because results are cached briefly.
	fleet := func(when string, good func(*runindex.Fleet) bool) *runindex.Fleet {
		t.Helper()
		var got *runindex.Fleet
		if !testwait.Poll(testwait.Timeout, func() bool {
			var err error
			if got, err = f.Fleet(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
			return good(got)
		}) {
			t.Fatalf("%s: looks %+v, silenced %+v", when, got.Findings, got.Silenced)
		}
		return got
	}
	failing("web1", "web2")
	look := fleet("failing", func(f *runindex.Fleet) bool { return len(f.Findings) == 1 }).Findings[0]
	about := look.Key()
	for name, m := range map[string]*model.Mark{
		"nothing there": {User: "ana", Key: model.FindingKey{State: model.HostFailed, Job: look.Job, Task: "other", Hosts: look.Hosts}},
		"no hosts":      {User: "ana", Key: model.FindingKey{State: look.State, Job: look.Job, Task: look.Task}},
		"no reason":     {User: "ana", Until: time.Now().Add(time.Hour), Key: about},
		"over":          {User: "ana", Reason: "known", Until: time.Now().Add(-time.Hour), Key: about},
		"for ever":      {User: "ana", Reason: "known", Until: time.Now().AddDate(2, 0, 0), Key: about},
	} {
		if _, ok := errors.AsType[model.UserError](f.Mark(t.Context(), m)); !ok {
			t.Errorf("%s: it is taken", name)
		}
	}
	mine := &model.Mark{User: "ana", Reason: "disk ordered", Key: about}
	if err := f.Mark(t.Context(), mine); err != nil {
		t.Fatal(err)
	}
	fleet("ana looks after it", func(f *runindex.Fleet) bool {
		return len(f.Findings) == 1 && f.Findings[0].Mark != nil && f.Findings[0].Mark.User == "ana"
	})
	if err := f.Unmark(t.Context(), mine.ID); err != nil {
		t.Errorf("removing a mark: %v, want no error", err)
	}
	silence := &model.Mark{User: "ben", Reason: "known", Until: time.Now().Add(time.Hour), Key: about}
	if err := f.Mark(t.Context(), silence); err != nil {
		t.Fatal(err)
	}
	fleet("silenced", func(f *runindex.Fleet) bool {
		return len(f.Findings) == 0 && len(f.Silenced) == 1 && f.Failed == 2 && f.Open()["failing"] == 0
	})
	quiet := func(run string, at time.Time, want bool) {
		t.Helper()
		if got, err := f.Quiet(t.Context(), run, at); err != nil || got != want {
			t.Errorf("a run is quiet: %v, %v, want %v", got, err, want)
		}
	}
	quiet(failing("web1"), time.Now(), true)
	last := failing("web1", "web3") // a further host
	quiet(last, time.Now(), false)
	fleet("the further host needs a look", func(f *runindex.Fleet) bool {
		return len(f.Findings) == 1 && slices.Equal(f.Findings[0].Hosts, []string{"web3"}) && f.Open()["failing"] == 1
	})
	fleet("the silence is listed for the repaired host", func(f *runindex.Fleet) bool {
		return len(f.Silenced) == 1 && len(f.Dormant) == 1 && slices.Equal(f.Dormant[0].Hosts, []string{"web2"}) && f.Dormant[0].Mark.ID == silence.ID
	})
	quiet(failing("web1"), time.Now().Add(2*time.Hour), false)
}
