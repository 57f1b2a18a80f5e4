package converge

import (
	"slices"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/inputs"
	"volant/controller/server/status/revision"
)

func changeOf(c model.InputChange) model.Event {
	return model.Event{Kind: model.ReasonInputChanged, Inputs: []model.InputChange{c}}
}

var rotated = Doubt{Cause: changeOf(model.InputChange{Kind: model.InputSecret, Name: "db"}), Needs: []string{model.FollowSecrets}}

func TestChangedInputIsPendingUntilItIsFollowed(t *testing.T) {
	j := converged(t, "w1", "w2")
	j.Doubts = map[string]Doubt{"w1": rotated}
	j.Follow = []string{model.FollowInventory}
	j.expect(time.Hour)
	j.expectState("w1", model.ConvergencePending, "The secret db changed. Run the job")
	j.expectState("w2", model.ConvergenceDone, "")
	if !j.state["w1"].HasRelease() || j.state["w1"].New {
		t.Fatalf("expected w1 to count as configured, got %+v", j.state["w1"])
	}

	j.Follow = []string{model.FollowSecrets}
	j.expect(0, "w1")
	j.end()
	j.Doubts = nil
	j.expect(time.Hour)
	j.expectState("w1", model.ConvergenceDone, "")
}

func TestOrderedJobFollowsSecretWithoutRest(t *testing.T) {
	j := converged(t, "w1", "w2")
	j.Follow = []string{model.FollowInventory, model.FollowSecrets}
	j.Others = map[string]Other{"infra/web": {}, "infra/lb": {After: []string{"infra/web"}}}
	moved := Doubt{Cause: changeOf(model.InputChange{Kind: model.InputOwnGroups, Gained: model.NamesOf([]string{"beta"}, 0)}), Needs: []string{model.FollowInventory}}
	j.Doubts = map[string]Doubt{"w1": moved}
	j.expect(0, "w1")
	j.end()

	shared := rotated
	shared.Secrets = []string{"db"}
	j.Doubts = map[string]Doubt{"w1": shared, "w2": shared}
	j.expect(0, "w1", "w2")
	j.end()

	j.Doubts = map[string]Doubt{"w1": moved}
	j.expect(FollowRest / 2)
	j.expect(FollowRest/2, "w1")
}

func TestFollowedRunsRestAndObeyWindowsAndRefusals(t *testing.T) {
	j := converged(t, "lb")
	j.Follow = []string{model.FollowSecrets}
	j.Doubts = map[string]Doubt{"lb": rotated}
	j.expect(0, "lb")
	j.end()
	j.expect(FollowRest / 2)
	j.expect(FollowRest/2, "lb")
	j.end()

	j.InWindow = false
	j.expect(time.Hour)
	j.expectState("lb", model.ConvergencePending, "windows")
	j.InWindow = true
	j.Rollout = 7
	j.expect(time.Hour)
	j.expectState("lb", model.ConvergencePending, "Rollout 7")
	j.Rollout = 0
	j.Doubts["lb"] = Doubt{Cause: changeOf(model.InputChange{Kind: model.InputMembers, Name: "web", Lost: model.NamesOf([]string{"w1"}, 0)}), Wait: "It is empty."}
	j.expect(time.Hour)
	j.expectState("lb", model.ConvergencePending, "It is empty.")
}

func TestFailedRunForAnInputIsRetriedAndStartsOverWithANewValue(t *testing.T) {
	j := converged(t, "w1")
	j.Follow = []string{model.FollowSecrets}
	j.Doubts = map[string]Doubt{"w1": rotated}
	for range MaxAttempts {
		j.expect(time.Minute, "w1")
		j.end("w1")
		j.Doubts = nil // the failed run has read the new value
		j.expect(0)
	}
	j.expect(time.Hour)
	j.expectState("w1", model.ConvergenceFailed, "failed")

	j.Doubts = map[string]Doubt{"w1": {Cause: rotated.Cause, Needs: rotated.Needs, Untried: true}}
	j.expect(0, "w1")
}

func TestHostThatAReleaseMissedGetsItEvenWithTheSameRevision(t *testing.T) {
	j := converged(t, "w1", "w2")
	j.run(revision.Event{Revision: "a", Verdict: revision.Released, Applied: []string{"w1"}})
	j.expect(0, "w2")
}

func TestHostOnARejectedRevisionGetsTheReleaseAfterItsRolloutHasEnded(t *testing.T) {
	j := converged(t, "w1")
	j.run(revision.Event{Revision: "b", Verdict: revision.Rejected, Gate: true, Applied: []string{"w1"}, Rollout: 3, Open: true})
	j.expect(time.Hour)
	j.expectState("w1", model.ConvergencePending, "rollout 3")

	j.events[len(j.events)-1].Open = false
	j.History = revision.Derive(j.events)
	j.expect(0, "w1")
}

func TestHostWithAnotherMachineIDIsNewAndReplaced(t *testing.T) {
	j := converged(t, "w1")
	j.InWindow = false
	j.events = j.events[:1]
	j.History = revision.Derive(j.events)
	j.expect(0, "w1")
	if c := j.state["w1"]; !c.New || !c.Replaced {
		t.Fatalf("expected a new host in place of another, got %+v", c)
	}
}

func TestHostThatIsRebuiltWhileItAwaitsAReleaseIsNew(t *testing.T) {
	j := converged(t, "w1")
	j.InWindow = false
	j.run(revision.Event{Revision: "b", Verdict: revision.Released})
	j.expect(0)
	j.expectState("w1", model.ConvergencePending, "window")

	j.events = slices.Delete(j.events, 1, 2) // the run on the earlier machine
	j.History = revision.Derive(j.events)
	j.expect(0, "w1")
	if c := j.state["w1"]; !c.New || !c.Replaced {
		t.Fatalf("expected a new host in place of another, got %+v", c)
	}
}

func TestHostThatAnnouncedItsDepartureLeavesADynamicInventoryAndConvergesIfItReturns(t *testing.T) {
	j := newJob(t)
	j.Listing.Hosts["ip-1"] = true
	j.expect(0, "ip-1")
	j.end()
	j.expect(time.Minute)

	j.Left = map[string]time.Time{"ip-1": j.Now}
	j.expect(10 * time.Second)
	j.expectState("ip-1", model.ConvergenceDeparted, "")
	j.Left = nil
	j.Doubts = map[string]Doubt{"ip-1": {Cause: model.Event{Kind: model.ReasonReturned}, Wait: "The drift is acknowledged.", Claimed: true}}
	j.expect(time.Minute)
	j.expectState("ip-1", model.ConvergencePending, "acknowledged")
	j.Doubts = nil
	j.expect(0, "ip-1")
}

func TestHostThatNoListingHasHadDeparts(t *testing.T) {
	j := newJob(t)
	j.run(revision.Event{Revision: "a", Verdict: revision.Released, Applied: []string{"ip-1"}})
	j.Removed = []string{"ip-1"}
	j.expect(time.Minute)
	j.expectState("ip-1", model.ConvergenceDeparted, "")
}

func TestReleaseWithoutHostsGoesToOneHostFirst(t *testing.T) {
	start := func() *job {
		j := newJob(t)
		j.run(revision.Event{Revision: "b", Verdict: revision.Released, Empty: true, Hostless: true})
		j.enroll("w1", "w2", "w3")
		j.expect(0, "w1")
		j.expect(time.Hour)
		j.expectState("w2", model.ConvergencePending, "w1 gets it first")
		return j
	}

	j := start()
	j.end()
	j.expect(0, "w2", "w3")

	j = start()
	for range MaxAttempts - 1 {
		j.end("w1")
		j.expect(time.Minute, "w1")
	}
	j.end("w1")
	j.expect(time.Hour)
	j.expectState("", model.ConvergenceStopped, "failed on the first one, w1")
}

func TestJobWaitsOnEachHostForThoseThatComeFirst(t *testing.T) {
	const base, web = "infra/base", "infra/web"
	for name, c := range map[string]struct {
		link  []string
		after bool
		row   model.Convergence // of base
		waits bool
	}{
		"base is first in the link and runs":  {[]string{base, web}, false, model.Convergence{State: model.ConvergenceRunning, New: true}, true},
		"base is first and will be retried":   {[]string{base, web}, false, model.Convergence{State: model.ConvergenceFailed, New: true, Since: time.Unix(1, 0)}, true},
		"base is first, but needs a user":     {[]string{base, web}, false, model.Convergence{State: model.ConvergencePending, New: true}, false},
		"base is second in the link":          {[]string{web, base}, false, model.Convergence{State: model.ConvergencePending, New: true, Since: time.Unix(1, 0)}, false},
		"after overrides the link":            {[]string{web, base}, true, model.Convergence{State: model.ConvergencePending, New: true}, true},
		"after waits for a failed first run":  {[]string{web, base}, true, model.Convergence{State: model.ConvergenceFailed, New: true}, true},
		"after ends with the success of base": {[]string{web, base}, true, model.Convergence{State: model.ConvergenceDone, New: true}, false},
		"after ignores an unselected host":    {[]string{web, base}, true, model.Convergence{State: model.ConvergencePending, New: true, Unselected: true}, false},
		"after ignores an unfollowed input":   {[]string{web, base}, true, model.Convergence{State: model.ConvergencePending, Cause: model.ReasonInputChanged}, false},
	} {
		t.Run(name, func(t *testing.T) {
			j := newJob(t)
			j.enroll("w1", "w2")
			j.Enrolled["w1"] = model.EnrolledHost{Name: "w1", Jobs: c.link, Enrolled: j.Now}
			j.Others = map[string]Other{base: {State: State{"w1": c.row, "w2": {State: model.ConvergenceDone}}}}
			if c.after {
				j.Others[web] = Other{After: []string{base}}
			}

			if !c.waits {
				j.expect(time.Minute, "w1", "w2")
				return
			}
			j.expect(time.Minute, "w2")
			j.expectState("w1", model.ConvergencePending, "infra/base comes first")
		})
	}
}

func TestAfterWaitsForAListingThatCanHaveTheHost(t *testing.T) {
	j := newJob(t)
	listing := &Listing{Valid: j.Now.Add(-time.Second)}
	j.Others = map[string]Other{"infra/web": {After: []string{"infra/base"}}, "infra/base": {Released: true, Listing: listing}}
	j.Listing.Hosts["ip-1"] = true
	j.expect(time.Minute)
	if !slices.Equal(j.last.Relist, []string{"infra/base"}) {
		t.Fatalf("expected base to be listed again, got %v", j.last.Relist)
	}

	listing.Valid = j.Now // base does not select the host
	j.expect(0, "ip-1")
}

func TestBusyHostDelaysNoOtherAndAQueuedRequestGivesItsReason(t *testing.T) {
	j := newJob(t)
	j.Busy = map[string]string{"slow": "The job infra/base"}
	j.enroll("slow", "w1")
	j.expect(0, "w1")
	j.expectState("slow", model.ConvergencePending, "infra/base is running")

	j.Results[2] = Result{Queued: true, Waits: "All slots are taken."}
	j.enroll("w2")
	j.expect(time.Minute)
	j.expectState("w1", model.ConvergenceRunning, "All slots")
	j.expectState("w2", model.ConvergencePending, "All slots")
}

func TestHostIsVisibleOnceItHasConvergedAndWhileItServes(t *testing.T) {
	now := time.Unix(1e9, 0)
	inventory := inputs.NewInventory(record.Listing{Hosts: []string{"h", "peer"}, Groups: map[string]string{"web": "0-1"}}, nil)
	own := &Listing{Started: now, Inventory: inventory, Changed: map[string]time.Time{"h": now}}
	withRow := func(c model.Convergence) Other { return Other{Released: true, State: State{"h": c}} }
	running := model.Convergence{State: model.ConvergenceRunning, New: true}
	rebuilt := model.Convergence{State: model.ConvergencePending, New: true, Replaced: true}
	rejected := withRow(model.Convergence{State: model.ConvergencePending})
	rejected.Rejected = map[string]bool{"h": true}
	former := withRow(model.Convergence{State: model.ConvergenceRunning})
	former.Former = map[string]bool{"h": true}
	spare := func(listed time.Time) Other {
		job := withRow(model.Convergence{State: model.ConvergencePending, New: true, Unselected: true})
		job.Listing = &Listing{Valid: listed}
		return job
	}

	for name, c := range map[string]struct {
		job          Other
		listed, left bool
		want         bool
	}{
		"converged":                         {job: withRow(model.Convergence{State: model.ConvergenceDone, New: true}), want: true},
		"converging":                        {job: withRow(running)},
		"failed its first run":              {job: withRow(model.Convergence{State: model.ConvergenceFailed, New: true})},
		"lacks a later release":             {job: withRow(model.Convergence{State: model.ConvergencePending}), want: true},
		"serves, and is new to another job": {job: withRow(running), listed: true, want: true},
		"served, but was rebuilt":           {job: withRow(rebuilt), listed: true},
		"on a rejected revision":            {job: rejected},
		"serves a rejected revision":        {job: rejected, listed: true, want: true},
		"missed a release in another group": {job: former},
		"serves, and was left out":          {job: former, listed: true, want: true},
		"unselected in its earlier groups":  {job: spare(now.Add(-time.Second))},
		"unselected in its present groups":  {job: spare(now), want: true},
		"has left":                          {listed: true, left: true},
		"not yet listed by a job":           {job: Other{Released: true, Listing: &Listing{Valid: now.Add(-time.Second)}}},
		"not selected by a later listing":   {job: Other{Released: true, Listing: &Listing{Valid: now}}, want: true},
		"not selected by an equal listing":  {job: Other{Released: true, Listing: &Listing{Inventory: inventory}}, want: true},
		"like the hosts of a broken job":    {job: Other{Released: true, Unlisted: true, State: State{"peer": {State: model.ConvergenceDone}}}},
		"unlike those of a broken job":      {job: Other{Released: true, Unlisted: true}, want: true},
	} {
		v := Visibility{Listing: own, Jobs: map[string]Other{"infra/web": c.job}, Listed: func(string) bool { return c.listed }}
		if c.left {
			v.Left = map[string]time.Time{"h": now}
		}
		if hosts, _ := v.Hosts(); slices.Contains(hosts.Ready, "h") != c.want || slices.Contains(hosts.Waiting, "h") == c.want {
			t.Errorf("%s: expected the host to be visible: %t, got %+v", name, c.want, hosts)
		}
	}
}

func TestOfflineHostKeepsItsFollowObstacle(t *testing.T) {
	j := newJob(t)
	j.Follow = []string{model.FollowSecrets}
	j.enroll("canary", "plain")
	j.expect(0, "canary", "plain")
	j.end()
	j.run(revision.Event{Revision: "b", Applied: []string{"canary"}})
	j.expect(0)

	clear(j.Connected)
	if got := FollowObstacles(j.state, j.Facts); len(got) != 2 || !got["canary"].NeedsUser || got["plain"].NeedsUser {
		t.Errorf("expected only canary to wait for a user, got %+v", got)
	}
}

func TestHostWithoutAttemptsCannotFollow(t *testing.T) {
	j := converged(t, "w1", "w2")
	j.Follow = []string{model.FollowSecrets}
	j.run(revision.Event{Revision: "b", Verdict: revision.Released, Applied: []string{"w2"}})
	for range MaxAttempts {
		j.expect(time.Minute, "w1")
		j.end("w1")
		j.expect(0)
	}

	j.Doubts = map[string]Doubt{"w1": rotated}
	j.expect(time.Hour)
	if got := FollowObstacles(j.state, j.Facts); len(got) != 1 || !got["w1"].NeedsUser {
		t.Errorf("expected only w1 to wait for a user, got %+v", got)
	}
}

func TestHostThatAReleaseExcludesStaysVisible(t *testing.T) {
	j := converged(t, "w1")
	j.History = revision.Derive(j.events[:1])
	j.History.Former = map[string]bool{"w1": true}
	own := &Listing{Inventory: inputs.NewInventory(record.Listing{Hosts: []string{"w1"}}, nil)}

	excluding := &Listing{Started: j.Now}
	selecting := &Listing{Started: j.Now, Hosts: map[string]bool{"w1": true}}
	for i, listing := range []*Listing{nil, excluding, nil, selecting} { // a release has none at first
		j.Listing = listing
		j.state = Decide(j.state, j.Facts).State
		web := Other{Released: true, State: j.state, Listing: listing}
		v := Visibility{Listing: own, Jobs: map[string]Other{"infra/web": web}, Listed: func(string) bool { return true }}
		if hosts, _ := v.Hosts(); len(hosts.Ready) != 1 || j.state["w1"].New {
			t.Errorf("listing %d: expected a visible host that is not new, got %+v, %+v", i, hosts, j.state["w1"])
		}
	}
}

func TestBadInputDoesNotMakeAConvergedHostTheCanaryAgain(t *testing.T) {
	j := newJob(t)
	j.run(revision.Event{Revision: "b", Verdict: revision.Released, Empty: true, Hostless: true})
	j.Follow = []string{model.FollowSecrets}
	j.enroll("lb")
	j.expect(0, "lb")
	j.end()
	j.expect(time.Hour)

	j.Doubts = map[string]Doubt{"lb": rotated}
	for range MaxAttempts {
		j.expect(time.Hour, "lb")
		j.end("lb")
	}
	j.expect(time.Hour)

	corrected := rotated
	corrected.Untried = true
	j.Doubts["lb"] = corrected
	j.expect(time.Hour, "lb")
}
