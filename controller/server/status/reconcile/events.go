package reconcile

import (
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/inputs"
)

// observer finds an event that has happened to a host since its last run, or returns zero. It
// states a fact, and package status decides what that means.
type observer func(e *evidence, host string) model.Event

var observers = []observer{
	inputEvent, unreadableInput, expiredSecret, expiredStore, unlistedConfiguration,
	lostAgent, unreachableAgent, uncheckedChange,
	returned, leftGroups, rejoined, runningUndo, partOfOtherRevision, outdatedCandidate,
}

// observedKinds are the kinds of the observers. Such an event ends when it is no longer observed.
var observedKinds = []model.ReasonKind{
	model.ReasonInputChanged, model.ReasonOrderChanged, model.ReasonInputsUnverified, model.ReasonInputUnreadable,
	model.ReasonSecretExpired, model.ReasonStoreExpired, model.ReasonConfigured,
	model.ReasonAgentLost, model.ReasonAgentUnreachable, model.ReasonUncheckedChange,
	model.ReasonReturned, model.ReasonUnselected, model.ReasonRejoined, model.ReasonUndoing, model.ReasonPartOfOther,
	model.ReasonUnreleased, model.ReasonOutdated,
}

// storeEvents stores what has happened to the hosts of a job, and returns the observed events.
func (rc *Service) storeEvents(ctx context.Context, e *evidence) (map[string][]model.Event, error) {
	rc.keepRelistingAfter(ctx, e.project+"/"+e.job.Name, e.newerInventory())
	rc.keepRelistingAfter(ctx, e.project+"/"+e.job.Name, e.lastConfigured())

	byHost := map[string][]model.Event{}
	for host := range e.results {
		if events := e.observe(host); len(events) > 0 {
			byHost[host] = events
		}
	}
	if err := rc.History.SetEvents(ctx, e.jobID, observedKinds, byHost, e.results, rc.Now()); err != nil {
		return nil, err
	}
	if err := rc.History.SyncRevisions(ctx, e.jobID, e.history, e.results, rc.Now()); err != nil {
		return nil, err
	}
	return byHost, rc.noteReverted(ctx, e)
}

// observe returns the events of a host.
func (e *evidence) observe(host string) (events []model.Event) {
	for _, observe := range observers {
		if event := observe(e, host); event.Kind != "" {
			events = append(events, event)
		}
	}
	return events
}

// eventIf returns an event without details if a condition holds, or zero.
func eventIf(holds bool, kind model.ReasonKind) model.Event {
	if !holds {
		return model.Event{}
	}
	return model.Event{Kind: kind}
}

// stored returns the event of a kind that a host has, or zero.
func (e *evidence) stored(host string, kind model.ReasonKind) model.Event {
	event, _ := e.results[host].Facts.Event(kind)
	return event
}

// unreadableInput is about an input that the server has failed to read since the last run.
func unreadableInput(e *evidence, host string) model.Event {
	lastRun := e.results[host].Started
	for _, name := range e.secrets.failed {
		if e.hasSecret(host, name) && !e.secrets.started.Before(lastRun) {
			return model.Event{Kind: model.ReasonInputUnreadable, Names: []string{name}}
		}
	}
	listingFailed := e.survey.unlisted || e.survey.projectUnlisted
	return eventIf(listingFailed && !e.survey.started.Before(lastRun), model.ReasonInputUnreadable)
}

// unlistedConfiguration keeps the event of agent configure until a listing has the change.
func unlistedConfiguration(e *evidence, host string) model.Event {
	event, s := e.stored(host, model.ReasonConfigured), e.survey
	if event.Kind == "" || !listsEnrolled(e.job) {
		return model.Event{}
	}

	listedSince := !s.listed.Before(event.At) && !s.valid.Before(event.At)
	longAgo := s.valid.Sub(event.At) >= surveyInterval // the clock that dated the change may be ahead
	if s.inventory != nil && (listedSince || longAgo) {
		return model.Event{}
	}
	return event
}

// lastConfigured returns the time of the latest event of agent configure, or zero.
func (e *evidence) lastConfigured() (last time.Time) {
	for host := range e.results {
		if at := e.stored(host, model.ReasonConfigured).At; at.After(last) {
			last = at
		}
	}
	return last
}

// returned is about a host that has left its inventory and come back since its last run, if no run
// follows by itself. That is so in a job without converge, and for a host that was out of a dynamic
// inventory too briefly to count as unverified.
func returned(e *evidence, host string) model.Event {
	lastRun, row := e.results[host].Started, e.rows[host]
	enrolledAgain := lastRun.Before(e.enrolled[host].Enrolled) && !e.job.Converge.On
	converges := row.Enrolled || row.New || row.Unverified
	return eventIf(enrolledAgain || (!converges && lastRun.Before(row.Arrived)), model.ReasonReturned)
}

// leftGroups is about a host whose groups have changed, and that the plays no longer select. A
// listing alone does not tell, since it lacks the hosts that tasks add.
func leftGroups(e *evidence, host string) model.Event {
	if _, selected := slices.BinarySearch(e.survey.selected, host); selected {
		return model.Event{}
	}
	if e.now.Inventory == nil || !e.now.Inventory.Has(host) {
		return eventIf(e.hadLeftGroups(host), model.ReasonUnselected)
	}

	changes := e.changesSince(e.results[host].Run, e.sharesInventory(e.history.Hosts[host])).Changes(host)
	return eventIf(slices.ContainsFunc(changes, inputs.Change.IsOfOwnGroups), model.ReasonUnselected)
}

// hadLeftGroups reports whether a host was seen outside the job's groups after its last run.
func (e *evidence) hadLeftGroups(host string) bool {
	event := e.stored(host, model.ReasonUnselected)
	return event.Kind != "" && !event.Visited
}

// rejoined follows leftGroups, until a run or a check ends it.
func rejoined(e *evidence, host string) model.Event {
	wasOutside := e.hadLeftGroups(host) || e.results[host].Facts.Has(model.ReasonRejoined)
	return eventIf(wasOutside && leftGroups(e, host).Kind == "", model.ReasonRejoined)
}

// runningUndo is about the hosts of an undo that is running. A commit may end their holds.
func runningUndo(e *evidence, host string) model.Event {
	isInUndo := e.undoing[host] != nil || (e.undoing != nil && e.results[host].Facts.Has(model.ReasonUndoing))
	return eventIf(isInUndo, model.ReasonUndoing)
}

// partOfOtherRevision is about a host that a check has found in sync after an unreleased revision
// failed on it. No check shows that the rest of that run is not needed.
func partOfOtherRevision(e *evidence, host string) model.Event {
	return eventIf(e.failedIn[e.history.Hosts[host].Run][host] && e.hasPartOfAnotherRevision(host), model.ReasonPartOfOther)
}

// outdatedCandidate is about a host that is ahead of the release, if the project has changed since.
func outdatedCandidate(e *evidence, host string) model.Event {
	return eventIf(e.results[host].Found() == model.HostInSync, e.candidates[host].outdated)
}
