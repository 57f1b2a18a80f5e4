package model

import (
	"slices"
	"time"
)

// The kinds of inputs that a job can follow. The values are those of volant.yml.
const (
	FollowInventory = "inventory"
	FollowSecrets   = "secrets"
)

// FollowsInventory reports whether the job of a spec applies changes of its inventory by itself.
func (s RunSpec) FollowsInventory() bool {
	return s.Converges() && slices.Contains(s.Definition.Converge.Follow, FollowInventory)
}

// UsesKeptSecrets reports whether the run gets the values that its job shares with others, instead
// of newer ones that they cannot follow yet. Checks and the runs of users get the present values,
// except a rollback that replaces a revision: its waves would lock hosts out while they bake.
func (s RunSpec) UsesKeptSecrets() bool {
	followsSecrets := s.Converges() && slices.Contains(s.Definition.Converge.Follow, FollowSecrets)
	changesHosts := !s.Options.Check || s.Options.PlanFor != 0
	replacesRevision := s.Options.Rollback != nil && len(s.Options.Rollback.Replaces) > 0
	return followsSecrets && changesHosts && (s.Requester.Kind.IsTrigger() || replacesRevision)
}

// VisibleHosts divides the inventory of a job that follows it. Its JSON is stored.
type VisibleHosts struct {
	// Ready are the sorted hosts that the job's tasks see in groups and hostvars.
	Ready []string `json:"ready"`
	// Waiting are the sorted others, which have yet to converge or have left.
	Waiting []string `json:"waiting,omitempty"`
	// Unready are the sorted groups that the job has read, and whose hosts are all in Waiting.
	Unready []string `json:"unready,omitempty"`
	// Lost are the sorted groups that the job read before a restore, and that have no ready host
	// that is known to exist since.
	Lost []string `json:"lost,omitempty"`
	// Incomplete says why a group may lack hosts that have enrolled since the backup, or is "".
	Incomplete string `json:"incomplete,omitempty"`
	// Restored is the time of the restore that these lists take into account, or zero.
	Restored time.Time `json:"restored,omitzero"`
	// Sources is a digest of the inventory's files, or "" if the hosts can no longer be listed.
	Sources string `json:"sources,omitempty"`
}
