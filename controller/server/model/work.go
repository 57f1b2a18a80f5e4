package model

import "time"

// WorkQuery selects rows of the list of work. A row is a run, or a request that has no run of its
// own. The plan, the waves and the steps of a request are its parts, and have no rows.
//
// Of RunQuery, it uses the filters of the page Runs and the order. State may also be a WorkState.
type WorkQuery struct {
	RunQuery
	Kind WorkKind
	// Cursor continues a list after the rows that were read.
	Cursor WorkCursor
}

// WorkKind restricts the list of work. The empty kind has all rows.
type WorkKind string

// The kinds.
const (
	WorkPipelines WorkKind = "pipeline"
	WorkRequests  WorkKind = "request" // the rows that are not runs
	WorkRuns      WorkKind = "run"     // every run, including the parts of requests
)

// The values of WorkQuery.State that no run has, or that cover several states.
const (
	WorkOpen             = "open"
	WorkFinished         = "finished"
	WorkAwaitingApproval = "asked"
	WorkQueued           = "waiting"
	WorkPaused           = "paused"
	WorkHalted           = "halted"
	WorkUndone           = "undone" // also partly, or rolled back
)

// WorkSource is one of the sorted sequences from which the list of work is merged.
type WorkSource int

// The sources.
const (
	WorkOfOpenRequests WorkSource = iota
	WorkOfClosedRequests
	WorkOfRuns
	workSources
)

// WorkKey identifies a row of the list of work, and has what it is sorted by.
type WorkKey struct {
	Source       WorkSource
	Run          string // with WorkOfRuns
	Request      int64  // with the other sources
	Unsuccessful bool
	// The order uses one of these.
	Text   string
	Number int64
}

// WorkCursor has the last key that was read from each source.
type WorkCursor [workSources]*WorkKey

// Advance moves the cursor past some keys.
func (c *WorkCursor) Advance(keys []WorkKey) {
	for _, key := range keys {
		c[key.Source] = &key
	}
}

// Work is a row of the list of work. It has either Run or Request.
type Work struct {
	Run      *Run
	Request  *Request
	Pipeline *Pipeline // of Request, without its stages, or nil
}

// PartOf returns the request whose plan or stage a spec is, or 0.
func (o Options) PartOf() int64 {
	if o.PlanFor == 0 && o.Parent != nil {
		return o.Parent.Pipeline
	}
	return o.PlanFor
}

// HasEmptyPlan reports whether a request has ended because its plan has no changes. Its Run is
// then the check that made the plan.
func (q *Request) HasEmptyPlan() bool {
	return q.Run != "" && q.Options.Plan != nil && q.Options.Plan.Run == q.Run
}

// Duration returns 0 for a pipeline that has not finished.
func (p *Pipeline) Duration() time.Duration {
	if p.Finished.IsZero() || p.State.Open() {
		return 0
	}
	return p.Finished.Sub(p.Started)
}

// Time returns when the work of a request started, or else when it was requested.
func (w Work) Time() time.Time {
	if w.Request.Started.IsZero() {
		return w.Request.Requested
	}
	return w.Request.Started
}

// Duration returns that of a request's pipeline, or 0.
func (w Work) Duration() time.Duration {
	if w.Pipeline == nil {
		return 0
	}
	return w.Pipeline.Duration()
}
