package model

import (
	"cmp"
	"time"
)

// Converge says that hosts get the released revision of a job without a request. It is part of a Definition.
type Converge struct {
	RunOnce    bool     `json:"run_once,omitempty" doc:"Tasks with run_once may change something in each convergence run"`
	Follow     []string `json:"follow,omitempty" doc:"The inputs whose changes are applied without a request: inventory, secrets"`
	AllowEmpty []string `json:"allow_empty,omitempty" doc:"The groups that are followed even when they become empty"`

	ExactPackages bool `json:"exact_packages,omitempty" doc:"A new host that cannot get the package versions of the release fails instead of getting the current ones"`
}

// ConvergenceRun makes a request apply the released revision to hosts that lack it.
type ConvergenceRun struct {
	Release int64    `json:"release"`          // the request that released the revision
	New     bool     `json:"new,omitempty"`    // the job has not configured the hosts before, so maintenance windows do not apply
	Serial  bool     `json:"serial,omitempty"` // a play has serial, so the run does not overlap with other convergence runs
	Inputs  bool     `json:"inputs,omitempty"` // some hosts have the revision, but not its present inputs
	Groups  []string `json:"groups,omitempty"` // the run fails before its first task if one of these groups is empty

	Returned bool `json:"returned,omitempty"` // the release is a rollback that has left the hosts out, in a job without converge
}

// IsForReturnedHosts returns Returned. r may be nil.
func (r *ConvergenceRun) IsForReturnedHosts() bool { return r != nil && r.Returned }

// Repeats reports whether the run has the content of an earlier request, and the job's current rules.
func (o Options) Repeats() bool { return o.Remediation != nil || o.Converge != nil }

// ConvergenceState is the state of a host in a converging job. The values are stored and are part of the API.
type ConvergenceState string

// The states.
const (
	ConvergencePending  ConvergenceState = "pending"   // the host lacks the released revision, and Why says what it waits for
	ConvergenceRunning  ConvergenceState = "running"   // its request is queued or running
	ConvergenceDone     ConvergenceState = "converged" // it has the released revision, or a newer one
	ConvergenceFailed   ConvergenceState = "failed"    // its last convergence run failed
	ConvergenceDeparted ConvergenceState = "departed"  // it has left the job
	ConvergenceStopped  ConvergenceState = "stopped"   // only without a host: repeated failures have stopped the job
)

// Convergence is the state of one host in one converging job or, without a host, of the job. Its JSON is stored.
type Convergence struct {
	Project string           `json:"project"`
	Job     string           `json:"job"`
	Host    string           `json:"host" doc:"Empty if it is about the whole job"`
	State   ConvergenceState `json:"state" enum:"pending,running,converged,failed,departed,stopped"`
	Why     string           `json:"why,omitempty" doc:"Why the host is pending or has failed, or the job has stopped"`
	New     bool             `json:"new,omitempty" doc:"The job has never configured this machine"`

	Arrived  time.Time `json:"arrived,omitzero" doc:"When the host enrolled or appeared in the inventory. Absent if it had a revision before the job converged"`
	Since    time.Time `json:"since,omitzero" doc:"Since when nothing but its run keeps the host from converging. Absent while it is offline, held or outside a window"`
	Finished time.Time `json:"finished,omitzero" doc:"When the host converged, failed or departed, or the job stopped"`

	Revision string    `json:"revision,omitempty" doc:"The released revision that the attempts are for"`
	Request  int64     `json:"request,omitempty" doc:"Its latest convergence request"`
	Run      string    `json:"run,omitempty"`
	Failures int       `json:"failures,omitempty" doc:"Runs that failed on the host"`
	Misses   int       `json:"misses,omitempty" doc:"Runs that did not reach the host"`
	RetryAt  time.Time `json:"retry_at,omitzero" doc:"The earliest time of the next attempt"`

	Release    int64 `json:"release,omitempty" doc:"The request that released the revision"`
	Enrolled   bool  `json:"enrolled,omitempty" doc:"The host is from volant.enrolled"`
	Counted    bool  `json:"counted,omitempty" doc:"Its failure counts against max_failures"`
	Unverified bool  `json:"unverified,omitempty" doc:"The name was absent from the inventory for so long that it may belong to another machine"`
	Replaced   bool  `json:"replaced,omitempty" doc:"The host is new, although the job has known its name before"`
	Unselected bool  `json:"unselected,omitempty" doc:"The job's plays do not select the host"`

	// AwaitsTurn says that Why is only another job or a hold, so that a run may follow at any time.
	AwaitsTurn bool `json:"awaits_turn,omitempty"`

	// Checked says that the host waits for the release, although a check has found all of it there.
	Checked bool `json:"checked,omitempty"`
	// Cause is set if the host has had the released revision, and is why it may differ from it now.
	Cause    ReasonKind `json:"cause,omitempty"`
	Doubtful bool       `json:"doubtful,omitempty" doc:"No run has looked at the host since that cause"`

	// Differs says that a converged host is shown as pending, and WithoutFinding that only Why
	// explains that. They are never stored.
	Differs        bool `json:"-"`
	WithoutFinding bool `json:"-"`

	// CauseDetail is the text of the host's event of the kind Cause, or "". It is never stored.
	CauseDetail string `json:"-"`

	// Version counts the changes of the stored row. It is 0 if there is none.
	Version int64 `json:"-"`
}

// FullName returns PROJECT/JOB.
func (c Convergence) FullName() string { return c.Project + "/" + c.Job }

// CauseText describes Cause in a sentence, or returns "" if there is none.
func (c Convergence) CauseText() string {
	if c.Cause == "" {
		return ""
	}
	return cmp.Or(c.CauseDetail, Event{Kind: c.Cause}.Text()) + "."
}

// HasRelease reports whether the host has got the released revision, even if its inputs have
// changed since.
func (c Convergence) HasRelease() bool {
	return c.State == ConvergenceDone || (c.Cause != "" && c.State != ConvergenceDeparted)
}

// Waits reports whether the host lacks the released revision and has not failed.
func (c Convergence) Waits() bool {
	return c.State == ConvergencePending || c.State == ConvergenceRunning
}

// HasLeftPlays reports whether the job has configured the host, and no longer selects it. An
// enrolled host keeps its stored state then, since it is still admitted to the job.
func (c Convergence) HasLeftPlays() bool {
	hasOtherCause := c.Cause != "" && c.Cause != ReasonUnselected
	return c.Unselected && !c.New && !hasOtherCause && c.State != ConvergenceRunning
}
