// Package decide has the rule of undo: a host gets all of a run restored, or is left alone.
//
// Decide is a pure function. It takes the run's changes with the findings about each, and returns
// an action for each and a verdict for the host. A finding may stop the host, but it never makes
// another item stay, except for one that cannot be removed without it: its new directory, its new
// owner, or a new package that it depends on.
package decide

import (
	"slices"

	"volant/wire"
)

// Host is everything that a decision depends on.
type Host struct {
	Options

	Items    []Item
	Restarts []Restart
	// Logins are the accounts through which the host is managed.
	Logins []string
	// LoginChanged says that the run began with another login, which may no longer work.
	LoginChanged bool
	// Irreversible says that the run has a change that cannot be reversed and that is not an item.
	Irreversible bool
}

// Options are what lifts causes.
type Options struct {
	// Override lifts every cause. A revoked credential stays revoked.
	Override bool
	// Credentials allows revoked credentials to return.
	Credentials bool
	// Unhealthy says that the host does not work now, so a part of the undo is better than none.
	Unhealthy bool
	// Lockout says that the host cannot be reached. Only newer data stops it.
	Lockout bool
	// Begun says that the undo has already changed the host, so it is too late to leave it alone.
	// An item with a cause that nothing lifts stays.
	Begun bool
}

// Origin says who changed an Item.
type Origin int

// Origins of an Item.
const (
	ThisStore  Origin = iota
	OtherStore        // the same run, as another user
)

// Key identifies an Item.
type Key struct {
	Kind wire.ChangeKind
	Name string
}

// Finding is evidence that restoring an item is not simply right.
type Finding struct {
	// Cause is empty for a finding that stops nothing.
	Cause  wire.UndoCause
	Reason string
	Detail wire.UndoDetail
	// Stays says that not even an override restores the item.
	Stays bool
	// Harmless says that the host counts as undone although the item stays.
	Harmless bool
}

// Note returns the finding of an item that stays and stops nothing.
func Note(reason string) Finding { return Finding{Reason: reason, Stays: true, Harmless: true} }

// Irreversible returns the finding of a change that cannot be reversed.
func Irreversible(reason string) Finding {
	return Finding{Cause: wire.CauseIrreversible, Reason: reason, Stays: true}
}

// Item is one resource, with all the changes that the run made to it.
type Item struct {
	Key
	Origin Origin
	// Time is that of the first change. It is 0 if it is unknown.
	Time int64
	// Private says that the name must not appear in the reasons of other items.
	Private bool

	New    bool // it did not exist before the run; of a service: it did not run
	Absent bool // it does not exist now
	Done   bool // it needs no restoring
	Dir    bool
	Link   bool
	// Cycled says that the run stopped a service and started it again.
	Cycled bool

	Findings []Finding
	// Kept says that the user wants the item to stay as it is.
	Kept bool

	// Requires are the owner and group of a file, the groups of a user, and the dependencies of a
	// package.
	Requires []Key
	// Content and OldContent are those of a file after and before the run.
	Content, OldContent Content

	// Packages are those whose installation created or changed the item.
	Packages []string
	// Packaged says that they did so before any task changed it.
	Packaged bool
	// Leftover says that the item remains when those packages are removed.
	Leftover bool
	// Files are the files of a package, without its directories.
	Files []string

	// Accounts are those whose access the item's changes concern: of a user, a password, a crontab, a list of keys, or
	// the changed lines of sudo rules or of sshd's configuration.
	Accounts []string
	// Keys says that the item is a list of SSH keys.
	Keys bool
	// Credential says that restoring the item brings back a password or key.
	Credential bool
	// Revoked says that the change ended the login of Accounts.
	Revoked bool
	// Password says that the run gave Accounts a password with which they can log in.
	Password bool
	// Access says that the item may be the cause of a lockout. See AffectsAccess.
	Access bool
	// Admits says that the changes decide who can log in or use sudo, and Listens on which port.
	Admits, Listens bool
	// Firewall is the firewall that loads its rules from the file.
	Firewall string
}

// Add adds a finding, unless the item has one that differs only in its reason.
func (it *Item) Add(f Finding) {
	same := func(other Finding) bool {
		other.Reason, other.Detail = f.Reason, f.Detail
		return other == f
	}
	if !slices.ContainsFunc(it.Findings, same) {
		it.Findings = append(it.Findings, f)
	}
}

// Has reports whether the item has a finding with a cause.
func (it *Item) Has(cause wire.UndoCause) bool {
	return slices.ContainsFunc(it.Findings, func(f Finding) bool { return f.Cause == cause })
}

// Stays reports whether no option restores the item.
func (it *Item) Stays() bool {
	return slices.ContainsFunc(it.Findings, func(f Finding) bool { return f.Stays })
}

// Content identifies the content of a file. The digest is empty if the file was not read.
type Content struct {
	Size   int64
	Digest string
}

// IsPath reports whether the item is a file or a working copy, which a service may read.
func (it *Item) IsPath() bool { return it.Kind == wire.ChangeFile || it.Kind == wire.ChangeCheckout }

// Lost reports whether a file that was there before the run is gone and cannot be restored.
func (it *Item) Lost() bool { return it.Kind == wire.ChangeFile && it.Absent && !it.New && it.Stays() }

// Restart is a restart or reload of the run, or a reload that restored files need.
type Restart struct {
	Key
	// Time is that of the last one in the run.
	Time int64
	// Due says that an earlier undo restored its files and did not complete it.
	Due bool
	// Kept says that the user wants the service to stay as it is.
	Kept bool
	// Idle says why it would have no effect, as for a service that was stopped since the run.
	Idle string
	// Files, if set, are the prefixes of the only files that make it due.
	Files []string
}

// Verb is what to do with an Item or a Restart.
type Verb int

// Verbs of an Action.
const (
	Nothing Verb = iota // it is as before the run, or the restart is not due
	Restore             // or restart
	Keep
)

// Action is a decision with its reason.
type Action struct {
	Verb Verb
	// Cause, Detail and Harmless are those of wire.UndoItem.
	Cause    wire.UndoCause
	Reason   string
	Detail   wire.UndoDetail
	Harmless bool
	// Lock says that a new user who stays loses its login and groups.
	Lock bool
}

// Plan has an action for each item and each restart of a Host, in the same order.
type Plan struct {
	Items, Restarts []Action
	// LeftAlone says that no action is to be carried out. They are those of an override.
	LeftAlone bool
}
