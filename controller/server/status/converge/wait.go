package converge

import (
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
)

// waitKind is what a host waits for, as far as a decision depends on it.
type waitKind int

const (
	forNothing waitKind = iota
	forHost             // its agent is offline
	forWindow
	forTurn // another job or a hold
	forOther
)

// wait keeps a host from its run. The zero value is none.
type wait struct {
	kind waitKind
	why  string // for display
}

// waitBecause returns a wait of no special kind, or none for "".
func waitBecause(why string) wait {
	if why == "" {
		return wait{}
	}
	return wait{forOther, why}
}

var outsideWindows = wait{forWindow, "The job is outside its maintenance windows."}

const whyOtherRevision = "The host has another revision than the released one. Run the job to release one for all hosts."

// obstacle says what a host waits for that lacks the released revision, or returns zero. If that is
// only its agent, it also adds the host to Decision.Offline.
func (d *decider) obstacle(c model.Convergence) wait {
	e := d.Enrolled[c.Host]
	decision := d.History.Decide(revision.Facts{Host: c.Host, Trigger: revision.Converge, Hold: d.Held[c.Host]})
	_, stopped := d.State[""]
	applied, known := d.applied(c)

	switch {
	case c.Enrolled && !d.admits(e):
		return waitBecause("The host has not been admitted to the job. Run the job on it, or admit it with volant agent admit.")
	case decision.Action == revision.Wait && d.Held[c.Host] != nil:
		return wait{forTurn, decision.Why}
	case decision.Action == revision.Wait:
		return waitBecause(decision.Why)
	case known && applied.Open: // its gates would judge another revision
		return waitBecause(fmt.Sprintf("The host is part of rollout %d, which has not ended.", applied.Rollout))
	case known && !c.New && d.isRollingBack(applied): // a run would overtake its waves and gates
		return waitBecause(fmt.Sprintf("Rollout %d is in progress.", d.Rollout))
	case d.Wait != "":
		return waitBecause(d.Wait)
	case stopped:
		return waitBecause("Convergence has stopped after repeated failures.")
	case !c.New && d.awaitedUndrain(c.Host) != "":
		return waitBecause(d.awaitedUndrain(c.Host) + " is still drained, so no other host is drained until a run has undrained it.")
	case c.Unselected:
		return waitBecause("The plays and the limit of the job do not select the host.")
	case c.Enrolled && d.Connected[c.Host].IsZero():
		d.Offline = append(d.Offline, c.Host)
		return wait{forHost, "The host is offline."}
	case !c.New && !d.InWindow:
		return outsideWindows
	}
	return wait{}
}

// awaitedUndrain returns a drained host that must return to service before a host is drained, or
// "". A release that fails verify would otherwise take max_failures hosts out of service. A new
// host has yet to serve, so it neither waits nor makes others wait.
func (d *decider) awaitedUndrain(host string) string {
	if slices.Contains(d.Drained, host) {
		return ""
	}
	for _, other := range d.Drained {
		if c, inJob := d.State[other]; inJob && c.State != model.ConvergenceDeparted && !awaitsFirstRun(c) {
			return other
		}
	}
	return ""
}

// isRollingBack reports whether the running rollout is the rollback of a host's revision.
func (d *decider) isRollingBack(applied revision.Applied) bool {
	r := d.History.ByID(applied.Revision)
	return r != nil && r.RolledBack && r.Request == d.Rollout
}
