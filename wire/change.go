package wire

// ChangeKind is the kind of thing that a sub-task changed.
type ChangeKind string

// Kinds of change. The comments say what Change.Name is.
const (
	ChangeFile     ChangeKind = "file"     // the absolute path of a file, directory or link
	ChangeUnit     ChangeKind = "unit"     // a service: enabled, masked, started or stopped
	ChangeRestart  ChangeKind = "restart"  // a service that was restarted
	ChangeReload   ChangeKind = "reload"   // a service that was reloaded, or "systemd" for daemon-reload
	ChangeSysctl   ChangeKind = "sysctl"   // a live kernel parameter
	ChangeMount    ChangeKind = "mount"    // a mount point
	ChangeHostname ChangeKind = "hostname" // empty
	ChangeCrontab  ChangeKind = "crontab"  // the user
	ChangeUser     ChangeKind = "user"     // the user
	ChangePassword ChangeKind = "password" // the user whose password, lock or expiry date it is
	ChangeGroup    ChangeKind = "group"    // the group
	ChangePackage  ChangeKind = "package"  // the package
	ChangeCheckout ChangeKind = "checkout" // the directory of a git working copy
	ChangeSELinux  ChangeKind = "selinux"  // the policy store, such as "targeted", whose local settings and modules it is
	// ChangeFirewalld is an entry of a zone in the running firewalld, such as "public port 80/tcp".
	ChangeFirewalld ChangeKind = "firewalld"
	ChangeProgram   ChangeKind = "program"  // a command or Python module whose effects are not all known
	ChangeExternal  ChangeKind = "external" // something that is never reversed, such as an HTTP request or a reboot
)

// Reversal says how a change is reversed.
type Reversal string

// Ways to reverse a change.
const (
	ReversalExact   Reversal = "exact"
	ReversalCounter Reversal = "counter-action" // it may fail
	ReversalNone    Reversal = "none"           // the change is only reported; Change.Note says why
)

// Change describes one change of a host. It has no file content, digest or secret, so records keep it as it is.
type Change struct {
	Kind ChangeKind `cbor:"1,keyasint" json:"kind"`
	Name string     `cbor:"2,keyasint,omitempty" json:"name,omitempty"`
	// Before and After summarize the states, such as "0644 root:root, 120 bytes". Empty means absent.
	Before   string   `cbor:"3,keyasint,omitempty" json:"before,omitempty"`
	After    string   `cbor:"4,keyasint,omitempty" json:"after,omitempty"`
	Reversal Reversal `cbor:"5,keyasint" json:"reversal"`
	// Observed says that no module described the change: it happened while the sub-task ran.
	Observed bool   `cbor:"6,keyasint,omitempty" json:"observed,omitempty"`
	Note     string `cbor:"7,keyasint,omitempty" json:"note,omitempty"`
	// Untracked says of a program that it has ended, and that only its effects outside the tracked
	// directories are unknown.
	Untracked bool `cbor:"8,keyasint,omitempty" json:"untracked,omitempty"`
}

// Unnamed returns what may be recorded of the change of a task with no_log.
func (c Change) Unnamed() Change {
	return Change{Kind: c.Kind, Reversal: c.Reversal, Observed: c.Observed}
}

// MaxChanges bounds Changes.List.
const MaxChanges = 2000

// MaxChangeWarnings bounds Changes.Warnings.
const MaxChangeWarnings = 16

// Changes are what one sub-task changed.
type Changes struct {
	List []Change `cbor:"1,keyasint,omitempty"` // in order; beyond MaxChanges, reversible ones are left out first
	// Omitted counts the changes that List has no room for. The host's store has them.
	Omitted int `cbor:"2,keyasint,omitempty"`
	// StoreBytes is the size of this user's undo store after the sub-task; 0 if it did not use the store.
	StoreBytes int64 `cbor:"3,keyasint,omitempty"`
	// Warnings are about changes that the user would not expect. There are up to MaxChangeWarnings.
	Warnings []string `cbor:"4,keyasint,omitempty"`
}

// HomeRemoval precedes the path in the name of the external change that removes a home directory.
const HomeRemoval = "removal of the home directory "
