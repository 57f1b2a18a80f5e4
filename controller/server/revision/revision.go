// Package revision derives the revisions of a job, the one that each host runs, and the resulting
// status and action for the host. A revision is what a job would apply: its content, variables and
// prompt values. All functions are pure.
//
// [Derive] folds events into a [History], which also has the events that must be stored to derive
// it again. [History.Decide] gives the status of a host and the next action for a [Trigger]. It
// never applies anything to a held host, and never applies a revision that is rejected because it
// failed a gate: only a user can request that again.
//
// Package runindex turns requests, runs and undos into the events, and uses the status. Packages
// converge, reconcile and watch use the rest of the decision.
package revision

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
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
	Rejected   Status = "rejected"   // it failed a gate, or its whole run or rollout was undone
)

// Revision is a revision of a job with the hosts that run it.
type Revision struct {
	ID        string
	Content   model.Content
	Status    Status
	Gate      bool  // it is rejected because it failed a gate
	Request   int64 // that gave it its status
	Requested time.Time
	Hosts     []string
	// Incomplete are those of Hosts on which its run failed, or was undone only in part.
	Incomplete []string
}

// ID identifies the revision of a spec.
func ID(s model.RunSpec) string {
	parts := []any{s.Content, s.Options.Ref, s.Options.Inventory, s.Options.Tags, s.Options.SkipTags, s.Options.Step}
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

	Run     string `json:"run,omitempty"`
	Repeats bool   `json:"repeats,omitempty"` // as in Applied
	Rollout int64  `json:"rollout,omitempty"` // as in Applied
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

// Applied says how a host got its revision.
type Applied struct {
	Revision   string
	Request    int64
	Run        string // a plan, if the host needed no change
	Rollout    int64  // of which the run is a wave, unless that has succeeded
	Incomplete bool
	Started    time.Time
	Repeats    bool // the server has repeated the revision of an earlier request
}

// History is the revisions of a job.
type History struct {
	Revisions []*Revision // the latest first
	Released  *Revision   // the last one that was released, even if it was rejected since; or nil
	Hosts     map[string]Applied
	// Events are those from which Derive returns the same History.
	Events []Event
}

// Derive returns the revisions that events lead to. They are in the order in which they happened.
// Of the revisions that no host runs, it keeps the released one and the rejected ones.
func Derive(events []Event) History {
	h := History{Hosts: map[string]Applied{}}
	byID := map[string]*Revision{}
	var lastRelease int64
	for _, e := range events {
		r := byID[e.Revision]
		if r == nil {
			r = &Revision{ID: e.Revision, Content: e.Content, Status: Candidate, Request: e.Request, Requested: e.Requested}
			byID[r.ID] = r
			h.Revisions = append(h.Revisions, r)
		}

		if r.Status == Rejected && e.Empty { // no gate has judged it again, so it stays rejected
			e.Verdict = ""
		}
		if e.Verdict == Released {
			if h.Released != nil && h.Released.Status == Released {
				h.Released.Status = Superseded
			}
			h.Released = r
			lastRelease = e.Request
		}
		if e.Verdict != "" {
			r.Status = e.Verdict
			r.Gate = e.Gate
			r.Request = e.Request
			r.Requested = e.Requested
		}

		for i, host := range slices.Concat(e.Applied, e.Incomplete) {
			h.Hosts[host] = Applied{Revision: r.ID, Request: e.Request, Run: e.Run, Rollout: e.Rollout, Incomplete: i >= len(e.Applied), Started: e.Started, Repeats: e.Repeats}
		}
	}

	for _, host := range slices.Sorted(maps.Keys(h.Hosts)) {
		r := byID[h.Hosts[host].Revision]
		r.Hosts = append(r.Hosts, host)
		if h.Hosts[host].Incomplete {
			r.Incomplete = append(r.Incomplete, host)
		}
	}

	keeps := func(r *Revision) bool { return len(r.Hosts) > 0 || r.Status == Released || r.Status == Rejected }
	h.Revisions = slices.DeleteFunc(h.Revisions, func(r *Revision) bool { return !keeps(r) })
	slices.SortStableFunc(h.Revisions, func(a, b *Revision) int { return cmp.Compare(b.Request, a.Request) })

	for _, e := range events {
		e.Remove(func(host string) bool { return h.Hosts[host].Request != e.Request })
		r := byID[e.Revision]
		if r.Request != e.Request && e.Request != lastRelease {
			e.Verdict = ""
		}

		hasHosts := len(e.Applied)+len(e.Incomplete) > 0
		givesStatus := e.Request == r.Request && keeps(r)
		if hasHosts || givesStatus || e.Request == lastRelease {
			h.Events = append(h.Events, e)
		}
	}
	return h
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
	return nil
}

// Rejects reports whether a rollout has rejected its revision.
func Rejects(p *model.Pipeline) bool {
	return FailedGate(p) || p.State == model.PipelineUndone || p.State == model.PipelinePartlyUndone
}

// FailedGate reports whether a gate of a rollout has failed, and has not passed or been skipped since.
func FailedGate(p *model.Pipeline) bool {
	failed := func(g model.GateResult) bool { return g.Verdict == model.GateFailed }
	return slices.ContainsFunc(p.Stages, func(s model.Stage) bool {
		return s.State != model.StageSucceeded && slices.ContainsFunc(s.Gates, failed)
	})
}
