package queue

import (
	"fmt"
	"slices"
	"time"

	"volant/controller/server/model"
)

// Yields reports whether a request is the check of a hint. It starts after all others, and none waits for it.
func Yields(q *model.Request) bool { return q.Requester.Kind == model.ByWatch }

// BlocksHints reports whether a request is a check that the job's further hints wait for. One that takes
// unusually long does not block them, so a host that hangs cannot hide the drift of all others.
func BlocksHints(q *model.Request, now time.Time) bool {
	usual := 10*time.Second + time.Duration(len(q.Options.Hosts))*50*time.Millisecond
	return Yields(q) && !q.Options.IsComparison() && (q.State != model.RequestRunning || q.Started.IsZero() || now.Sub(q.Started) < usual)
}

// PrecedesSchedule reports whether an open request of a job counts as a previous run for the
// request q of a schedule.
func PrecedesSchedule(open, q *model.Request) bool {
	by := open.Requester.Kind
	checksDuringPipeline := open.Delegated && q.Options.Check && !open.Options.Check

	switch {
	case open.ID == q.ID:
		return false
	case open.Options.Parent != nil, checksDuringPipeline: // the queue keeps them apart
		return false
	case by == model.ByRemediation, by == model.ByWatch, by == model.ByConverge: // it delays nothing
		return false
	}
	return open.Options.PlanFor == 0 // the request that it plans counts
}

// Concurrent reports whether the rules let a request run beside others of its job. Pipelines and their stages never do.
func Concurrent(q *model.Request, c Conditions) bool {
	return c.Rules != nil && !Yields(q) && q.Options.Parent == nil && q.PipelineKind() == "" && !slices.ContainsFunc(c.rulesOf(q), func(r model.Rules) bool { return !r.Concurrent })
}

// hostsOf returns the sorted hosts that a request is confined to, or nil if they are unknown.
func hostsOf(q *model.Request) []string {
	if l := q.Listing; l != nil && l.Complete && (l.Enforced || q.State != model.RequestRunning) {
		return l.Hosts
	}
	return nil
}

// disjoint reports whether two requests are known to have no host in common.
func disjoint(a, b *model.Request) bool {
	these, those := hostsOf(a), hostsOf(b)
	return len(these) > 0 && len(those) > 0 && !ShareHost(these, those)
}

// ShareHost reports whether two sorted lists have a host in common.
func ShareHost(these, those []string) bool {
	return slices.ContainsFunc(these, func(host string) bool {
		_, found := slices.BinarySearch(those, host)
		return found
	})
}

// overtakes reports whether a request must wait for the end of a pipeline: one that changes hosts or
// plans to, and belongs to the same job or was triggered for one of its steps.
func overtakes(q, parent *model.Request) bool {
	o := q.Options
	switch {
	case q.Project != parent.Project, parent.Options.Check, o.Check && o.PlanFor == 0, o.Parent != nil && o.Parent.Pipeline == parent.ID:
		return false
	case o.Converge != nil: // it would change hosts that the undo has yet to reach
		return q.Job == parent.Job && parent.Pipeline == model.PipelineUndoing && !o.Converge.New
	case q.Job == parent.Job:
		return true
	}
	return q.Requester.Kind != model.ByUser && o.Parent == nil && !o.Check && parent.Definition != nil &&
		slices.ContainsFunc(parent.Definition.Steps, func(s model.Step) bool { return s.Job == q.Job })
}

// separateBatches reports whether two requests of a job are convergence runs that may overlap.
func separateBatches(a, b *model.Request) bool {
	x, y := a.Options.Converge, b.Options.Converge
	return x != nil && y != nil && !x.Serial && !y.Serial && !ShareHost(a.Options.Hosts, b.Options.Hosts)
}

// awaitsPipeline reports whether a queued request waits for the end of a pipeline.
func (c Conditions) awaitsPipeline(q *model.Request) bool {
	return slices.ContainsFunc(c.Running, func(n Neighbor) bool { return n.Delegated && overtakes(q, n.Request) })
}

// overlap names a run that may be on the same hosts. Ad hoc commands neither wait nor block.
func (c Conditions) overlap(q *model.Request, parallel bool) (wait string, unknown *model.Request) {
	concurrent, joins, behindPipeline := Concurrent(q, c), false, false
	for _, n := range c.Running {
		switch {
		case n.ID == q.ID, q.Options.Command != nil, n.Options.Command != nil, Yields(n.Request):
		case Yields(q): // it leaves out the hosts of earlier runs, but would find a later one half done
			if n.FullName() == q.FullName() && !n.Delegated && !n.Started.Before(q.Requested) {
				return "Another run of this job is in progress.", nil
			}
		case n.Delegated:
			behindPipeline = behindPipeline || n.FullName() == q.FullName()
			if overtakes(q, n.Request) {
				return fmt.Sprintf("%s has a pipeline in progress (request %d).", n.FullName(), n.ID), nil
			}
		case n.FullName() == q.FullName() && q.Drains() && n.Drains():
			return "Another run of this job is in progress, and only one may drain hosts at a time.", nil
		case q.Options.Parent != nil && n.Options.Parent != nil && q.Options.Parent.Pipeline == n.Options.Parent.Pipeline: // slices
		case n.FullName() == q.FullName() && separateBatches(q, n.Request):
			joins = true
		case n.FullName() == q.FullName() && !concurrent:
			return "Another run of this job is in progress.", nil
		case n.FullName() == q.FullName():
			joins = true
			if !disjoint(q, n.Request) {
				return "Another run of this job is in progress, possibly on the same hosts.", nil
			}
		case parallel, q.PipelineKind() != "": // its stages wait
		case n.HostsShared: // by the jobs, whose runs may have different limits
			return n.FullName() + " is running, possibly on the same hosts.", nil
		case !n.HostsKnown:
			return n.FullName() + " is running, possibly on the same hosts.", n.Request
		}
	}
	// Runs that keep joining each other must not hold up an earlier request forever.
	for _, n := range c.Ahead {
		sameJob := n.FullName() == q.FullName()
		if q.Options.Converge != nil && joins && n.Options.Converge == nil && n.Options.Command == nil && !c.awaitsPipeline(n.Request) && (sameJob || n.HostsShared) {
			return fmt.Sprintf("Request %d was made earlier, possibly for the same hosts.", n.ID), nil
		}
		if concurrent && !behindPipeline && n.Options.Command == nil &&
			(sameJob && !disjoint(q, n.Request) || !sameJob && joins && !n.Rules.Parallel && (n.HostsShared || !n.HostsKnown)) {
			return fmt.Sprintf("Request %d was made earlier, possibly for the same hosts.", n.ID), nil
		}
	}
	return "", nil
}
