package converge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
)

// FollowRest is the least time between a host's convergence and a run for changed inputs, so that
// many arrivals cause few runs.
const FollowRest = 12 * time.Second

// RunToApply is the advice for a change that no run applies by itself.
const RunToApply = "Run the job to apply the change."

// Doubt is a reason why a host that has got a revision may differ from what that would write now.
type Doubt struct {
	// Cause is the typed reason. Its Kind is "" in the zero Doubt.
	Cause model.Event
	// Needs are the values that follow must have for a run to start by itself.
	Needs []string
	// Secrets are the names of those that have changed.
	Secrets []string
	// Wait says why no run may start whatever the job follows, or is "".
	Wait string
	// AwaitsTurn says that Wait is only an earlier job that is about to apply a shared secret.
	AwaitsTurn bool
	// Claimed says that Wait protects an acknowledged fix. That also holds for a host that has
	// returned.
	Claimed bool
	// Blocked says that the job follows one of the changes, but no run starts until a user acts.
	Blocked bool
	// Split says that another job has a newer value of a shared secret. That also matters for a
	// host that lacks the release.
	Split bool
	// Unchecked says that nothing is known about the host until a run or a check has visited it.
	Unchecked bool
	// OtherMachine says that the host may have been rebuilt, and that a check will tell.
	OtherMachine bool
	// Untried says that the inputs have changed again since a run failed on the host.
	Untried bool
	// Groups are those that its tasks have read. A run must not find one of them empty.
	Groups []string
}

// Stands reports whether there is a doubt.
func (d Doubt) Stands() bool { return d.Cause.Kind != "" }

// Text describes the cause in a sentence.
func (d Doubt) Text() string { return d.Cause.Text() + "." }

// mayRest reports whether FollowRest applies to a change. Ordered jobs may share a secret, and a
// host that rested would be locked out by those that already have the new value.
func (d *decider) mayRest(doubt Doubt) bool {
	return len(doubt.Secrets) == 0 || len(d.OrderedPairs(d.fullName())) == 0
}

// doubtAbout returns the doubt about a host that does not lack the release.
func (d *decider) doubtAbout(c model.Convergence, applied revision.Applied) (_ Doubt, doubted bool) {
	if doubt, ok := d.Doubts[c.Host]; ok {
		return doubt, true
	}

	// A run that has failed has read the present inputs, but may not have applied them.
	if c.Cause == "" || !applied.Incomplete {
		return Doubt{}, false
	}
	doubt := Doubt{Cause: model.Event{Kind: c.Cause}}
	if !applied.Repeats && len(d.Follow) == 0 {
		doubt.Wait = "The last run failed on the host. Run the job again."
	}
	return doubt, true
}

// doubtObstacle says why a run must not resolve a doubt, or returns zero.
func (d *decider) doubtObstacle(doubt Doubt, applied revision.Applied) wait {
	unfollowed := slices.ContainsFunc(doubt.Needs, func(input string) bool { return !slices.Contains(d.Follow, input) })
	released := d.History.Released
	hasOtherRevision := released != nil && released.Status == revision.Released && !applied.Of(released.ID)

	switch {
	case doubt.AwaitsTurn:
		return wait{forTurn, doubt.Wait}
	case doubt.Wait != "":
		return waitBecause(doubt.Wait)
	case unfollowed:
		return waitBecause(RunToApply)
	case d.Rollout != 0: // a host that changes after the plan would leave its wave
		return waitBecause(fmt.Sprintf("Rollout %d is in progress.", d.Rollout))
	case hasOtherRevision: // without a usable release, obstacle has the reason
		return waitBecause(whyOtherRevision)
	}
	return wait{}
}

const adviceOffline = "Wait for its return, remove it, or run the jobs that share the secret."

// WhyUnreachable is the FollowObstacle of a host that its last run has missed over SSH.
const WhyUnreachable = "The host is unreachable. " + adviceOffline

// FollowObstacle is why a host of a job would not get a changed secret now.
type FollowObstacle struct {
	Job, Host, Why string
	// NeedsUser says that it does not end by itself, and Window that it ends with the next window.
	NeedsUser, Window bool
}

// FollowObstacles returns the obstacles by host, whether or not a secret has changed, since another
// job may notice the change first. An offline host may still serve with the earlier value. Its
// other obstacles come first, since all hosts are offline when the server starts.
func FollowObstacles(state State, f Facts) map[string]FollowObstacle {
	d := &decider{Facts: f, Decision: Decision{State: state}}
	_, stopped := state[""]
	obstacles := map[string]FollowObstacle{}
	for host, c := range state {
		applied, known := d.applied(c)
		if !known || c.State == model.ConvergenceDeparted {
			continue
		}

		hasNoAttemptLeft := !c.New && c.Failures >= MaxAttempts && d.lacks(c)
		c.New = false // it has been configured, so windows apply
		w := d.obstacle(c)
		if w.kind == forHost && !d.InWindow { // its return would change nothing
			w = outsideWindows
		}

		doubt := d.Doubts[host]
		released := d.History.Released
		keepsOtherRevision := released != nil && !applied.Of(released.ID) && !d.lacks(c)
		waitsForUser := keepsOtherRevision || doubt.Blocked || doubt.Claimed
		waitsAfterReturn := w.kind == forHost && waitsForUser
		if !d.lacks(c) && (w.kind == forNothing || w.kind == forWindow || waitsAfterReturn) {
			doubt.Needs = append(slices.Clone(doubt.Needs), model.FollowSecrets)
			w = cmp.Or(d.doubtObstacle(doubt, applied), w)
		}
		if hasNoAttemptLeft { // a changed secret gives it none
			w = waitBecause("The release has failed on the host. Run the job, or resume its convergence.")
		}
		if w.kind == forNothing {
			continue
		}
		if w.kind == forHost {
			w.why += " " + adviceOffline
		}

		isStuck := d.Held[host] != nil || applied.Open || stopped || waitsForUser || hasNoAttemptLeft
		obstacles[host] = FollowObstacle{
			Job: d.fullName(), Host: host, Why: w.why,
			NeedsUser: isStuck && d.Rollout == 0, Window: w.kind == forWindow,
		}
	}
	return obstacles
}
