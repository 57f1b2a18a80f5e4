package watch

import (
	"context"
	"reflect"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/budget"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/internal/shorten"
	"volant/wire"
)

const (
	// storeEvery is the least time between two writes of statuses, and storeBatch their greatest size.
	storeEvery = time.Second
	storeBatch = 500
	maxText    = 1000 // bytes
)

// sharedStatus is what the statuses of all hosts of a job depend on.
type sharedStatus struct {
	failure string
	overdue bool // the listener should have reported every host by now
}

func (j *job) sharedStatus(now time.Time) sharedStatus {
	return sharedStatus{failure: j.failure, overdue: j.listener != nil && now.Sub(j.listener.started) > reportTimeout}
}

// hostKind is how the metrics count a host.
type hostKind int

const (
	uncounted hostKind = iota
	listenedTo
	withProblem
	hostKinds
)

func kindOf(h *host, status *model.WatchStatus) hostKind {
	switch {
	case status != nil && status.Problem != "":
		return withProblem
	case status != nil && h.heard:
		return listenedTo
	}
	return uncounted
}

// count moves a host to another count.
func (j *job) count(h *host, kind hostKind) {
	j.counts[h.kind]--
	j.counts[kind]++
	h.kind = kind
}

// status returns what is to be stored about a host, or nil. Updated is not set.
func (j *job) status(name string, b *budget.Budget, now time.Time) *model.WatchStatus {
	h := j.hosts[name]
	s := &model.WatchStatus{Project: j.Project, Job: j.Job, Host: name, Registered: h.registered, AgentLost: h.agentLost}
	switch {
	case !h.known:
		return nil
	case j.failure != "":
		s.Problem = clip(j.failure)
	case h.heard:
		s.Problem, s.Unreachable, s.Unchecked = clip(h.problem(now)), h.line.Unreachable, h.isUnchecked(now)
	case j.sharedStatus(now).overdue:
		s.Problem = "The server does not listen to this host. It may not be in the job's inventory."
	default:
		return h.stored
	}
	if hint := h.line.Hint; hint != nil && h.heard && j.failure == "" {
		s.Root, s.Watched, s.NotWatched = hint.Root, max(0, hint.Watched), max(0, hint.NotWatched)
		if h.wantsCheck(now) {
			s.DelayedUntil = b.PausedUntil(j.String(), name).UTC().Truncate(time.Second)
		}
		for _, u := range hint.Unwatched[:min(len(hint.Unwatched), wire.MaxHintExcluded)] {
			s.Unwatched = append(s.Unwatched, model.Unwatched{Kind: clip(string(u.Resource.Kind)), Name: clip(u.Resource.Name), Reason: clip(u.Reason), Denied: u.Denied})
		}
	}
	return s
}

func clip(text string) string { return strings.ToValidUTF8(shorten.Text(text, maxText, ""), "") }

// sameStatus compares two statuses, either of which may be nil, except for Updated.
func sameStatus(a, b *model.WatchStatus) bool {
	if a == nil || b == nil {
		return a == b
	}
	other := *b
	other.Updated = a.Updated
	return reflect.DeepEqual(*a, other)
}

// timeOf returns Updated for the new status of a host. It stays the start of an outage until the
// job's next run, or each new error text would postpone the status Unreachable.
func (j *job) timeOf(name string, s *model.WatchStatus, now time.Time) time.Time {
	was := j.hosts[name].stored
	if was != nil && was.Unreachable && s.Unreachable && !j.settled.After(was.Updated) {
		return was.Updated
	}
	return now
}

// statusChange is a status that has yet to be stored, or nil for one that is to be deleted.
type statusChange struct {
	job    *job
	host   string
	status *model.WatchStatus
}

// appendChanges adds the changed statuses of a job to a batch, until that is full. It counts the
// hosts that it has looked at, and removes the idle ones from job.active.
func (j *job) appendChanges(changes []statusChange, b *budget.Budget, now time.Time) []statusChange {
	if shared := j.sharedStatus(now); shared != j.shared {
		j.shared = shared
		j.activateAll()
	}

	for name, h := range j.active {
		if len(changes) == storeBatch {
			break
		}
		status := j.status(name, b, now)
		j.count(h, kindOf(h, status))
		if !sameStatus(status, h.stored) {
			changes = append(changes, statusChange{j, name, status})
		} else if h.isIdle(now) {
			delete(j.active, name)
		}
	}
	if len(j.active) == 0 {
		j.active = map[string]*host{} // an emptied map takes as long to visit as when it was full
	}
	return changes
}

// storeStatuses writes a batch of the statuses that have changed, and counts the hosts.
func (s *Service) storeStatuses(ctx context.Context, now time.Time) error {
	var changes []statusChange
	var listening, problems int
	for _, j := range s.jobs {
		changes = j.appendChanges(changes, s.Budget, now)
		listening += j.counts[listenedTo]
		problems += j.counts[withProblem]
	}
	s.Metrics.SetHosts(listening, problems)
	if len(changes) == 0 {
		return nil
	}
	err := s.DB.Update(ctx, func(tx *store.Tx) (err error) {
		for i := 0; i < len(changes) && err == nil; i++ {
			if c := changes[i]; c.status == nil {
				err = tx.DeleteWatchStatuses(ctx, c.job.Project, c.job.Job, c.host)
			} else {
				c.status.Updated = c.job.timeOf(c.host, c.status, now)
				err = tx.PutWatchStatus(ctx, c.status)
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, c := range changes {
		c.job.hosts[c.host].stored = c.status
	}
	s.Changes.Add()
	return nil
}

// shareLostAgents tells the other jobs on a host that its agent was found missing or reinstalled.
func (s *Service) shareLostAgents(ctx context.Context, now time.Time) error {
	for _, j := range s.jobs {
		lost := map[string]time.Time{}
		for name, h := range j.active {
			if !h.unsharedLoss.IsZero() && len(lost) < storeBatch {
				lost[name] = h.unsharedLoss
			}
		}
		if len(lost) == 0 {
			continue
		}

		err := s.DB.Update(ctx, func(tx *store.Tx) error { return runindex.NoteLostAgents(ctx, tx, j.String(), lost, now) })
		if err != nil {
			return err
		}
		for name := range lost {
			j.hosts[name].unsharedLoss = time.Time{}
		}
		s.Changes.Add()
	}
	return nil
}
