// Package revision derives from the history of a job which revisions it has had, and which one each
// host runs. A revision is what a job would apply: its content, variables and prompt values.
//
// Revisions are not stored. They follow from requests, rollouts and runs, so those of earlier
// releases count too.
package revision

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"time"

	"volant/controller/server/model"
)

// Status says how far a revision has come. The values are part of the API.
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

// Event is a request that has applied a revision, or has undone one.
type Event struct {
	*model.Request
	// Verdict is Released or Rejected if the request decides about its revision, and otherwise "".
	Verdict Status
	// Applied and Incomplete are the hosts that have got the revision, and have not lost it to an undo.
	Applied, Incomplete []string
}

// History is the revisions of a job, the latest first.
type History []*Revision

// Derive returns the revisions that events lead to. They are in the order in which they happened.
// Of the revisions that no host runs, it keeps the released one and the rejected ones.
func Derive(events []Event) History {
	var history History
	var released *Revision
	byID := map[string]*Revision{}
	type applied struct {
		revision   *Revision
		incomplete bool
	}
	byHost := map[string]applied{}
	hasStages := map[int64]bool{}
	for _, e := range events {
		if e.Options.Parent != nil {
			hasStages[e.Options.Parent.Pipeline] = true
		}
	}
	for _, e := range events {
		id := ID(e.RunSpec)
		r := byID[id]
		if r == nil {
			r = &Revision{ID: id, Content: e.Content, Status: Candidate, Request: e.ID, Requested: e.Requested}
			byID[id] = r
			history = append(history, r)
		}
		ranNothing := e.Options.Plan != nil && !hasStages[e.ID] && (e.Run == "" || e.Run == e.Options.Plan.Run)
		if r.Status == Rejected && ranNothing { // no gate has judged it again
			e.Verdict = ""
		}
		if e.Verdict == Released {
			if released != nil && released.Status == Released {
				released.Status = Superseded
			}
			released = r
		}
		if e.Verdict != "" {
			r.Status, r.Request, r.Requested = e.Verdict, e.ID, e.Requested
		}
		for _, host := range e.Applied {
			byHost[host] = applied{r, false}
		}
		for _, host := range e.Incomplete {
			byHost[host] = applied{r, true}
		}
	}
	for host, a := range byHost {
		a.revision.Hosts = append(a.revision.Hosts, host)
		if a.incomplete {
			a.revision.Incomplete = append(a.revision.Incomplete, host)
		}
	}
	history = slices.DeleteFunc(history, func(r *Revision) bool {
		return len(r.Hosts) == 0 && r.Status != Released && r.Status != Rejected
	})
	for _, r := range history {
		slices.Sort(r.Hosts)
		slices.Sort(r.Incomplete)
	}
	slices.SortStableFunc(history, func(a, b *Revision) int { return int(b.Request - a.Request) })
	return history
}

// Of returns the revision of a spec, or nil if the history does not have it.
func (h History) Of(s model.RunSpec) *Revision {
	id := ID(s)
	for _, r := range h {
		if r.ID == id {
			return r
		}
	}
	return nil
}

// On returns the revision that a host runs, or nil if that is unknown.
func (h History) On(host string) *Revision {
	for _, r := range h {
		if _, found := slices.BinarySearch(r.Hosts, host); found {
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
