package model

import "time"

// RequestState is the state of a request. The values are stored and are part of the API.
type RequestState string

// The states of a request. Package queue has the transitions.
const (
	RequestAwaitingApproval RequestState = "asked"
	RequestQueued           RequestState = "waiting"
	RequestRunning          RequestState = "running"
	RequestFinished         RequestState = "over"      // its run has the outcome, or its pipeline has succeeded
	RequestCanceled         RequestState = "withdrawn" // canceled, rejected by an approver, expired or superseded
	RequestFailed           RequestState = "broken"    // not admitted, or there is no record of a run, or its pipeline has not succeeded
)

// Pending reports whether the run has yet to start.
func (s RequestState) Pending() bool { return s == RequestAwaitingApproval || s == RequestQueued }

// Open reports whether the request is pending or running.
func (s RequestState) Open() bool { return s.Pending() || s == RequestRunning }

// Cause says why a request did not run to its end. Programs use it; Request.Error is for users.
type Cause string

// The causes. The values are stored and are part of the API.
const (
	CauseCanceled    Cause = "canceled"     // by a user
	CauseRejected    Cause = "rejected"     // by an approver
	CauseExpired     Cause = "expired"      // nobody approved it in time, or before its project changed
	CauseSuperseded  Cause = "superseded"   // another request does its work
	CauseResolved    Cause = "resolved"     // its alerts were resolved before it started
	CauseNotAdmitted Cause = "not_admitted" // the rules do not allow it, or its options are invalid
	CauseStartFailed Cause = "start_failed" // the process did not start or left no record
	CauseStopped     Cause = "stopped"      // by the job's timeout or stop_above
	CauseServerLost  Cause = "server_lost"  // its server lost its lease
	CauseHeld        Cause = "held"         // the job is held on all its hosts
	CausePlanFailed  Cause = "plan_failed"  // its plan could not be made

	CausePipelineFailed Cause = "pipeline_failed" // a stage of its pipeline failed, or an undo is incomplete
	CauseUndone         Cause = "undone"          // its rollout was undone

	// CauseUpgradesKept is of a rollback that has left upgraded packages. It does not keep the
	// revision from being released.
	CauseUpgradesKept Cause = "upgrades_kept"
)

// Request is a RunSpec and its progress.
type Request struct {
	ID int64
	RunSpec
	// Unsupported is set if the stored spec cannot be read completely, as after a downgrade.
	// Such a request never runs.
	Unsupported bool
	// Sealed holds secret prompt values and ad hoc arguments, encrypted, while the request is open.
	Sealed string

	State RequestState
	Cause Cause
	Error string
	// Delegated is set while it runs as a Pipeline. It then has no process and no server.
	Delegated bool
	// Pipeline is the state of its pipeline as it was read, or "" if it has none.
	Pipeline          PipelineState
	PipelineSubstatus PipelineSubstatus

	Requested, Started time.Time
	Approver           string
	// ApprovedDigest is the digest of the approved spec, or "" if 0.2.0 recorded the approval.
	ApprovedDigest string
	// Approved is when a user last approved it. It is zero if 0.3.0 or earlier recorded that.
	Approved time.Time
	// AwaitingSince is when its approval timeout began. It is zero if it never awaited approval.
	AwaitingSince time.Time
	// Listing has its hosts while it is open. It is nil if they have not been listed.
	Listing *Listing

	Server  string // the ID of its owner; before it runs, of the server that received it
	Lease   int64  // the owner's fencing number
	Load    int    // the estimated number of hosts
	Process int    // 0 until the process is known to have started
	Run     string // the ID of its record

	Interrupts, InterruptsSent int64
	// TimedOut says with CauseStopped that the limit was the timeout. It is not stored.
	TimedOut bool

	Attempt  int   // 1, and higher for retries
	MayRetry bool  // decided at the start
	Retry    int64 // the request that retries it, or 0
}

// Listing is the result of resolving the inventory and the limit of a request to host names.
type Listing struct {
	Hosts []string `json:"hosts,omitempty"` // sorted
	Error string   `json:"error,omitempty"` // why the hosts are unknown
	// Complete means all hosts within the limit. Otherwise they are those that the plays name.
	Complete bool `json:"complete,omitempty"`
	// Enforced means that the run was started with these hosts as an additional limit.
	Enforced bool `json:"enforced,omitempty"`
}

// Review is what an approver is shown besides the spec.
type Review struct {
	Expires time.Time
	// Hosts are those that the plays name. If they are unknown, HostsError says why.
	Hosts      []string
	HostsError string
	// Subject and Author are those of the commit, if they are known.
	Subject, Author string
	Prompts         map[string]string // secrets are masked
	Plan            string            // the summary of its plan, if it has one
}

// HasRun reports whether a record that names this request belongs to it. An imported record may
// have the same number.
func (q *Request) HasRun(id string, started time.Time) bool {
	return q.Run == id || q.Run == "" && q.State == RequestRunning && started.Sub(q.Started).Abs() < time.Minute
}

// Pause holds all runs that have not started.
type Pause struct {
	Who, Reason string
	Since       time.Time
}

// AwaitsApproval reports whether the request or its pipeline waits for an approver.
func (q *Request) AwaitsApproval() bool {
	return q.State == RequestAwaitingApproval || q.Pipeline == PipelineAwaitingApproval
}

// RequestQuery selects requests. Zero fields do not filter.
type RequestQuery struct {
	Project   string
	Job       string // PROJECT/JOB or JOB
	Requester string
	State     RequestState // RequestAwaitingApproval selects by Request.AwaitsApproval
	Text      string       // in the job, the requester or the reason

	Order     string // "job", "user" or "status"; otherwise by ID
	Ascending bool
	After     int64 // requests that follow the one with this ID in the order
	Offset    int
	Limit     int // required
}

// EndedCanceled reports whether a request has ended, and was canceled during its run.
func (q *Request) EndedCanceled() bool {
	return q.State == RequestFinished && q.Cause == CauseCanceled
}
