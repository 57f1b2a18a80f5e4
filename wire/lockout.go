package wire

import "time"

// Bounds of the time for which an armed host waits for a new login. A shorter one leaves no room to renew it.
const (
	MinLockout = 10 * time.Second
	MaxLockout = 24 * time.Hour
)

// LockoutModule serves the LockoutRequest in its argument "request", and answers with a LockoutReply in
// "reply". Both are JSON. Except for LockoutCollect, the agent first opens a new connection to its
// server.
// Over SSH, `volant-agent lockout call` serves the same requests on its standard input and output.
const LockoutModule = "volant.lockout"

// MaxLockoutMessage bounds the bytes of a LockoutRequest or LockoutReply.
const MaxLockoutMessage = 1 << 20

// MaxGuards bounds the lists of a host's guards. A host has several only if one run knows it by several names.
const MaxGuards = 64

// RevertSuffix follows the ID of a run in the ID of its lockout revert. The undo stores keep what
// the revert replaced under that ID, and volant undo accepts it.
const RevertSuffix = "-revert"

// LockoutOp is an operation on the guard that undoes a run unless a new login confirms it.
type LockoutOp string

// Operations of a LockoutRequest.
const (
	LockoutArm     LockoutOp = "arm"
	LockoutRenew   LockoutOp = "renew"
	LockoutDisarm  LockoutOp = "disarm"
	LockoutCollect LockoutOp = "collect" // returns and removes the verdicts of runs other than Run
	LockoutKeep    LockoutOp = "keep"    // disarms the guards of Run, whose controller has died
	LockoutReach   LockoutOp = "reach"   // the login of another run; it ends the reverts that wait for one
	LockoutRedial  LockoutOp = "redial"  // only opens the new connection to the server; needs no guard
)

// LockoutRequest is sent to the login user, who becomes root anew to serve it.
type LockoutRequest struct {
	Op LockoutOp `json:"op"`
	// Guard is 16 random hex digits that name the guard.
	Guard string `json:"guard,omitempty"`
	Run   string `json:"run,omitempty"`
	Host  string `json:"host,omitempty"`
	// Within is the time from now to the new deadline.
	Within time.Duration `json:"within,omitempty"`
	// Wait is the time for which the host waits for a login once it has restored access. With 0,
	// it undoes the rest of the run at once. Each renewal sets it again.
	Wait   time.Duration `json:"wait,omitempty"`
	Become *Become       `json:"become,omitempty"`
	// Await has LockoutCollect first wait for the guards of runs other than Run to end.
	Await bool `json:"await,omitempty"`
	// CanLogIn has Await end with LockoutWaiting when a guard waits for a login.
	CanLogIn bool `json:"can_log_in,omitempty"`
	// UID is that of the login user, who gets the verdict, and Home the directory of its agent. The host sets them.
	UID  int    `json:"uid,omitempty"`
	Home string `json:"home,omitempty"`
	// LoginHome and Connection are the login's HOME and SSH_CONNECTION. The host sets them.
	LoginHome  string `json:"login_home,omitempty"`
	Connection string `json:"connection,omitempty"`
	// Passwordless says that the controller has no SSH password for the login.
	Passwordless bool `json:"passwordless,omitempty"`
	// Algorithms has all that the login's SSH client may offer, by sshd's options in lower case.
	// A missing list is unknown.
	Algorithms map[string][]string `json:"algorithms,omitempty"`
	// Server is the URL of the server that started the run, for the verdict.
	Server string `json:"server,omitempty"`
}

// LockoutState is the state of a guard after a request.
type LockoutState string

// States of a guard.
const (
	LockoutArmed    LockoutState = "armed"
	LockoutDisarmed LockoutState = "disarmed"
	LockoutReverted LockoutState = "reverted" // the revert has ended, or goes on without waiting for a login
	LockoutUnknown  LockoutState = "unknown"  // the host has no such guard
	LockoutBusy     LockoutState = "busy"     // LockoutArm is refused because another run has a guard; Error says so
)

// States of a guard that has a LockoutRequest.Wait, and whose deadline has passed.
const (
	LockoutReverting LockoutState = "reverting" // the login came during a stage, and does not count
	LockoutWaiting   LockoutState = "waiting"   // see LockoutRequest.CanLogIn
)

// LockoutReply answers a LockoutRequest.
type LockoutReply struct {
	State LockoutState `json:"state,omitempty"`
	Error string       `json:"error,omitempty"`
	// Rejected says that Error is a refused password. Repeating the request may lock the account.
	Rejected bool `json:"rejected,omitempty"`
	// CannotRestart says that the guard stays armed because sshd could not start again.
	CannotRestart bool `json:"cannot_restart,omitempty"`
	// Denied adds to CannotRestart that sshd would start, and then refuse the login.
	Denied bool `json:"denied,omitempty"`
	// Firewall adds to Denied that it is the firewall that would refuse the login, once reloaded.
	Firewall bool `json:"firewall,omitempty"`
	// Warnings answer LockoutArm with what a revert could not restore on this host, and
	// LockoutDisarm with what the login has not tested.
	Warnings []string `json:"warnings,omitempty"`
	// Recipient, Tracked and Program answer LockoutArm. The first two are to be added to UndoScope.
	// Program is the guard's copy of the agent, which every user can run.
	Recipient string   `json:"recipient,omitempty"`
	Tracked   []string `json:"tracked,omitempty"`
	Program   string   `json:"program,omitempty"`
	// Verdicts answer LockoutCollect. With LockoutReverted, they have that of Guard if it is known.
	Verdicts []LockoutVerdict `json:"verdicts,omitempty"`
	// Ended answers Await with the state in which each guard ended. Error says why one has not.
	Ended map[string]LockoutState `json:"ended,omitempty"`
}

// RestOfRun returns the item that stands for what the first stage of a revert leaves.
func RestOfRun() UndoItem {
	change := Change{Kind: ChangeExternal, Name: "the rest of the run", Reversal: ReversalNone}
	return UndoItem{Change: change, Status: UndoNotReversed, Action: UndoKept, Reason: "only access was restored"}
}

// LockoutVerdict says that a host reverted a run, or the part of it that decides access.
type LockoutVerdict struct {
	Run  string    `json:"run"`
	Host string    `json:"host"`
	Time time.Time `json:"time"`
	// Items has the changes that remain first. Omitted counts those that it has no room for.
	Items   []UndoItem `json:"items,omitempty"`
	Omitted int        `json:"omitted,omitempty"`
	// Remaining counts the changes that were not undone, without the harmless ones.
	Remaining int `json:"remaining,omitempty"`
	// Removed names what the revert removed, a directory without its entries. MoreRemoved counts
	// the names that it has no room for.
	Removed     []string `json:"removed,omitempty"`
	MoreRemoved int      `json:"more_removed,omitempty"`
	// Down has the services that ran before the run and do not run after the revert.
	Down []string `json:"down,omitempty"`
	// Saved says that the revert has undo data. See RevertSuffix.
	Saved bool `json:"saved,omitempty"`
	// Server is LockoutRequest.Server.
	Server string `json:"server,omitempty"`
	// AccessOnly says that the host has restored access, and that the rest of the run stays. The
	// item with the action UndoKept stands for that rest.
	AccessOnly bool `json:"access_only,omitempty"`
	// LeftAlone adds that no login succeeded, and that the items with CauseNewerData stopped the
	// second stage.
	LeftAlone bool `json:"left_alone,omitempty"`
}
