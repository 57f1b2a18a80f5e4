package status

import (
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
)

// VisitKind is the type of a run. The values are stored.
type VisitKind string

// The types of runs.
const (
	ApplyVisit VisitKind = "apply"
	CheckVisit VisitKind = "check"
	UndoVisit  VisitKind = "undo"
	// DelegateVisit has changed a host that is not among the job's own, on behalf of others.
	DelegateVisit VisitKind = "delegate"
)

// Visit is what one run of a job has found on a host. Its JSON is stored, and the other fields
// have columns.
type Visit struct {
	Run string    `json:"-"`
	At  time.Time `json:"-"` // when it started
	// Found is the status according to this run alone.
	Found   model.HostStatus `json:"-"`
	Finding int64            `json:"-"` // that explains Found best; 0 for none

	Kind VisitKind `json:"kind,omitempty"`
	// Partial says that it has failed or was stopped on the host, or had only some of the tasks.
	Partial bool `json:"partial,omitempty"`
	// Skipped says that a check has skipped commands, or other tasks that it cannot evaluate.
	Skipped bool `json:"skipped,omitempty"`
	// Unevaluated has those of the host's failed tasks that a check has not evaluated successfully.
	Unevaluated []string `json:"unevaluated,omitempty"`
	// KeptInputs says that a run may have got other inputs than the present ones.
	KeptInputs bool `json:"kept_inputs,omitempty"`
	// Confirmed says that a user has acknowledged the inputs that await a handler.
	Confirmed bool `json:"-"`
	// FromSync says that the host was in sync until this check found pending changes. Record sets
	// it.
	FromSync bool `json:"from_sync,omitempty"`
}

func (v Visit) reached() bool { return v.Run != "" && v.Found != model.HostUnreachable }

func (v Visit) completed() bool { return v.reached() && !v.Partial }

// follows reports whether a run has started after an event, which is not its own.
func (v Visit) follows(e model.Event) bool { return v.Run != e.Run && !v.At.Before(e.At) }

// ends reports whether a run ends an event. The first case that applies decides.
func (v Visit) ends(e model.Event) bool {
	k := kindOf(e)
	switch {
	case !v.follows(e) || k.ending == byOwner:
		return false
	case !v.reached():
		return v.Run != "" && e.Kind == model.ReasonReconnected
	case v.Kind == UndoVisit:
		return k.undone && v.completed()
	case k.ending == byContact:
		return true
	case v.Kind == ApplyVisit:
		mayLackInputs := e.Kind == model.ReasonInputChanged && (v.KeptInputs || (e.AwaitsHandler() && !v.Confirmed))
		return v.completed() && !mayLackInputs
	case k.ending == byTasks && len(e.Names) > 0:
		return !slices.ContainsFunc(e.Names, func(task string) bool { return slices.Contains(v.Unevaluated, task) })
	}
	return v.completed() && k.ending != byApply
}

// Facts are what is known about a host in a job. The zero value is a host that no run has had.
type Facts struct {
	// Last is the last run, check or undo. An undo has the time of the run before it.
	Last Visit
	// Applied is when the last complete run started, or zero.
	Applied time.Time
	// Rebuilt is when a run first saw the present machine in place of another, or zero.
	Rebuilt time.Time
	// Events are those that stand, sorted by kind. There is at most one of each.
	Events []model.Event
}

// Record adds a run, and ends the events that it settles. Runs may arrive in any order, and more
// than once.
func (f *Facts) Record(v Visit) {
	if v.Kind == CheckVisit && v.Found == model.HostPending {
		wasInSync := Of(Desired{}, *f).Status == model.HostInSync
		v.FromSync = wasInSync || (v.Run == f.Last.Run && f.Last.FromSync)
	}
	// A run that is indexed again has settled the events already.
	if isRepeated := v.Run == f.Last.Run && v.Partial == f.Last.Partial; !isRepeated {
		f.settle(v)
	}

	// The host may have answered another job while this run was under way.
	if v.Run > f.Last.Run && v.reached() && f.Last.Found == model.HostUnreachable {
		f.End(model.ReasonReconnected)
	}

	if v.Kind == ApplyVisit && v.completed() && v.At.After(f.Applied) {
		f.Applied = v.At
	}
	if v.Kind == UndoVisit {
		v.At = f.Last.At
	}
	if v.Run >= f.Last.Run {
		f.Last = v
	}
}

// settle ends events, also those of a machine that was replaced.
func (f *Facts) settle(v Visit) {
	var standing []model.Event
	var unevaluated bool
	for _, e := range f.Events {
		switch {
		case e.At.Before(f.Rebuilt) && kindOf(e).ending != byOwner:
		case v.ends(e):
			unevaluated = unevaluated || leavesDoubt(v, e)
		default:
			e.Visited = e.Visited || (v.reached() && v.follows(e) && v.Kind != UndoVisit)
			standing = append(standing, e)
		}
	}

	f.Events = standing
	if unevaluated {
		f.Set(model.Event{Kind: model.ReasonUnevaluated, At: v.At, Run: v.Run})
	}
}

// leavesDoubt reports whether a check that ends an event has skipped tasks that were in doubt.
func leavesDoubt(v Visit, e model.Event) bool {
	return v.Kind == CheckVisit && v.Skipped && kindOf(e).ending == byFullCheck
}

// Add adds an event, unless a later run has settled it, or the host has a later one of its kind.
func (f *Facts) Add(e model.Event) {
	e.At = e.At.Truncate(time.Millisecond) // as the times of runs are stored
	if present, has := f.Event(e.Kind); has && present.At.After(e.At) {
		return
	}

	// The event may be stored after the runs that have followed it, so they settle it now. Only the
	// time of the last complete run is known: "~" stands for its ID, and it may have lacked inputs.
	late := Facts{Rebuilt: f.Rebuilt, Events: []model.Event{e}}
	if f.Applied.After(e.At) {
		late.settle(Visit{Run: "~", At: f.Applied, Kind: ApplyVisit, KeptInputs: true})
	}
	if last := f.Last; last.At.After(e.At) {
		if last.Skipped || last.Partial { // it is no longer known which tasks it has evaluated
			last.Unevaluated = e.Names
		}
		late.settle(last)
	}
	for _, standing := range late.Events {
		f.Set(standing)
	}
}

// Set replaces the event of a kind, whatever its time.
func (f *Facts) Set(e model.Event) {
	e.At = e.At.Truncate(time.Millisecond).UTC()
	f.End(e.Kind)
	f.Events = append(f.Events, e)
	slices.SortFunc(f.Events, func(a, b model.Event) int { return strings.Compare(string(a.Kind), string(b.Kind)) })
}

// End removes the events of some kinds. It does not modify Events in place.
func (f *Facts) End(kinds ...model.ReasonKind) {
	f.Events = slices.DeleteFunc(slices.Clone(f.Events), func(e model.Event) bool { return slices.Contains(kinds, e.Kind) })
}

// Event returns the event of a kind, if one stands.
func (f Facts) Event(kind model.ReasonKind) (model.Event, bool) {
	i := slices.IndexFunc(f.Events, func(e model.Event) bool { return e.Kind == kind })
	if i < 0 {
		return model.Event{}, false
	}
	return f.Events[i], true
}

// Has reports whether an event of a kind stands.
func (f Facts) Has(kind model.ReasonKind) bool {
	_, has := f.Event(kind)
	return has
}

// Found returns what the last run has found. Pending changes that no longer apply do not count.
// If those were of a plan, the host is as before it.
func (f Facts) Found() model.HostStatus {
	switch {
	case f.Last.Found != model.HostPending:
	case f.Has(model.ReasonPlanAbandoned) && f.Last.FromSync:
		return model.HostInSync
	case f.Has(model.ReasonPlanAbandoned) || f.Has(model.ReasonWithdrawn):
		return model.HostUnknown
	}
	return f.Last.Found
}

// Desired is what a job with converge wants of a host. It is zero in other jobs.
type Desired struct {
	Departed   bool // the host has left the job
	Lacks      bool // it lacks the released revision, or its present inputs
	New        bool // the job has never configured the machine
	Unverified bool // it has had the release, but may differ now
	Failed     bool // its last convergence run has failed
}

// DesiredOf returns what follows from the state of a host in a converging job.
func DesiredOf(c model.Convergence) Desired {
	if c.State == model.ConvergenceDeparted || c.HasLeftPlays() {
		return Desired{Departed: true}
	}

	lacks := c.Waits() && !c.Doubtful && !c.Checked
	return Desired{Lacks: lacks, New: lacks && c.New, Unverified: c.Waits() && c.Doubtful, Failed: c.State == model.ConvergenceFailed}
}
