package revision

import (
	"cmp"
	"fmt"
	"time"

	"volant/controller/server/model"
)

// RejectedAt returns when a rollout rejected its revision: when a gate failed or, without one, when
// its latest undo or rollback started. It is zero if there was neither.
func RejectedAt(p *model.Pipeline) (at time.Time) {
	for _, s := range p.Stages {
		if len(s.Unhealthy) > 0 && len(s.Health) > 0 {
			return s.Health[0].Time
		}
		for _, g := range s.Gates {
			if g.Verdict == model.GateFailed && s.State != model.StageSucceeded {
				return g.Time
			}
		}
		if s.OfUndo && s.Started.After(at) {
			at = s.Started
		}
	}
	return at
}

// RejectedBy returns the request that users know as the cause of a rejection. A later rollback also
// replaces a revision that has failed a gate, but it is not the reason why that revision is bad.
func (r *Revision) RejectedBy() int64 { return cmp.Or(r.AlreadyRejectedBy, r.Request) }

// Cause says why a rejected revision is rejected, as the end of a sentence.
func (r *Revision) Cause() string {
	if r.Gate {
		return fmt.Sprintf("rollout %d failed a gate.", r.Request)
	}
	if r.AlreadyRejectedBy != 0 {
		return fmt.Sprintf("request %d rejected it, before request %d rolled the job back.", r.AlreadyRejectedBy, r.Request)
	}
	if r.RolledBack {
		return fmt.Sprintf("request %d rolled it back.", r.Request)
	}
	return fmt.Sprintf("request %d was undone.", r.Request)
}
