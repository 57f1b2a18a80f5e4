package record

import "volant/wire"

// The types of the lines about changes and their reversal.
const (
	typeChanges = "changes"
	typeUndone  = "undone"
	typeLockout = "lockout"
)

// UndoState is the result of undoing a run on one host.
type UndoState string

// Results of undoing a run on one host. Only the first is a success, and only the last is no
// failure.
const (
	HostUndone       UndoState = "undone"
	HostPartlyUndone UndoState = "partly_undone"
	HostConflict     UndoState = "conflict"     // only in records of 0.5.0 and earlier
	HostNotUndoable  UndoState = "not_undoable" // it has no undo data of the run
	HostUndoFailed   UndoState = "failed"       // including unreachable
	HostLeftAlone    UndoState = "left_alone"   // it has a cause, or is mixed and had to be exact
	HostDeparted     UndoState = "departed"     // it has left, or its name belongs to another machine
)

// LockoutState is the state of a host's timer for --revert-on-lockout.
type LockoutState string

// States of a host's timer. A host whose last state is not LockoutDisarmed has not succeeded.
const (
	LockoutArmed       LockoutState = "armed"
	LockoutDisarmed    LockoutState = "disarmed"
	LockoutUnconfirmed LockoutState = "unconfirmed" // no new login succeeded, so the host will revert
	LockoutReverted    LockoutState = "reverted"    // the host has reported it
	// LockoutAccessRestored says that the host has reverted only access; the rest stays.
	LockoutAccessRestored LockoutState = "access_restored"
)

type (
	// Changes are what a task changed on a host.
	Changes struct {
		Task uint64 `json:"task"`
		// Host is the host that was changed, which with delegate_to is not the task's.
		Host string `json:"host"`
		// User is whose undo store has the old state: the become user, or empty for the login user.
		User    string        `json:"user,omitempty"`
		Changes []wire.Change `json:"changes,omitempty"`
		// Set numbers the list of changes. A line with Set and no Changes has those of the last line with that number.
		Set int `json:"set,omitempty"`
		// Private says that the task has no_log: its changes have only their kind and reversal.
		Private bool `json:"no_log,omitempty"`
		Omitted int  `json:"omitted,omitempty"`
		// NotUndoable says why a task that changed the host, or may have, left no undo data.
		NotUndoable string `json:"not_undoable,omitempty"`
		// OffHost says with NotUndoable that the task ran on the controller or in an action plugin,
		// as a call of an API does. It then only has effects.
		OffHost bool `json:"off_host,omitempty"`
		// Command is the command line of the task, and ReadsOnly says that it changes nothing.
		Command   string `json:"command,omitempty"`
		ReadsOnly bool   `json:"reads_only,omitempty"`
	}
	// Undone is the result of volant undo on one host. If it has Causes, its Items are what an
	// override would do.
	Undone struct {
		Run     string          `json:"run"` // that was undone
		Host    string          `json:"host"`
		State   UndoState       `json:"state"`
		Reason  string          `json:"reason,omitempty"`
		Items   []wire.UndoItem `json:"items,omitempty"`
		Omitted int             `json:"omitted,omitempty"`
		// Causes are why the host was left alone, in the order of UndoCauses.
		Causes []wire.UndoCause `json:"causes,omitempty"`
		// FailedBefore says that the host failed the verify playbook before the undo.
		FailedBefore bool `json:"failed_verify_before,omitempty"`
		// OmittedIn has the directories or paths of the omitted files, as far as they are known.
		OmittedIn []string `json:"omitted_in,omitempty"`
		// ChangesRemain and UnknownEffects say why the host is not undone. See Classify.
		ChangesRemain  bool `json:"changes_remain,omitempty"`
		UnknownEffects bool `json:"unknown_effects,omitempty"`
		// Unverified says that Reason is about web sites that could not be asked after the undo.
		Unverified bool `json:"unverified,omitempty"`
		// Unhealthy says that Reason is about the playbook verify or undrain, and not about a
		// change.
		Unhealthy bool `json:"unhealthy,omitempty"`
		// Passed has the playbooks that the host has passed, in order. In a preview, they would
		// run on it.
		Passed []HealthStep `json:"passed_playbooks,omitempty"`
		// Drained says that the host is or may be still out of service. State is HostUndoFailed
		// or HostLeftAlone.
		Drained bool `json:"still_drained,omitempty"`
		// Batch is the number of the host's batch, starting at 1. It is 0 if the undo had only one.
		Batch int `json:"batch,omitempty"`
		// NotReached says that the undo stopped before the host. State is HostUndoFailed.
		NotReached bool `json:"not_reached,omitempty"`
		// Offline says that the host never answered, so the undo has not touched it. State is
		// HostUndoFailed.
		Offline bool `json:"offline,omitempty"`
		// Commands has the command lines of the items that are programs.
		Commands []UndoneCommand `json:"commands,omitempty"`
		// Ports are those that the undo closes, with some of their clients outside the undo.
		Ports []wire.UndoPort `json:"closed_ports,omitempty"`
	}
	// UndoneCommand is a command line that a task of the undone run had.
	UndoneCommand struct {
		Task    string `json:"task"`
		Program string `json:"program"` // the name of the item's change
		Text    string `json:"text"`
	}
	// Lockout is a new state of a host's timer.
	Lockout struct {
		Run    string          `json:"run"` // that armed it; a later run reports the verdict of an earlier one
		Host   string          `json:"host"`
		State  LockoutState    `json:"state"`
		Reason string          `json:"reason,omitempty"`
		Items  []wire.UndoItem `json:"items,omitempty"` // of the revert
		// Warnings say what the login that disarmed the host has not tested.
		Warnings []string `json:"warnings,omitempty"`
	}
)

func (*Changes) kind() string { return typeChanges }
func (*Undone) kind() string  { return typeUndone }
func (*Lockout) kind() string { return typeLockout }
