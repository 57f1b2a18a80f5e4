package wire

import (
	"slices"
	"strings"
	"time"
)

// Feature is a set of the parts of the protocol that an agent serves.
type Feature uint64

// The features that depend on how an agent runs. A transient agent has none of them.
const (
	FeatureUndo    Feature = 1 // Task.Undo and UndoModule
	FeatureLockout Feature = 2 // LockoutModule
	FeatureWatch   Feature = 8 // WatchModule and Hint
)

// FeaturesFixed are the bits that every agent sets in version 1 of the protocol.
const FeaturesFixed Feature = 4 | 16 | 32 | 64

// UndoScope asks the agent to describe what a sub-task changes, and to keep the old state.
type UndoScope struct {
	Run  string `cbor:"1,keyasint"` // the ID of the run's record
	Host string `cbor:"2,keyasint"` // the inventory name of the host that the sub-task runs on
	// Recipients are the age recipients that can decrypt the old state.
	Recipients []string `cbor:"3,keyasint,omitempty"`
	Tracked    []string `cbor:"4,keyasint,omitempty"` // directories in which programs are observed
	MaxAge     int64    `cbor:"5,keyasint,omitempty"` // seconds
	MaxBytes   int64    `cbor:"6,keyasint,omitempty"`
	// User, Commit, Task and Path tell who made a change: who started the run, the project's commit, the task's
	// name without secrets, and its FILE:LINE in the project.
	User   string `cbor:"7,keyasint,omitempty"`
	Commit string `cbor:"8,keyasint,omitempty"`
	Task   string `cbor:"9,keyasint,omitempty"`
	Path   string `cbor:"10,keyasint,omitempty"`
	// Handler says that the task is a handler. If it is a command, the store keeps it for UndoRequest.Handlers.
	Handler bool `cbor:"11,keyasint,omitempty"`
	// Armed says that the host may have to undo the run by itself, also after a crash.
	Armed bool `cbor:"12,keyasint,omitempty"`
	// Private says that the task has no_log: undo shows no difference of its changes.
	Private bool `cbor:"13,keyasint,omitempty"`
	// NoDiff says that the task has diff: false, which also hides the differences of its changes.
	NoDiff bool `cbor:"14,keyasint,omitempty"`
	// Programs says that the run is likely to start programs, so the agent prepares to observe them.
	Programs bool `cbor:"15,keyasint,omitempty"`
	// Rollout identifies the open rollout that may have to undo the run. The store keeps the run's data
	// until that rollout is released, or for MaxRollout.
	Rollout string `cbor:"16,keyasint,omitempty"`
	// Planned says that the run applies a plan, which has shown what an undo would leave. As with
	// Armed and Rollout, a sub-task then fails before a change whose old state cannot be saved.
	Planned bool `cbor:"17,keyasint,omitempty"`
	// Guard is LockoutRequest.Guard. The sub-task runs only while that guard is armed.
	Guard string `cbor:"20,keyasint,omitempty"`
	// PlaybookID is a digest of the run's job or of the location of its playbooks, and PlaybookSum
	// one of their content. Runs that share either repeat each other. Zero means unknown.
	PlaybookID  int64 `cbor:"22,keyasint,omitempty"`
	PlaybookSum int64 `cbor:"23,keyasint,omitempty"`
	// Secrets make a change Private if its name contains one of them. The store does not keep them.
	Secrets []string `cbor:"30,keyasint,omitempty"`
}

// MaxRollout is how long after its last change a run is kept for a rollout that was never released.
const MaxRollout = 30 * 24 * time.Hour

// UndoKey is the plain text, in CBOR, of an age file in UndoReply.Keys. A controller returns Key only
// if Run and Host are those that it asked for, so that a host cannot have another's key decrypted.
type UndoKey struct {
	Run  string `cbor:"1,keyasint"`
	Host string `cbor:"2,keyasint"`
	Key  []byte `cbor:"3,keyasint"`
}

// UndoModule serves Task.UndoRequest from the undo store of the user that the sub-task runs as, and
// answers in Outcome.UndoReply. It obeys Task.Check and Task.Diff, and with Task.Undo its own changes can be undone.
const UndoModule = "volant.undo"

// UndoOp is an operation of UndoModule.
type UndoOp uint8

// Operations of UndoModule. To undo a run, a controller lists each user's store, and has the stores agree on a plan if
// there are several. It merges the times, restores from the latest change to the earliest with one request for each
// stretch of one user, and then finishes each.
const (
	UndoList    UndoOp = 1 // Run, Host: Keys and Times
	UndoRestore UndoOp = 2 // Run, Host, Keys, From, To, Credentials: Items
	UndoFinish  UndoOp = 3 // Run, Host, Keys, Handlers: Items of the repeated restarts, reloads and handlers
	UndoBlame   UndoOp = 4 // Path, Keys: Blame, and without Keys those that would make ChangedSince exact
	UndoPlan    UndoOp = 5 // as UndoRestore with Finish, but it restores nothing: Items, LeftAlone and Unhealthy
)

// Operations that end the undo of several stores, after each has finished. A single store does all
// that within its UndoRestore.
const (
	UndoCheck   UndoOp = 6 // checks the services: Items and Broken
	UndoCommit  UndoOp = 7 // if none is broken, removes packages and ends the undo: Items
	UndoPutBack UndoOp = 8 // otherwise, applies the changes between From and To again
	UndoAbort   UndoOp = 9 // then restarts the services and ends the undo: Items and Aborted
)

// UndoSites changes nothing. Its Items are the host's web sites that work. With their changes in
// Previewed, its Items are those of them that fail now. With OthersPending, 503 is a failure too.
const UndoSites UndoOp = 10

// UndoReopen prepares UndoPutBack after a Provisional undo has ended. It fails if the run's state
// cannot come back. Without Planned, it only tests that.
const UndoReopen UndoOp = 11 // 12 is reserved

// UndoRequest is the argument of UndoModule.
type UndoRequest struct {
	Op   UndoOp   `cbor:"1,keyasint"`
	Run  string   `cbor:"2,keyasint,omitempty"`
	Host string   `cbor:"3,keyasint,omitempty"`
	Keys [][]byte `cbor:"4,keyasint,omitempty"` // UndoKey.Key for each of UndoReply.Keys
	// From and To select changes by their time, both included. Zero is no bound.
	From int64 `cbor:"5,keyasint,omitempty"`
	To   int64 `cbor:"6,keyasint,omitempty"`
	// Credentials also restores the passwords and SSH keys that the run revoked.
	Credentials bool `cbor:"7,keyasint,omitempty"`
	// Handlers also repeats the handlers that are commands.
	Handlers bool   `cbor:"8,keyasint,omitempty"`
	Path     string `cbor:"9,keyasint,omitempty"`
	// Finish has UndoRestore go on with UndoFinish, since it may revoke the access that another request needs.
	Finish bool `cbor:"10,keyasint,omitempty"`
	// Previewed are up to MaxChanges changes that the host's other stores restore.
	Previewed []Change `cbor:"11,keyasint,omitempty"`
	// Purge also deletes the configuration files and data of the packages that are removed.
	Purge bool `cbor:"12,keyasint,omitempty"`
	// Planned says that the stores have agreed on a plan. Until then, a store assumes that all
	// restarts are due.
	Planned bool `cbor:"13,keyasint,omitempty"`
	// Keep has up to MaxChanges changes that stay in the host's other stores, or that those find as
	// before the run.
	Keep []UndoItem `cbor:"14,keyasint,omitempty"`
	// Logins are the accounts through which the host is managed. Their access keeps working.
	Logins []string `cbor:"15,keyasint,omitempty"`
	// Lockout says that the host cannot be reached, so that restoring access takes precedence over other rules.
	Lockout bool `cbor:"16,keyasint,omitempty"`
	// Stores is the number of stores that take part. UndoRestore requires it.
	Stores int `cbor:"17,keyasint,omitempty"`
	// Secondary says that another store checks the system's services.
	Secondary bool `cbor:"18,keyasint,omitempty"`
	// SaveLimit tells a preview the UndoScope.MaxBytes that the undo would have. It is negative if
	// the undo would keep no undo data. With 0, the preview assumes the limit of the run.
	SaveLimit int64 `cbor:"19,keyasint,omitempty"`
	// Stop has UndoList first stop the tasks that the run still has on the host.
	Stop bool `cbor:"20,keyasint,omitempty"`
	// Killed says that the run did not end, so Stop includes what its commands left running.
	Killed bool `cbor:"21,keyasint,omitempty"`
	// UnknownEffects says that the run has a command or module whose effects are unknown.
	UnknownEffects bool `cbor:"22,keyasint,omitempty"`
	// Keys 23 and 28 are reserved.

	// AskSites has the check include the host's web sites, as it always does with Lockout.
	AskSites bool `cbor:"24,keyasint,omitempty"`
	// OthersPending says that hosts with other changes have yet to be undone. A site may depend on
	// those, so its errors are only reported.
	OthersPending bool `cbor:"25,keyasint,omitempty"`
	// Provisional says that UndoReopen follows if a site of any host fails after the last batch.
	Provisional bool `cbor:"26,keyasint,omitempty"`
	// LoginChanged says that Logins lacks the account through which the run first reached the host.
	LoginChanged bool `cbor:"27,keyasint,omitempty"`
	// Override goes ahead despite the items that have a Cause.
	Override bool `cbor:"29,keyasint,omitempty"`
	// Kept names up to MaxKept items that stay as they are: absolute paths, which include what is
	// below them, or the names of other items.
	Kept []string `cbor:"30,keyasint,omitempty"`
	// Unhealthy says that the host has failed the verify playbook before the undo, so that
	// CauseIrreversible does not stop it.
	Unhealthy bool `cbor:"31,keyasint,omitempty"`
	// Irreversible says that the controller knows of a change that cannot be reversed. It counts
	// like an item with CauseIrreversible.
	Irreversible bool `cbor:"32,keyasint,omitempty"`
	// LeftAlone says that one of the host's stores has stopped the undo, so all only show a
	// preview.
	LeftAlone bool `cbor:"33,keyasint,omitempty"`
}

// MaxKept bounds UndoRequest.Kept.
const MaxKept = 256

// Keeps reports whether UndoRequest.Kept names a change.
func Keeps(kept []string, c Change) bool {
	return slices.ContainsFunc(kept, func(name string) bool {
		switch {
		case strings.HasPrefix(name, "/"):
			return strings.HasPrefix(c.Name+"/", strings.TrimSuffix(name, "/")+"/")
		case c.Kind == ChangeUnit || c.Kind == ChangeRestart || c.Kind == ChangeReload:
			return strings.TrimSuffix(name, ".service") == strings.TrimSuffix(c.Name, ".service")
		}
		return name == c.Name
	})
}

// UndoReply is the result of UndoModule.
type UndoReply struct {
	UID int64 `cbor:"1,keyasint"` // the store's owner
	// Keys are age files with an UndoKey each. There are none if the store has nothing of the run.
	Keys [][]byte `cbor:"2,keyasint,omitempty"`
	// Times has the time of each sub-task that changed something, in ascending Unix nanoseconds.
	Times []int64    `cbor:"3,keyasint,omitempty"`
	Items []UndoItem `cbor:"4,keyasint,omitempty"` // beyond MaxChanges, those that succeeded are left out first
	// Omitted counts the items that Items has no room for.
	Omitted int    `cbor:"5,keyasint,omitempty"`
	Blame   *Blame `cbor:"6,keyasint,omitempty"` // nil: the store knows no change of the path
	// Incomplete says why the store may lack changes of the run, such as a full disk or damage.
	Incomplete string `cbor:"7,keyasint,omitempty"`
	// Store is the store's directory. A user who has an agent and is also a become user has two.
	Store string `cbor:"8,keyasint,omitempty"`
	// Keys 9 and 14 are reserved.

	// Broken says that an action failed or the undo broke a service, so all stores have to put the
	// run's state back.
	Broken bool `cbor:"10,keyasint,omitempty"`
	// Aborted says that the run's state was put back. Items replaces the store's earlier items.
	Aborted bool `cbor:"11,keyasint,omitempty"`
	// Ports are those that the undo has closed, or in check mode may close.
	Ports []UndoPort `cbor:"12,keyasint,omitempty"`
	// Addresses are the host's name and IP addresses, in the reply to UndoList.
	Addresses []string `cbor:"13,keyasint,omitempty"`
	// LeftAlone says that nothing was changed, because some Items have a Cause that the request
	// does not lift. The Items are those of a preview with Override.
	LeftAlone bool `cbor:"15,keyasint,omitempty"`
	// Unhealthy says that the host did not work before the undo. A store examines that only if a
	// change cannot be reversed.
	Unhealthy bool `cbor:"16,keyasint,omitempty"`
	// Processes says which of the run's processes were still running, and what became of them.
	Processes string `cbor:"17,keyasint,omitempty"`
}

// UndoCause is why an item stops the undo of its host.
type UndoCause string

// The causes. No other may be added: a new case is evidence for one of these.
const (
	CauseChangedSince UndoCause = "changed_since" // the item has changed since the run
	CauseIrreversible UndoCause = "irreversible"  // its change cannot be reversed
	CauseDependency   UndoCause = "dependency"    // something newer depends on it
	CauseNewerData    UndoCause = "newer_data"    // restoring it would hide newer data
	CauseCredential   UndoCause = "credential"    // a revoked credential would return
)

// UndoPort is a port that the host did not have before the run.
type UndoPort struct {
	Address string `cbor:"1,keyasint" json:"address"` // such as 0.0.0.0:8080
	// Clients are the addresses of other machines that are connected, or were a moment ago.
	Clients []string `cbor:"2,keyasint,omitempty" json:"clients,omitempty"`
	// WasLocal says that only the host itself could reach the port before the run.
	WasLocal bool `cbor:"3,keyasint,omitempty" json:"was_local,omitempty"`
}

// UndoStatus is what became of one change when it was undone, or what would in check mode.
type UndoStatus string

// Results of undoing one change. The first two are successes.
const (
	UndoRestored    UndoStatus = "restored"     // or repeated, for a restart, a reload or a handler
	UndoUnchanged   UndoStatus = "unchanged"    // it is already as it was before the run
	UndoConflict    UndoStatus = "conflict"     // only in records of 0.5.0 and older: it changed after the run, and stays
	UndoNotReversed UndoStatus = "not_reversed" // it cannot be reversed, or only on request
	UndoFailed      UndoStatus = "failed"
)

// UndoAction is what an undo did with a service or a package.
type UndoAction string

// Actions of an UndoItem. Those that begin with "not" have a Reason, also with the status UndoUnchanged.
const (
	UndoStarted      UndoAction = "started"
	UndoStopped      UndoAction = "stopped"
	UndoRestarted    UndoAction = "restarted"
	UndoReloaded     UndoAction = "reloaded"
	UndoNotRestarted UndoAction = "not restarted"
	UndoNotReloaded  UndoAction = "not reloaded"
	UndoPurged       UndoAction = "purged"

	// UndoLocked is for a new user who stays. The Reason says what access it lost.
	UndoLocked UndoAction = "locked"
	// UndoChecked, with UndoFailed, is for a service that did not pass the check after the undo.
	UndoChecked UndoAction = "checked"
	// UndoReapplied, with UndoNotReversed, is for a change that is in place because of that.
	UndoReapplied UndoAction = "put back"
	// UndoOverwritten is for an item that was restored although it has changed since.
	UndoOverwritten UndoAction = "overwritten"
	// UndoKept, with UndoNotReversed, is for an item that UndoRequest.Kept names.
	UndoKept UndoAction = "kept"
)

// UndoDetail classifies the Reason of an UndoItem.
type UndoDetail string

// The details.
const (
	DetailHoldsKept      UndoDetail = "holds_kept"      // a directory stays for an entry that stays
	DetailPackageRecords UndoDetail = "package_records" // the files of the package manager stay
	DetailWouldStop      UndoDetail = "would_stop"      // in a preview: the undo would stop the process
	DetailNoUndoData     UndoDetail = "no_undo_data"    // the change may or may not be in place
)

// UndoItem is the result of undoing one change.
type UndoItem struct {
	Change Change     `cbor:"1,keyasint" json:"change"`
	Task   string     `cbor:"2,keyasint,omitempty" json:"task,omitempty"` // that made the change
	Status UndoStatus `cbor:"3,keyasint" json:"status"`
	Reason string     `cbor:"4,keyasint,omitempty" json:"reason,omitempty"` // unless it succeeded
	// Diff is, with Task.Diff, a mapping like the diff of a module's result.
	Diff Dict `cbor:"5,keyasint,omitzero" json:"-"`
	// Mode is the st_mode of the file that Diff shows, so that records can leave out private files. Others have
	// no permission if a directory above it denies them access.
	Mode uint32 `cbor:"6,keyasint,omitempty" json:"-"`
	// Private says that a task with no_log made the change, so records leave out its details.
	Private bool `cbor:"7,keyasint,omitempty" json:"-"`
	// Action says what was done if the kind and the status do not. It is empty in the items of 0.3.0.
	Action UndoAction `cbor:"8,keyasint,omitempty" json:"action,omitempty"`
	// Harmless says of a change that was not reversed that such leftovers are usual, as the system account and the
	// configuration files of a removed package are. The host still counts as undone.
	Harmless bool `cbor:"9,keyasint,omitempty" json:"harmless,omitempty"`
	// Cause is set if the item stops the host, or would without the request's options. Reason has
	// the evidence, and Status says what an override does with the item.
	Cause UndoCause `cbor:"10,keyasint,omitempty" json:"cause,omitempty"`
	// Detail is set for the few kinds of Reason that reports treat in their own way.
	Detail UndoDetail `cbor:"11,keyasint,omitempty" json:"detail,omitempty"`
}

// Blame is the last change of a file that a store knows.
type Blame struct {
	Run      string `cbor:"1,keyasint" json:"run"`
	Time     int64  `cbor:"2,keyasint" json:"-"` // Unix nanoseconds
	User     string `cbor:"3,keyasint,omitempty" json:"user,omitempty"`
	Commit   string `cbor:"4,keyasint,omitempty" json:"commit,omitempty"`
	Task     string `cbor:"5,keyasint,omitempty" json:"task,omitempty"`
	TaskPath string `cbor:"6,keyasint,omitempty" json:"task_path,omitempty"`
	Change   Change `cbor:"7,keyasint" json:"change"`
	// ChangedSince says that the file is not as that change left it.
	ChangedSince bool `cbor:"8,keyasint,omitempty" json:"changed_since"`
}
