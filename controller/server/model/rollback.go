package model

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Rollback makes a request apply and release the revision of an earlier release again.
type Rollback struct {
	Release  int64              `json:"release" doc:"The request that released the revision before"`
	Revision string             `json:"revision" doc:"The ID of the revision"`
	Commit   string             `json:"commit" doc:"The commit of the revision"`
	Replaces []ReplacedRevision `json:"replaces,omitempty" doc:"The revisions that are rejected when the rollback starts"`
	Holds    []int64            `json:"holds,omitempty" doc:"The holds that end when the rollback starts"`
	RunOnce  bool               `json:"run_once,omitempty" doc:"Tasks with run_once may change something"`

	SkipUnreachable bool `json:"skip_unreachable,omitempty" doc:"Hosts that cannot be reached are left out, and get the revision when they return"`
	NoDrain         bool `json:"no_drain,omitempty" doc:"The drain and undrain playbooks do not run"`

	// Unselected are sorted.
	Unselected []string `json:"unselected_hosts,omitempty" doc:"The hosts that keep a replaced revision, because the earlier plays do not select them"`

	Leftovers []Leftover `json:"leftovers,omitempty" doc:"Some of what the replaced revisions created. The rollback may leave it in place"`
}

// ReplacedRevision is a revision that a rollback takes off the hosts.
type ReplacedRevision struct {
	ID      string  `json:"id"`
	Content Content `json:"content"`
	Run     string  `json:"run,omitempty" doc:"A run that applied it"`
	Gone    bool    `json:"gone,omitempty" doc:"It is not released and no host runs it, as after an undo. The rollback only keeps it from returning"`

	RejectedAt time.Time `json:"rejected_at,omitzero" doc:"When the request was made that had already rejected it"`
	RejectedBy int64     `json:"rejected_by,omitempty" doc:"The request that had already rejected it"`
}

// Leftover is a file, a package or an account that a run created.
type Leftover struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

// LaterInventory gives the run of an earlier commit the hosts and the rules of a later one.
type LaterInventory struct {
	Commit string `json:"commit" doc:"The commit that has the inventory sources and the job's rules"`
	// Variables are sorted.
	Variables []string `json:"variables,omitempty" doc:"The hosts and groups whose host_vars and group_vars files also come from that commit"`
}

// ShortCommit abbreviates a commit as pages and messages do.
func ShortCommit(commit string) string { return commit[:min(len(commit), 12)] }

// OtherCommits returns the commits that the rollback replaces, without its own.
func (r *Rollback) OtherCommits() (commits []string) {
	for _, replaced := range r.Replaces {
		if commit := replaced.Content.Commit; commit != "" && commit != r.Commit && !slices.Contains(commits, commit) {
			commits = append(commits, commit)
		}
	}
	return commits
}

// RemovedCommits is OtherCommits without those of revisions that are gone.
func (r *Rollback) RemovedCommits() []string {
	present := *r
	present.Replaces = slices.DeleteFunc(slices.Clone(r.Replaces), func(replaced ReplacedRevision) bool { return replaced.Gone })
	return present.OtherCommits()
}

// KeepsCommit reports whether the rollback replaces only revisions of its own commit, such as those
// with other prompt values.
func (r *Rollback) KeepsCommit() bool { return len(r.Replaces) > 0 && len(r.OtherCommits()) == 0 }

// Direction says from which commits to which one the rollback goes.
func (r *Rollback) Direction() string {
	var from []string
	for _, commit := range r.RemovedCommits() {
		from = append(from, ShortCommit(commit))
	}

	switch {
	case r.KeepsCommit():
		return fmt.Sprintf("to the values of request %d, at the same commit %s", r.Release, ShortCommit(r.Commit))
	case len(from) == 0:
		return "to " + ShortCommit(r.Commit)
	}
	return "from " + strings.Join(from, ", ") + " to " + ShortCommit(r.Commit)
}

// RollsBack reports whether a request is a rollback itself, and not its plan or one of its stages.
func (o Options) RollsBack() bool { return o.Rollback != nil && o.Parent == nil && o.RunsJob() }

// UndoWarning says what an undo of a rollback leaves as it is. It is "" for other requests.
func (o Options) UndoWarning() string {
	if o.Rollback == nil {
		return ""
	}
	return "Undoing a rollback does not release the revision that it replaced: that stays rejected, and new hosts get " +
		ShortCommit(o.Rollback.Commit) + ". To release the replaced revision again, run the job."
}

// IgnoresHold reports whether a request is a part of a rollback that ends a hold, or a wave that
// repeats the hosts on which its own rollout has failed a gate. A rollback replaces the hold of an
// earlier one by its own.
func (o Options) IgnoresHold(h Hold) bool {
	if in := o.Parent; in != nil && in.Kind == StageWave && h.ByGate() && h.Request == in.Pipeline {
		return true
	}
	return o.Rollback != nil && (h.ByRollback() || slices.Contains(o.Rollback.Holds, h.ID))
}

// GuardsRunOnce reports whether a spec is of a rollback whose run_once tasks must not change
// anything. They are often migrations, which would run backward or a second time.
func (s RunSpec) GuardsRunOnce() bool {
	allowedByJob := s.Converges() && s.Definition.Converge.RunOnce
	return s.Options.Rollback != nil && !s.Options.Rollback.RunOnce && !allowedByJob
}
