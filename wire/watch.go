package wire

import "time"

// WatchModule registers a WatchSet. The agent serves it itself, also if the sub-task has Become.
const WatchModule = "volant.watch"

// Limits of watching.
const (
	MaxWatched      = 20000 // resources of one set
	MaxWatchSets    = 64    // sets of one agent
	MaxHintChanged  = 20    // Hint.Changed
	MaxHintExcluded = 100   // Hint.Unwatched
)

// Resource is something on a host that a task manages. Watched kinds are ChangeFile, ChangeUnit,
// ChangeUser, ChangeGroup and ChangePackage; others are reported as not watched.
type Resource struct {
	Kind ChangeKind `cbor:"1,keyasint" json:"kind"`
	Name string     `cbor:"2,keyasint" json:"name"`
}

// Managed is a resource of a WatchSet.
type Managed struct {
	Resource Resource `cbor:"1,keyasint"`
	// Tree extends a directory to everything below it.
	Tree bool `cbor:"2,keyasint,omitempty"`
	// Age is the time since the last task that managed it has ended. A change within that time is reported.
	Age time.Duration `cbor:"3,keyasint,omitempty"`
	// Skip says why the controller already knows that it cannot be watched.
	Skip string `cbor:"4,keyasint,omitempty"`
	// Private says that hints leave out the name, because the task has no_log or the name has a secret.
	Private bool `cbor:"5,keyasint,omitempty"`
	// Shallow says that tasks manage only part of it: the existence, type, owner, mode and link target of a
	// file, but not its content or times; whether a unit is enabled, but not whether it runs.
	Shallow bool `cbor:"6,keyasint,omitempty"`
}

// WatchSet is what a run of a job managed on a host. Registering it takes the present states as the
// ones to compare with, and so clears the set's hint.
type WatchSet struct {
	// Key identifies the job and the inventory host among the sets of an agent. It is at most 512 bytes of any text.
	Key       string    `cbor:"1,keyasint"`
	Resources []Managed `cbor:"2,keyasint,omitempty"`
	// Partial keeps the resources of the earlier set that this run did not reach, with their states and pending changes.
	Partial bool `cbor:"3,keyasint,omitempty"`
	// Remove ends the watching of the set.
	Remove bool `cbor:"4,keyasint,omitempty"`
	// Omitted counts the resources beyond MaxWatched.
	Omitted int `cbor:"5,keyasint,omitempty"`
	// Root says what becomes of the set in the root watcher. The task's Become then says how to become root.
	Root RootWatch `cbor:"6,keyasint,omitempty"`
}

// RootWatch is what a registration asks of the root watcher, which watches what the agent's user cannot read.
type RootWatch int

// The values of RootWatch.
const (
	RootNone    RootWatch = iota
	RootUpdate            // register with it if it is installed
	RootInstall           // install or upgrade it if needed, and register
	RootRemove            // remove the set from it
)

// Unwatched is a resource whose changes only a scheduled check finds.
type Unwatched struct {
	Resource Resource `cbor:"1,keyasint" json:"resource"`
	Reason   string   `cbor:"2,keyasint" json:"reason"`
	Denied   bool     `cbor:"3,keyasint,omitempty" json:"denied,omitempty"` // root could watch it
}

// Hint is the whole status of a set, so a newer one replaces an older one and none needs an
// acknowledgment. It has no content or digest. Hosts are not trusted: a hint only causes a check.
type Hint struct {
	Key string `cbor:"1,keyasint" json:"key"`
	// Registered is false if the agent has no set with the key.
	Registered bool `cbor:"2,keyasint,omitempty" json:"registered,omitempty"`
	// Serial is 0 while all resources have their registered states. Otherwise it has a new value after each
	// further change, and keeps it across restarts of the agent. Compare it only for equality.
	Serial  uint64     `cbor:"3,keyasint,omitempty" json:"serial,omitempty"`
	Changed []Resource `cbor:"4,keyasint,omitempty" json:"changed,omitempty"`
	Watched int        `cbor:"5,keyasint,omitempty" json:"watched,omitempty"`
	// NotWatched counts all resources that are not watched, and Unwatched lists the first of them.
	NotWatched int         `cbor:"6,keyasint,omitempty" json:"not_watched,omitempty"`
	Unwatched  []Unwatched `cbor:"7,keyasint,omitempty" json:"unwatched,omitempty"`
	// Root says that a root watcher takes part.
	Root bool `cbor:"8,keyasint,omitempty" json:"root,omitempty"`
}

// WatchKey returns the key of a set. scope identifies the job and its server.
func WatchKey(scope, inventoryHost string) string { return scope + "\n" + inventoryHost }
