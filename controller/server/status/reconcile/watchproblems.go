package reconcile

import (
	"context"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status"
	"volant/controller/server/storage/store"
)

// watchProblems returns the watch statuses of a job that affect the statuses of their hosts.
func watchProblems(ctx context.Context, db store.Reader, project string, j *jobs.Job) (map[string]model.WatchStatus, error) {
	if !j.Watch.On {
		return nil, nil
	}

	statuses, err := db.WatchProblems(ctx, project, j.Name)
	byHost := map[string]model.WatchStatus{}
	for _, s := range statuses {
		if !s.AgentLost.IsZero() || s.Unchecked || s.Unreachable {
			byHost[s.Host] = s
		}
	}
	return byHost, err
}

// problemCounts changes when the result of watchProblems gives a host another event.
type problemCounts struct{ lost, unchecked, unreachable int }

func countProblems(watched map[string]model.WatchStatus, now time.Time) (n problemCounts) {
	for _, s := range watched {
		if !s.AgentLost.IsZero() {
			n.lost++
		}
		if s.Unchecked {
			n.unchecked++
		}
		if s.Unreachable && now.Sub(s.Updated) >= reconnectWithin {
			n.unreachable++
		}
	}
	return n
}

// lostAgent is about an agent that is missing or was reinstalled.
func lostAgent(e *evidence, host string) model.Event {
	return eventIf(e.results[host].Started.Before(e.watched[host].AgentLost), model.ReasonAgentLost)
}

// uncheckedChange is about a hint that no check has cleared.
func uncheckedChange(e *evidence, host string) model.Event {
	return eventIf(e.watched[host].Unchecked, model.ReasonUncheckedChange)
}

// unreachableAgent is about an agent that has failed to reconnect in the time of a reboot, if no
// run has started on its host since.
func unreachableAgent(e *evidence, host string) model.Event {
	s, r := e.watched[host], e.results[host]
	isKnown := r.Facts.Has(model.ReasonAgentUnreachable) // another error text renews s.Updated
	isAway := s.Unreachable && !r.Started.After(s.Updated)
	return eventIf(isAway && (isKnown || e.hasPassed(s.Updated.Add(reconnectWithin))), model.ReasonAgentUnreachable)
}

// noteReconnected stores that the agents of unreachable hosts have connected since their last runs.
func (rc *Service) noteReconnected(ctx context.Context) error {
	rest, err := rc.restIn(ctx, anyProject)
	if err != nil {
		return err
	}
	missed, err := reuse(ctx, rc, &rc.missedResults, rest, rc.DB.MissedResults)
	if len(missed.Value) == 0 || missed.Rest > 0 || err != nil {
		return err
	}

	connected := rc.connections()
	byJob := map[int64][]string{}
	for _, m := range missed.Value {
		if m.WatchedSince.After(m.Started) || connected[m.Host].After(m.Started) {
			byJob[m.Job] = append(byJob[m.Job], m.Host)
		}
	}
	if len(byJob) == 0 {
		return nil
	}

	defer rc.Changed()
	return rc.DB.Update(ctx, func(tx *store.Tx) error {
		for job, hosts := range byJob {
			err := tx.ChangeFactsOf(ctx, job, hosts, rc.Now(), func(_ string, f *status.Facts) {
				if f.Last.Found == model.HostUnreachable { // a run may have ended meanwhile
					f.Set(model.Event{Kind: model.ReasonReconnected, At: rc.Now()})
				}
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}
