package model

import "time"

// Pipeline is the progress of a request that is carried out by other requests: a rollout, steps or slices.
// Its request has no process, and is running until the pipeline has ended.
type Pipeline struct {
	ID           int64 // of its request
	Project, Job string
	Kind         PipelineKind
	State        PipelineState
	Message      string // for users: why it waits or has ended
	Cause        Cause  // of its request, once it has ended
	Stages       []Stage
	Held         []string // the sorted hosts that its waves or slices have left out
	// Pending are the sorted hosts that were offline, gone or changed by convergence before their wave or slice.
	Pending []string `json:",omitempty"`
	// Recheck are the sorted hosts of earlier waves that the next gates judge too, as after they
	// left and came back.
	Recheck []string `json:",omitempty"`
	// HaltedFor are the sorted departed hosts for which the rollout has halted. They do not halt it
	// again.
	HaltedFor []string `json:",omitempty"`
	// KeptUpgrades names the upgrades that a requested rollback has not reversed so far.
	KeptUpgrades string `json:",omitempty"`
	// NothingUndone says with PipelinePartlyUndone that hosts were left alone, and none is undone.
	NothingUndone bool `json:",omitempty"`
	// UndoReversed says that an undo of it was itself undone on some host.
	UndoReversed bool `json:",omitempty"`
	// HadSucceeded says that it was PipelineSucceeded when its first undo was requested.
	HadSucceeded bool `json:",omitempty"`

	// These are fixed when it starts or is prepared.
	ApprovalTimeout, Bake time.Duration
	Gated, UndoOnFailure  bool
	MaxFailures           int  // hosts
	Unplanned             int  // hosts, which count as failed
	Converges             bool `json:",omitempty"` // see RunSpec.LeavesHostsPending
	Check                 bool `json:",omitempty"` // it was requested in check mode
	Complete              bool // its slices have all hosts of the job
	// Sequential says that its slices run one after another, because of serial or drain.
	Sequential bool `json:",omitempty"`
	// UnplannedHosts are sorted. Releases before 0.6.0 stored only their number.
	UnplannedHosts []string `json:",omitempty"`
	// New are the sorted hosts of the waves that a converging job had not configured before.
	New []string `json:",omitempty"`
	// Previous is the request of the release that the hosts had before the rollout, or 0.
	Previous          int64 `json:",omitempty"`
	RollbackOnFailure bool  `json:",omitempty"` // to Previous
	OverrideOnFailure bool  `json:",omitempty"` // with UndoOnFailure

	Canceling  string               // the message of a cancellation that waits for running stages
	Undo       *PipelineUndoRequest // while an undo awaits approval or runs
	LastAction PipelineAct

	Started, Finished time.Time
	Version           int64 // for compare-and-set
}

// PipelineUndoRequest is an undo of the waves of a rollout, or their rollback.
type PipelineUndoRequest struct {
	UndoChoices
	User, Reason string // "" after a failure with on_failure: undo or rollback
	Message      string
	First        int  // the position of its first stage
	Rollback     bool `json:",omitempty"` // it is for on_failure: rollback, and undoes nothing
	// The undo of a release looks for the runs that have spread it: before its first stage to undo
	// them, and after its last to verify that none is left. Each is set until that is done.
	FindRuns, Verify bool `json:",omitempty"`
	// Departed and Remaining are the sorted hosts of those runs that are gone, and that still have
	// the revision.
	Departed, Remaining []string `json:",omitempty"`
	// The pipeline returns to these if the undo is not approved.
	Before        PipelineState
	BeforeCause   Cause
	BeforeMessage string
}

// PipelineAct is an action that a user has taken.
type PipelineAct struct {
	Action PipelineAction
	User   string
	Time   time.Time
}

// PipelineQuery selects pipelines. Zero fields do not filter.
type PipelineQuery struct {
	Project string
	Job     string // PROJECT/JOB or JOB
	Kind    PipelineKind
	State   PipelineState
	Open    bool
	Before  int64 // pipelines with a lower ID
	Offset  int
	Limit   int // required
}

// PipelineKind returns the kind of pipeline that carries out a spec, or "" if a process does.
func (s RunSpec) PipelineKind() PipelineKind {
	switch d, o := s.Definition, s.Options; {
	case d == nil || s.Requester.Kind == ByWatch || o.Undo != nil || o.MakesPlan() || o.Parent != nil && (o.Parent.Kind == StageWave || o.Parent.Kind == StageSlice):
	case len(d.Steps) > 0:
		return PipelineSteps
	case d.Rollout != nil && !o.Check:
		return PipelineRollout
	case d.Slices > 1 || d.SliceSize > 0:
		return PipelineSlices
	}
	return ""
}

// PipelineKind is the key of the job that makes it a pipeline.
type PipelineKind string

// The kinds of pipelines. These values and those below are stored and are part of the API.
const (
	PipelineRollout PipelineKind = "rollout"
	PipelineSteps   PipelineKind = "steps"
	PipelineSlices  PipelineKind = "slices"
)

// PipelineState is the state of a pipeline.
type PipelineState string

// The states of a pipeline.
const (
	PipelineRunning          PipelineState = "running"
	PipelineAwaitingApproval PipelineState = "awaiting_approval"
	PipelinePaused           PipelineState = "paused"  // by a user, or by an inconclusive gate
	PipelineHalted           PipelineState = "halted"  // a rollout has failed, and waits for Resume, Cancel or Undo
	PipelineUndoing          PipelineState = "undoing" // or rolling back

	PipelineSucceeded    PipelineState = "succeeded"
	PipelineFailed       PipelineState = "failed" // steps and slices can be resumed from here
	PipelineCanceled     PipelineState = "canceled"
	PipelineUndone       PipelineState = "undone"
	PipelinePartlyUndone PipelineState = "partly_undone"
	PipelineRolledBack   PipelineState = "rolled_back" // a rollout has failed, and its hosts have the earlier release
)

// Open reports whether the pipeline has not ended.
func (s PipelineState) Open() bool {
	return s == PipelineRunning || s == PipelineAwaitingApproval || s == PipelinePaused || s == PipelineHalted || s == PipelineUndoing
}

// PipelineAction is what a user can do to a pipeline.
type PipelineAction string

// The actions.
const (
	PipelinePause   PipelineAction = "pause"  // running stages finish
	PipelineResume  PipelineAction = "resume" // repeats what failed or was inconclusive
	PipelineSkip    PipelineAction = "skip"   // continues past a gate that did not pass; it needs a reason
	PipelineCancel  PipelineAction = "cancel"
	PipelineUndo    PipelineAction = "undo"
	PipelineApprove PipelineAction = "approve"
	PipelineReject  PipelineAction = "reject"
)

// StageKind says what a stage does.
type StageKind string

// The kinds of stages. All but StageApproval are a request. Slices run side by side, the others in order.
const (
	StageWave      StageKind = "wave"
	StageSlice     StageKind = "slice"
	StageStep      StageKind = "step"
	StageOnFailure StageKind = "on_failure" // a step that runs only after another has failed
	StageApproval  StageKind = "approval"
	StageUndo      StageKind = "undo"     // of an earlier stage; these are added when the undo starts
	StageRollback  StageKind = "rollback" // applies an earlier release; it is added like an undo
)

// StageState is the state of a stage.
type StageState string

// The states of a stage.
const (
	StageNotStarted StageState = "not_started"
	StageRunning    StageState = "running" // its request is open, or it awaits approval
	StageBaking     StageState = "baking"  // its run has ended, and its gates have not passed
	StageSucceeded  StageState = "succeeded"
	StageFailed     StageState = "failed"
	StageCanceled   StageState = "canceled"
)

// Stage is one part of a pipeline.
type Stage struct {
	Kind  StageKind  `json:"kind"`
	Name  string     `json:"name"`
	State StageState `json:"state"`
	Job   string     `json:"job,omitempty"`
	Hosts []string   `json:"hosts,omitempty" doc:"Of a wave, a slice or their undo"`
	// Server is the ID of the server that the agents of a slice were connected to, or "".
	Server string `json:"server,omitempty"`
	// Departed are the sorted hosts that have left since they got the revision. Those of a wave do
	// not include hosts on which a task or a gate has failed.
	Departed []string `json:"departed,omitempty"`
	// Substitutes are some sorted hosts of the next wave. They take the place of canaries that
	// prove nothing, before its other hosts do.
	Substitutes []string `json:"substitutes,omitempty"`
	// Attempts has an entry for each request, since Resume repeats a failed stage.
	Attempts []Attempt `json:"attempts,omitempty"`
	// Gates has the latest result of each gate. Inconclusive results do not replace a failure.
	Gates     []GateResult `json:"gates,omitempty"`
	BakeUntil time.Time    `json:"bake_until,omitzero"`
	Team      string       `json:"team,omitempty" doc:"That approves"`
	User      string       `json:"user,omitempty" doc:"Who approved, rejected or skipped"`
	Undoes    int64        `json:"undoes,omitempty" doc:"The request of the wave or convergence run that it undoes"`
	Release   int64        `json:"release,omitempty" doc:"The request whose revision a rollback applies"`
	OfUndo    bool         `json:"of_undo,omitempty" doc:"It is an undo, the approval of one, or a rollback"`
	Message   string       `json:"message,omitempty"`
	Started   time.Time    `json:"started,omitzero"`
	Finished  time.Time    `json:"finished,omitzero"`

	StageHealth
	StageLeftovers
	Results // of a step
}

// StageLeftovers is what the stage of an undo has not reversed. The lists are sorted.
type StageLeftovers struct {
	// LeftAlone are the hosts that it has not changed, for a cause or because they are mixed.
	LeftAlone []string `json:"left_alone,omitempty"`
	// Stopped are those of LeftAlone that a cause has stopped, which an override lifts.
	Stopped []string `json:"stopped,omitempty"`
	// Revoked says that one of the causes is a revoked credential.
	Revoked bool `json:"revoked,omitempty"`
	// CommandsStay are the hosts that count as undone although the effects of commands stay.
	CommandsStay []string `json:"commands_stay,omitempty"`
}

// Attempt is a request of a stage. If its job is a pipeline, Request is that pipeline's ID.
type Attempt struct {
	Request     int64    `json:"request"`
	Run         string   `json:"run,omitempty"`
	Failed      []string `json:"failed,omitempty" doc:"Hosts that failed or were unreachable"`
	NotRun      bool     `json:"not_run,omitempty" doc:"The request was refused or canceled before it could change a host"`
	HandlersDue []string `json:"handlers_due,omitempty" doc:"Failed hosts on which a notified handler has not run"`
	Lost        []string `json:"lost,omitempty" doc:"Failed hosts on which no task has failed, sorted"`

	PartlyUndone []string `json:"partly_undone,omitempty" doc:"Failed hosts that an undo has partly undone"`

	// AwaitsServer is the ID of the server that was lost during the run, until that server has
	// confirmed how the run ended. Meanwhile the run may go on, and may finish hosts of Failed.
	AwaitsServer string `json:"awaits_server,omitempty"`

	// The remaining fields are only for slices.

	// EndedEarly says that the run has not gone through all its hosts.
	EndedEarly bool `json:"ended_early,omitempty"`
	// Completed counts the hosts that the run had finished when it ended early.
	Completed int `json:"completed,omitempty"`
	// Replaced says that the check was interrupted, and that the next attempt has all its hosts.
	// None of its results count, even if they arrive later.
	Replaced bool `json:"replaced,omitempty"`
}

// Initiator names who has caused a request. An automatic undo has only the rights of its Requester.
func (s RunSpec) Initiator() string {
	if p := s.Options.Parent; p != nil && p.Automatic {
		return "a rollout" // not a valid name of a user
	}
	return s.Requester.Name
}

// Parent names the stage that a request carries out.
type Parent struct {
	Pipeline  int64     `json:"pipeline"`
	Stage     int       `json:"stage"` // its position, starting at 0
	Kind      StageKind `json:"kind"`
	Repeat    bool      `json:"repeat,omitempty"`    // an earlier attempt of the stage may have made some of its changes
	Automatic bool      `json:"automatic,omitempty"` // a stage for on_failure: undo or rollback, which needs no approval and no window
	Server    string    `json:"server,omitempty"`    // as in Stage
	Hidden    bool      `json:"-"`                   // the reader may not view the pipeline
}

// LeadingPipeline returns a job's latest pipeline if it determines the job's status, or nil if a
// later run does.
func LeadingPipeline(p *Pipeline, last *Run) *Pipeline {
	if p != nil && !p.State.Open() && last != nil && last.Started.After(p.Finished) {
		return nil
	}
	return p
}
