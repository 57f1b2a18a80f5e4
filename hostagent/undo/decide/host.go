// Package decide plans the undo of a run for a whole host. Decide is a pure function: it takes the run's
// changes and the present state, and returns an action with its reason for each. It keeps these invariants:
//
//   - No data is lost that the run did not create.
//   - An item is as before the run or as after it, never in a third state.
//   - What stays keeps what it needs.
//   - Revoked access stays revoked, and working access keeps working.
//   - There is no more disruption than the run caused.
//
// Where they conflict, access takes precedence, and then data.
package decide

import "volant/wire"

// Host is everything that a decision depends on.
type Host struct {
	Items    []Item
	Restarts []Restart
	// Services matter only if an item stays that Binds them.
	Services []Service
	// Listeners are the services that the run added, by the ports that they opened.
	Listeners map[string][]string
	// Logins are the accounts through which the host is managed.
	Logins []string
	// LoginChanged says that the run began with another login, which may no longer work.
	LoginChanged bool
	// Credentials allows revoked access to be restored.
	Credentials bool
	// Lockout says that the host cannot be reached, so only what is certainly needed stays.
	Lockout bool
}

// Origin says who changed an Item.
type Origin int

// Origins of an Item.
const (
	ThisStore  Origin = iota
	OtherStore        // the same run, as another user
	LaterRun          // or anybody else: it stays, and matters only for what it needs
)

// Key identifies an Item.
type Key struct {
	Kind wire.ChangeKind
	Name string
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
	// Renumbered says that the run changed the ID of a user or group.
	Renumbered bool

	// Obstacle, if set, is why the item cannot be restored.
	Obstacle *Action
	// Edited says that somebody changed the item after the run, which is the Obstacle. A service's own data does not count.
	Edited bool
	// Run is the later run that changed the item, if any.
	Run string

	// Binds says that if the item stays in conflict, so do the other changes of its services.
	Binds bool
	// NewOwner is the user to whom the run gave an existing file.
	NewOwner string
	// Data is the path of the newer data that is the Obstacle.
	Data string
	// NewValues are the passwords and addresses that the run wrote into the file. No reason may
	// show them.
	NewValues []string
	// NewNames are the other distinctive words that it wrote there, and that were new to the host.
	NewNames []string
	// Provides are the host names that the run defined in the file.
	Provides []string
	// Cache says that a program wrote the file into a new directory, and can write it again.
	Cache bool

	// Mentions are the paths and words in the present content, or the target of a link. Only those of the
	// items that stay and of unit files matter.
	Mentions []string
	// Unread says that a configuration file is too large to find all its Mentions.
	Unread bool
	// OldMentions are those of the content before the run. They matter only if a removed file cannot be restored.
	OldMentions []string
	// Requires are the owner and group of a file, the groups and home directory of a user, and the
	// dependencies of a package.
	Requires []Key
	// Content and OldContent are those of a file after and before the run.
	Content, OldContent Content
	// FirstContent is that of a file after its first change.
	FirstContent Content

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
	// Generated names the set of sources and outputs that the item belongs to.
	Generated string
}

// Content identifies the content of a file. The digest is empty if the file was not read.
type Content struct {
	Size   int64
	Digest string
}

// IsPath reports whether the item is a file or a working copy, which a service may read.
func (it *Item) IsPath() bool { return it.Kind == wire.ChangeFile || it.Kind == wire.ChangeCheckout }

// Lost reports whether a file that was there before the run is gone and cannot be restored.
func (it *Item) Lost() bool {
	removed := it.Kind == wire.ChangeFile && it.Absent && !it.New
	unrestorable := it.Obstacle != nil || it.Origin == LaterRun
	return removed && unrestorable
}

// Restart is a restart or reload of the run, or a reload that restored files need.
type Restart struct {
	Key
	// Time is that of the last one in the run.
	Time int64
	// Due says that an earlier undo restored its files and did not complete it.
	Due bool
	// Idle says why it would have no effect, as for a service that was stopped since the run.
	Idle string
	// Files, if set, are the prefixes of the only files that make it due.
	Files []string
	// Mentions are the paths and words in the service's unit files.
	Mentions []string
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
	// Status is wire.UndoConflict, wire.UndoNotReversed or wire.UndoFailed for Keep.
	Status wire.UndoStatus
	Reason string
	// Harmless is wire.UndoItem.Harmless.
	Harmless bool
	// Lock says that a new user who stays loses its login and groups.
	Lock bool
}

// Plan has an action for each item and each restart of a Host, in the same order.
type Plan struct {
	Items, Restarts []Action
}
