package model

import (
	"strings"
	"time"

	"volant/controller/report/record"
)

// Run is a recorded run as lists show it.
type Run struct {
	ID        string
	Job       string
	Title     string
	State     record.State
	Code      int
	Started   time.Time
	Finished  time.Time
	User      string
	Machine   string
	Directory string
	Sender    string // of a record from another machine
	Commit    string
	Branch    string
	Dirty     bool
	Check     bool
	Limit     string
	Tasks     int
	Error     string
	NoTask    bool // Error says that no task ran
	record.Counts
	Subject, Author string // of Commit
	Repository      string // see record.Source
	CommitURL       string // set by projects.Manager.DescribeRuns
	Reason          string // of its request
	OwnedBy         Owner
	Undo            bool // it undoes another run
	// UndoResult is what pages show in place of State, unless it is "". See record.UndoResult.
	UndoResult string
	// Parent is set by store.Reader.SetParents.
	Parent *Parent
	// Host is the outcome on the host that the query named.
	Host record.State
	// HostStopped says that the run ended before the last task of that host.
	HostStopped bool
	// Stopped counts the hosts that neither failed nor finished. See Summary.
	Stopped StoppedCounts
}

// StoppedCounts counts the hosts that neither failed nor finished in a run.
type StoppedCounts struct {
	Incomplete, NotRun int
	// OK and Changed are the incomplete hosts that record.Counts has under these names.
	OK, Changed int
}

// SummaryCounts counts each host of a run once.
type SummaryCounts struct {
	record.Counts
	Incomplete int `json:"incomplete,omitempty" doc:"The run ended before their last task"`
	NotRun     int `json:"not_run,omitempty" doc:"The run started no task on them"`
}

// Hosts returns the number of all hosts.
func (c SummaryCounts) Hosts() int { return c.Counts.Hosts() + c.Incomplete + c.NotRun }

// Summary counts only the hosts that finished as ok or changed.
func (r *Run) Summary() SummaryCounts {
	c := SummaryCounts{Counts: r.Counts, Incomplete: r.Stopped.Incomplete, NotRun: r.Stopped.NotRun}
	c.OK -= r.Stopped.OK
	c.Changed -= r.Stopped.Changed
	return c
}

// ExportedCounts is Summary, except that Changed also has the incomplete hosts with changes.
// Clients read that number to learn whether a run changed anything.
func (r *Run) ExportedCounts() SummaryCounts {
	c := r.Summary()
	c.Changed = r.Changed
	return c
}

// NoTargetError is the error of a run whose limit or pattern selects no host of the inventory.
const NoTargetError = "Specified inventory, host pattern and/or --limit leaves us with no hosts to target."

// MatchedNoHosts reports whether the plays or the limit of the run selected no host.
func (r *Run) MatchedNoHosts() bool {
	return (r.State.HasNoHosts() && !r.RanNoTask()) || r.Error == NoTargetError
}

// RanNoTask reports whether the run had hosts, but no task for them.
func (r *Run) RanNoTask() bool { return r.State.HasNoHosts() && r.NoTask }

// Duration returns 0 for a run that has not finished.
func (r *Run) Duration() time.Duration {
	if r.Finished.IsZero() {
		return 0
	}
	return r.Finished.Sub(r.Started)
}

// JobOrAdhoc returns Job, or PROJECT/adhoc for an ad hoc command that the server started.
func (r *Run) JobOrAdhoc() string {
	if _, job, _ := strings.Cut(string(r.OwnedBy), "/"); r.Job == "" && job != "" {
		return string(r.OwnedBy)
	}
	return r.Job
}

// CommitInfo returns what is known about the commit of the run.
func (r *Run) CommitInfo() Commit { return Commit{r.Commit, r.Subject, r.Author, r.CommitURL} }

// RunQuery selects runs. Zero fields do not filter.
type RunQuery struct {
	Job    string
	Host   string
	Group  string
	User   string
	State  string // a state, "bad" for all that need attention, or "changed"
	Commit string // or a prefix
	Check  string // "yes" or "no"
	Since  time.Time
	Until  time.Time
	Before string // runs older than this one
	Limit  int
	States []record.State // any of these
	IDs    []string       // any of these

	Project string
	JobName string // Job without its project
	Adhoc   bool   // Job, with or without its project, is that of ad hoc commands
	Search  string // in the title, the reason or the recorded subject of the commit
	Reason  string // in the reason
	NoUndo  bool   // leave out undos and their previews
	Drift   string // "yes" for only the checks of schedules and of watching, or "no" for all others

	NoComparison bool // leave out checks of an applied revision

	Order     string // "title", "user", "status" or "duration"; otherwise by start
	Ascending bool
	After     string // runs that follow this one in the order
	Offset    int
}

// Change is a task that changed hosts, summed over runs.
type Change struct {
	Task   string
	Job    string
	Run    string // the latest
	Number int
	At     time.Time
	Hosts  int
	Runs   int
}

// FoundFinding is a finding whose task name or message matches a search.
type FoundFinding struct {
	State   record.State
	Task    string
	Message string
	Run     string
	Number  int
	At      time.Time
	Hosts   int
	Check   bool // the run was in check mode
}

// FoundTask is a task of a job whose name matches a search.
type FoundTask struct {
	Task string
	Job  string
	Run  string // the job's latest
}

// Commit is a git commit as it is shown. All but Hash may be unknown.
type Commit struct {
	Hash, Subject, Author string
	URL                   string // of its page on the forge
}
