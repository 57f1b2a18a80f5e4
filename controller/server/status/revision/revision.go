// Package revision derives the revisions of a job, and the one that each host runs. A revision is
// what a job would apply: its content, variables and prompt values. All functions are pure.
//
// [Derive] folds events into a [History], which also has the events that must be stored to derive
// it again. [History.Decide] gives the next action on a host for a [Trigger]. It
// never applies anything to a held host, and never applies a revision that is rejected because it
// failed a gate: only a user can request that again.
//
// Package runindex turns requests, runs and undos into the events. Packages converge and reconcile
// use the decision.
package revision

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"time"

	"volant/controller/server/model"
)

// Status is the progress of a revision. The values are part of the API.
type Status string

// The statuses.
const (
	Candidate  Status = "candidate"  // an unfinished rollout, or a limited or failed run, has applied it
	Released   Status = "released"   // the latest that a complete run or rollout has applied
	Superseded Status = "superseded" // it was released before another one
	Rejected   Status = "rejected"   // it failed a gate, was rolled back, or its whole run or rollout was undone
)

// Revision is a revision of a job with the hosts that run it.
type Revision struct {
	ID         string
	Content    model.Content
	Status     Status
	Gate       bool  // it is rejected because it failed a gate
	RolledBack bool  // it is rejected because a rollback has replaced it
	Request    int64 // that gave it its status
	Requested  time.Time
	Hosts      []string
	// Incomplete are those of Hosts on which its run failed, or was undone only in part.
	Incomplete []string
	// AlreadyRejectedBy is the request that had rejected it before a rollback replaced it, or 0.
	AlreadyRejectedBy int64
}

// ID identifies the revision of a spec.
func ID(s model.RunSpec) string {
	step := s.Options.Step
	if step != nil { // the same results are the same revision, whichever job has set them
		step = new(*step)
		step.SetBy = nil
	}
	parts := []any{s.Content, s.Options.Ref, s.Options.Inventory, s.Options.Tags, s.Options.SkipTags, step}
	if s.Definition != nil { // its content determines the rest of the definition
		values := map[string]json.RawMessage{}
		for name, prompt := range s.Definition.Prompts {
			values[name] = prompt.Value
		}
		for name, value := range s.Definition.Vars {
			values["var "+name] = value
		}
		parts = append(parts, values)
	}
	text, _ := json.Marshal(parts) // the spec has all of them as JSON
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:6])
}

// PartOf returns Applied.PartOf for a spec.
func PartOf(s model.RunSpec) string {
	if len(s.Options.Tags)+len(s.Options.SkipTags) == 0 {
		return ""
	}

	s.Options.Tags = nil
	s.Options.SkipTags = nil
	return ID(s)
}

// Event is what a request has done to a revision. Its JSON is stored.
type Event struct {
	Request   int64         `json:"request"`
	Requested time.Time     `json:"requested"`
	Started   time.Time     `json:"started"`
	Revision  string        `json:"revision"`
	Content   model.Content `json:"content"`
	// Verdict is Released or Rejected if the request decides about its revision, and otherwise "".
	Verdict Status `json:"verdict,omitempty"`
	Gate    bool   `json:"gate,omitempty"`  // as in Revision
	Empty   bool   `json:"empty,omitempty"` // it had no hosts, or its plan no changes, so no gate has judged it
	// Hostless is as in History.ReleasedEmpty.
	Hostless bool `json:"hostless,omitempty"`
	// Decisive says that an undo has rejected a revision that had been released before, or that an
	// unfinished rollback has released it again. The events between the two may be gone.
	Decisive bool `json:"decisive,omitempty"`
	// RolledBack is as in Revision. Such an event is in addition to that of the rollback's own
	// revision.
	RolledBack bool `json:"rolled_back,omitempty"`
	// AlreadyRejectedBy is as in Revision.
	AlreadyRejectedBy int64 `json:"already_rejected_by,omitempty"`
	// Rollback says that the request is a rollback to the revision, or a stage of one.
	Rollback bool `json:"rollback,omitempty"`
	// Unfinished is as in History.ReleaseUnfinished.
	Unfinished bool `json:"unfinished,omitempty"`

	Run     string `json:"run,omitempty"`
	Repeats bool   `json:"repeats,omitempty"` // as in Applied
	PartOf  string `json:"part_of,omitempty"` // as in Applied
	Rollout int64  `json:"rollout,omitempty"` // as in Applied
	Open    bool   `json:"open,omitempty"`    // as in Applied
	// Applied and Incomplete are the hosts that have got the revision, and have not lost it to an undo.
	Applied    []string `json:"applied,omitempty"`
	Incomplete []string `json:"incomplete,omitempty"`
}

// Journal is the stored form of a History.
type Journal struct {
	// Final is the first request that may still change. Events has all that matters of earlier ones.
	Final  int64   `json:"final"`
	Events []Event `json:"events"`
}

// Rejections returns the events by which a request that has started rejects other revisions than
// its own. A revision that was already rejected keeps the time and the request of that.
func Rejections(q *model.Request) (events []Event) {
	if !q.Options.RollsBack() {
		return nil
	}
	for _, r := range q.Options.Rollback.Replaces {
		events = append(events, Event{
			Request: q.ID, Requested: cmp.Or(r.RejectedAt, q.Requested), Started: q.Started,
			Revision: r.ID, Content: r.Content, Verdict: Rejected, RolledBack: true, AlreadyRejectedBy: r.RejectedBy,
		})
	}
	return events
}

// Applied says how a host got its revision.
type Applied struct {
	Revision   string
	Request    int64
	Run        string // a plan, if the host needed no change
	Rollout    int64  // of which the run is a wave, unless that has succeeded
	Open       bool   // that rollout has not ended
	Incomplete bool
	Started    time.Time
	Repeats    bool // the server has repeated the revision of an earlier request
	// PartOf is set if the run had the launch option tags or skip_tags, and is its revision without
	// them.
	PartOf string
}

// Of reports whether the run had a revision, or some of its tasks.
func (a Applied) Of(id string) bool { return id != "" && (a.Revision == id || a.PartOf == id) }

// Release is the latest release of a revision.
type Release struct {
	Revision *Revision
	Request  int64
	Started  time.Time
}

// History is the revisions of a job.
type History struct {
	// Revisions are the released one, the rejected ones and those that hosts run, the latest first.
	Revisions []*Revision
	Released  *Revision // the last one that was released, even if it was rejected since; or nil
	// ReleasedAt is when the run or rollout started that released it last.
	ReleasedAt time.Time
	// ReleasedEmpty says that this release had no managed host, so no host has tested it.
	ReleasedEmpty bool
	// ReleaseUnfinished says that this release is by a rollback that has failed or halted, or was
	// canceled or undone. New hosts get it, but nothing continues the rollback on the others.
	ReleaseUnfinished bool
	// Releases has the last KeptReleases revisions that were released, the latest first, whether or
	// not a host runs them. The first is Released. A release that was undone does not count.
	Releases []Release
	Hosts    map[string]Applied
	// Earlier has, by host, the runs that later ones have replaced only in part, oldest first:
	// the last one of the released and of each rejected revision, and the last one without tags.
	Earlier map[string][]Applied
	// FullRuns has, for the released revision and those that hosts run, the runs since its latest
	// release that do not just repeat it, the latest first. It may lack those that other such runs
	// have replaced on all hosts. A rollback leaves out tasks, so the runs of all revisions that
	// came before it follow, back to the earlier release of its own.
	FullRuns map[string][]string
	// Events are those from which Derive returns the same History.
	Events []Event
	// Former has the hosts whose revisions were dropped because they have left the job.
	Former map[string]bool
}

// Remove removes hosts from an event. It does not modify their lists in place.
func (e *Event) Remove(remove func(host string) bool) {
	e.Applied = slices.DeleteFunc(slices.Clone(e.Applied), remove)
	e.Incomplete = slices.DeleteFunc(slices.Clone(e.Incomplete), remove)
}

// ByID returns a revision, or nil if the history does not have it.
func (h History) ByID(id string) *Revision {
	for _, r := range h.Revisions {
		if r.ID == id {
			return r
		}
	}
	for _, r := range h.Releases {
		if r.Revision.ID == id {
			return r.Revision
		}
	}
	return nil
}

// Rejects reports whether a rollout has rejected its revision.
func Rejects(p *model.Pipeline) bool {
	return FailedGate(p) || p.State == model.PipelineUndone || p.State == model.PipelinePartlyUndone
}

// StaysSucceeded reports whether a rollout had succeeded, and no undo has changed a host since. Its
// revision keeps its status, as when a later release has replaced what the undo would restore.
func StaysSucceeded(p *model.Pipeline) bool {
	return p.State == model.PipelinePartlyUndone && p.NothingUndone && p.HadSucceeded
}

// FailedGate reports whether a gate of a rollout has failed, and has not passed or been skipped since.
func FailedGate(p *model.Pipeline) bool {
	failed := func(g model.GateResult) bool { return g.Verdict == model.GateFailed }
	return slices.ContainsFunc(p.Stages, func(s model.Stage) bool {
		return s.State != model.StageSucceeded && (len(s.Unhealthy) > 0 || slices.ContainsFunc(s.Gates, failed))
	})
}
