package converge

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
)

// job is a converging job whose requests the test ends.
type job struct {
	Facts
	t      *testing.T
	state  State
	events []revision.Event
	last   Decision
	hosts  map[int64][]string // by request
}

// newJob returns a job whose request 1 has released the revision a.
func newJob(t *testing.T) *job {
	j := &job{t: t, hosts: map[int64][]string{}, Facts: Facts{
		Now: time.Unix(1e9, 0), Project: "infra", Job: "web", MaxFailures: 2, InWindow: true, Listing: &Listing{Hosts: map[string]bool{}},
		Enrolled: map[string]model.EnrolledHost{}, Connected: map[string]time.Time{}, Results: map[int64]Result{},
	}}
	j.run(revision.Event{Revision: "a", Verdict: revision.Released})
	return j
}

func (j *job) nextID() int64 {
	id := int64(len(j.hosts) + 1)
	j.hosts[id] = nil
	return id
}

func (j *job) run(e revision.Event) {
	if e.Request == 0 {
		e.Request = j.nextID()
	}
	e.Started = j.Now
	j.events = append(j.events, e)
	j.History = revision.Derive(j.events)
}

func (j *job) enroll(hosts ...string) {
	for _, host := range hosts {
		j.Enrolled[host] = model.EnrolledHost{Name: host, Jobs: []string{"infra/web"}, Enrolled: j.Now}
		j.Connected[host], j.Listing.Hosts[host] = j.Now, true
	}
}

// after decides now and after some time, and returns the hosts of the new requests.
func (j *job) after(d time.Duration) (started []string) {
	for _, step := range []time.Duration{0, d, CollectFor} {
		j.Now = j.Now.Add(step)
		j.Listing.Started = j.Now
		j.last = Decide(j.state, j.Facts)
		j.state = j.last.State
		for _, b := range j.last.Batches {
			id := j.nextID()
			j.hosts[id], j.Results[id], started = b.Hosts, Result{Running: true}, append(started, b.Hosts...)
			for _, host := range b.Hosts {
				c := j.state[host]
				c.State, c.Request = model.ConvergenceRunning, id
				j.state[host] = c
			}
		}
	}
	return started
}

func (j *job) expect(d time.Duration, hosts ...string) {
	j.t.Helper()
	if got := j.after(d); !slices.Equal(got, hosts) {
		j.t.Fatalf("expected a run on %v, got %v with the state %+v", hosts, got, j.state)
	}
}

func (j *job) expectState(host string, state model.ConvergenceState, why string) {
	j.t.Helper()
	if c := j.state[host]; c.State != state || !strings.Contains(c.Why, why) {
		j.t.Fatalf("expected %q to be %s because of %q, got %+v", host, state, why, c)
	}
}

// end ends the running requests, which fail on some hosts.
func (j *job) end(failing ...string) {
	for id, r := range j.Results {
		if !r.Running {
			continue
		}
		e, failed := revision.Event{Request: id, Revision: j.History.Released.ID, Repeats: true}, map[string]bool{}
		for _, host := range j.hosts[id] {
			failed[host] = slices.Contains(failing, host)
			if failed[host] {
				e.Incomplete = append(e.Incomplete, host)
			} else {
				e.Applied = append(e.Applied, host)
			}
		}
		j.Results[id] = Result{Failed: failed}
		j.run(e)
	}
}

// converged returns a job with enrolled hosts that have the revision a.
func converged(t *testing.T, hosts ...string) *job {
	j := newJob(t)
	j.enroll(hosts...)
	j.expect(0, hosts...)
	j.end()
	j.expect(time.Hour)
	j.expectState(hosts[0], model.ConvergenceDone, "")
	return j
}

func TestArrivalsAreCollectedAndBatchesOverlap(t *testing.T) {
	j := newJob(t)
	j.enroll("w1")
	d := Decide(nil, j.Facts)
	if len(d.Batches) > 0 || !d.Next.Equal(j.Now.Add(CollectFor)) {
		t.Fatalf("expected a wait of %s, got %+v", CollectFor, d)
	}
	j.expect(0, "w1")
	for i := range MaxBatch + 1 {
		j.enroll(fmt.Sprint("x", i))
	}
	if got := j.after(0); len(got) != MaxBatch+1 || len(j.hosts[3]) != MaxBatch {
		t.Fatalf("expected two more batches beside the first, got %d hosts", len(got))
	}
}

func TestOnlyAdmittedHostsConverge(t *testing.T) {
	j := newJob(t)
	j.enroll("old", "other", "unselected")
	j.Enrolled["old"] = model.EnrolledHost{Enrolled: j.Now}
	j.Enrolled["other"] = model.EnrolledHost{Enrolled: j.Now, Jobs: []string{"infra/db"}}
	delete(j.Listing.Hosts, "unselected")
	j.expect(time.Minute)
	j.expectState("old", model.ConvergencePending, "not been admitted")
	j.expectState("other", model.ConvergencePending, "not been admitted")
	j.expectState("unselected", model.ConvergencePending, "do not select")
}

func TestReturningHostGetsTheReleaseWithinWindowsAndHolds(t *testing.T) {
	j := converged(t, "w1", "w2")
	delete(j.Connected, "w2")
	j.run(revision.Event{Revision: "b", Verdict: revision.Released, Applied: []string{"w1"}})
	j.expect(time.Minute)
	j.expectState("w2", model.ConvergencePending, "offline")
	j.InWindow, j.Connected["w2"] = false, j.Now
	j.enroll("w3")
	j.expect(time.Minute, "w3")
	j.expectState("w2", model.ConvergencePending, "windows")
	j.InWindow, j.Held = true, map[string]*model.Hold{"w2": {}}
	j.expect(time.Minute)
	j.expectState("w2", model.ConvergencePending, "held")
	j.Held = nil
	j.expect(0, "w2")
}

func TestRejectedReleaseIsNotApplied(t *testing.T) {
	j := newJob(t)
	j.run(revision.Event{Revision: "a", Verdict: revision.Rejected, Gate: true})
	j.enroll("w1")
	j.expect(time.Hour)
	j.expectState("w1", model.ConvergencePending, "rejected")
}

func TestNewerRevisionsAndCanceledRunsAreLeftAlone(t *testing.T) {
	j := converged(t, "w1", "w2", "w3")
	j.run(revision.Event{Revision: "b", Verdict: revision.Released, Applied: []string{"w1", "w2", "w3"}})
	j.expect(time.Minute)
	j.run(revision.Event{Revision: "c", Applied: []string{"w1"}})
	j.run(revision.Event{Revision: "a", Applied: []string{"w2"}})
	j.run(revision.Event{Revision: "b", Incomplete: []string{"w3"}})
	j.expect(time.Hour)
	j.run(revision.Event{Revision: "a", Applied: []string{"w2"}, Repeats: true})
	j.expect(time.Hour)
}

func TestHostThatConvergedDuringARolloutGetsItsRevisionAfterward(t *testing.T) {
	j := newJob(t)
	rollout := j.nextID()
	j.enroll("w1")
	j.expect(0, "w1")
	j.end()
	j.expect(time.Minute)
	j.run(revision.Event{Request: rollout, Revision: "b", Verdict: revision.Released})
	j.expect(0, "w1")
}

func TestRebuiltHostIsNew(t *testing.T) {
	j := converged(t, "w1")
	j.InWindow = false
	j.enroll("w1")
	j.expect(0, "w1")
}

func TestFailedHostIsRetriedTwiceWhateverItsConnectionDoes(t *testing.T) {
	j := newJob(t)
	j.enroll("w1")
	for range MaxAttempts {
		j.expect(time.Minute, "w1")
		j.end("w1")
		j.expect(time.Second)
		j.expectState("w1", model.ConvergenceFailed, "failed")
		j.Connected["w1"] = j.Now
	}
	j.expect(24 * time.Hour)
	j.run(revision.Event{Revision: "b", Verdict: revision.Released})
	j.expect(0, "w1")
}

func TestHostThatKeepsDisconnectingIsRetriedLessOften(t *testing.T) {
	j, runs := newJob(t), 0
	j.enroll("w1")
	for end := j.Now.Add(time.Hour); j.Now.Before(end); {
		j.Connected["w1"] = j.Now
		runs += len(j.after(time.Second))
		clear(j.Results)
	}
	if runs < 10 || runs > 13 || len(j.state) != 1 {
		t.Fatalf("expected about 12 runs in an hour and no stop, got %d and %+v", runs, j.state)
	}
}

func TestFailuresOfReplacedInstancesStopTheJobUntilARelease(t *testing.T) {
	j := newJob(t)
	for _, host := range []string{"f1", "f2", "ok", "f3", "f4", "f5"} {
		j.enroll(host)
		j.expect(0, host)
		j.end("f1", "f2", "f3", "f4", "f5")
		j.expect(0)
		delete(j.Enrolled, host)
		delete(j.Listing.Hosts, host)
	}
	j.enroll("w1")
	j.expect(time.Hour)
	j.expectState("", model.ConvergenceStopped, "max_failures")
	j.expectState("f5", model.ConvergenceDeparted, "")
	j.run(revision.Event{Revision: "b", Verdict: revision.Released})
	j.expect(0, "w1")
}

func TestCanceledRunIsNotRepeated(t *testing.T) {
	j := newJob(t)
	j.enroll("w1")
	j.expect(0, "w1")
	j.Results[2] = Result{Canceled: true, Failure: "Canceled."}
	j.expect(time.Hour)
	j.expectState("w1", model.ConvergenceFailed, "Canceled")
}

func TestNameThatReturnsToADynamicInventoryAfterALongAbsenceConvergesAgain(t *testing.T) {
	j := newJob(t)
	j.Listing.Hosts["ip-1"] = true
	j.expect(0, "ip-1")
	j.end()
	for _, absence := range []time.Duration{30 * time.Second, 48 * time.Hour} {
		j.expect(0)
		delete(j.Listing.Hosts, "ip-1")
		j.expect(absence)
		j.expectState("ip-1", model.ConvergenceDeparted, "")
		j.Listing.Hosts["ip-1"] = true
	}
	j.expect(0, "ip-1")
}

func TestExpiredHostIsNotTakenForAHostOfAnotherInventory(t *testing.T) {
	j := converged(t, "w1")
	delete(j.Enrolled, "w1") // the listing still has it
	j.expect(time.Second)
	j.expectState("w1", model.ConvergenceDeparted, "")
	delete(j.Listing.Hosts, "w1")
	j.expect(keepDeparted + time.Minute)
	j.expectState("w1", model.ConvergenceDeparted, "")
	clear(j.History.Hosts) // as after a run on all hosts
	j.expect(0)
	if len(j.state) > 0 {
		t.Fatalf("expected the departure to be forgotten, got %+v", j.state)
	}
}

func TestRowOfFormat1OpensWhole(t *testing.T) {
	stored, err := os.ReadFile("testdata/row-1.json")
	var c model.Convergence
	if err := errors.Join(err, json.Unmarshal(stored, &c)); err != nil {
		t.Fatal(err)
	}
	if text, err := json.Marshal(c); string(text)+"\n" != string(stored) {
		t.Errorf("expected the same row, got %s, %v", text, err)
	}
}

func TestConvergenceDoesNotOvertakeARollback(t *testing.T) {
	j := converged(t, "w1")
	j.run(revision.Event{Revision: "b", Verdict: revision.Rejected, Applied: []string{"w1"}})
	replaced := j.History.ByID("b")
	replaced.RolledBack = true
	j.Rollout = replaced.Request
	j.expect(time.Hour)
	j.expectState("w1", model.ConvergencePending, "in progress")

	j.Rollout = 0
	j.expect(0, "w1")
}

func TestNewHostConvergesOnlyWhenNewerRevisionCompletes(t *testing.T) {
	j := converged(t, "w1")
	j.enroll("w2")
	j.expect(0, "w2")
	j.end("w2")
	j.expect(0)

	j.run(revision.Event{Revision: "b", Incomplete: []string{"w1", "w2"}})
	j.expect(time.Hour)
	j.expectState("w1", model.ConvergenceDone, "")
	if c := j.state["w2"]; !awaitsFirstRun(c) {
		t.Fatalf("expected the host to stay new, got %+v", c)
	}

	j.run(revision.Event{Revision: "b", Applied: []string{"w2"}})
	j.expect(0)
	j.expectState("w2", model.ConvergenceDone, "")
}

func TestPlanWithoutChangesDoesNotConvergeFailedNewHost(t *testing.T) {
	j := converged(t, "w1")
	j.enroll("w2")
	j.expect(0, "w2")
	j.end("w2")
	j.expect(0)

	j.Failed = map[string]bool{"w1": true, "w2": true}
	j.run(revision.Event{Revision: "a", Verdict: revision.Released, Empty: true, Applied: []string{"w1", "w2"}})
	j.expect(0, "w2")
	j.end()
	j.expect(0)
	j.expectState("w2", model.ConvergenceDone, "")
}

func TestDepartureEndsWhenALaterCommitAddsTheHostAgain(t *testing.T) {
	j := newJob(t)
	j.Listing.Hosts["w1"] = true
	j.expect(0, "w1")
	j.end()
	j.expect(0)
	delete(j.Listing.Hosts, "w1")
	j.expect(time.Minute)
	j.expectState("w1", model.ConvergenceDeparted, "")

	j.run(revision.Event{Revision: "b", Applied: []string{"w1"}}) // with a limit, so it releases nothing
	j.expect(time.Minute)
	if c, known := j.state["w1"]; known {
		t.Errorf("expected the departure to end, got %+v", c)
	}
}

func TestCanaryOfARejectedCommitDoesNotDepart(t *testing.T) {
	j := converged(t, "w1")
	j.Listing.Static, j.Listing.Hosts["w2"] = true, true
	j.expect(0, "w2")
	j.end()
	j.expect(0)
	delete(j.Listing.Hosts, "w2")
	j.expect(time.Minute)
	j.expectState("w2", model.ConvergenceDeparted, "")

	j.run(revision.Event{Revision: "b", Verdict: revision.Rejected, Gate: true, Applied: []string{"w2"}})
	j.expect(time.Minute)
	if c, known := j.state["w2"]; known {
		t.Errorf("expected the host to have the status of its last run, got %+v", c)
	}
}
