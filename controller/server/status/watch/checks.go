package watch

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/queue"
)

// settleFor is how long after the end of a run its registrations may take to arrive as hints.
// An agent holds a hint back until a second after its previous one.
const settleFor = time.Second + 500*time.Millisecond

// follow notes the end of a job's requests. open are those that have not ended.
func (s *Service) follow(ctx context.Context, j *job, open []*model.Request, now time.Time) error {
	others := map[int64]bool{}
	for _, q := range open {
		// The check after an event also clears hints, as after another job has written a file.
		if !slices.Contains(j.checks, q.ID) && !q.Options.IsComparison() {
			others[q.ID] = true
		}
	}
	ended := false
	for id := range j.open {
		ended = ended || !others[id]
	}
	if ended || now.Sub(j.refreshed) >= refreshAfter {
		if err := s.refresh(ctx, j, now); err != nil {
			return err
		}
	}
	j.open = others
	if ended {
		j.settled = now.Add(settleFor)
		time.AfterFunc(settleFor, s.wake)
		j.retryHosts()
	}
	for i, id := range slices.Backward(j.checks) {
		if slices.ContainsFunc(open, func(q *model.Request) bool { return q.ID == id }) {
			continue
		}
		q, err := s.DB.Request(ctx, id)
		if err != nil {
			return err
		}
		j.checks = slices.Delete(j.checks, i, i+1)
		if q != nil {
			j.checked(q, now)
		}
	}
	return nil
}

// checked notes the end of a check on its hosts.
func (j *job) checked(q *model.Request, now time.Time) {
	pause := retryFinished
	if q.Cause == model.CauseServerLost || q.State == model.RequestFailed {
		pause = retryUnfinished
	}
	for _, name := range q.Options.Hosts {
		if h := j.activate(name); h != nil {
			h.checked(now, pause)
		}
	}
}

// due returns the hosts of a job that may be checked now, those that have waited longest first.
func (s *Service) due(j *job, open []*model.Request, now time.Time) (names []string) {
	for name, h := range j.active {
		if !h.wantsCheck(now) {
			h.since, h.delayed = time.Time{}, false
			continue
		}
		h.since = cmp.Or(h.since, now)
		if !s.Budget.PausedUntil(j.String(), name).IsZero() {
			s.delay(h)
		} else {
			names = append(names, name)
		}
	}
	if len(names) == 0 || now.Before(j.settled) {
		return nil
	}
	for _, q := range open {
		if queue.BlocksHints(q, now) {
			return nil
		}
		if q.State == model.RequestRunning && !q.Delegated { // it may be what changes them, or is checking them
			busy := s.Jobs.HostsOfRun(q)
			names = slices.DeleteFunc(names, func(name string) bool { return busy == nil || busy[name] })
		}
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(j.hosts[a].since.Compare(j.hosts[b].since), strings.Compare(a, b))
	})
	return names
}

// delay counts a hint that a limit delays, once.
func (s *Service) delay(h *host) {
	if !h.delayed {
		h.delayed = true
		s.Metrics.Delayed.Inc()
	}
}

// check requests a check of the hosts that are due, as far as the limits of the fleet allow.
func (s *Service) check(ctx context.Context, j *job, open []*model.Request, now time.Time) error {
	names := s.due(j, open, now)
	room := min(len(names), s.Budget.Room())
	for _, name := range names[room:] {
		s.delay(j.hosts[name])
	}
	if room == 0 {
		return nil
	}
	id, taken, err := s.Jobs.SubmitCheck(ctx, j.Project, j.Job, names[:room])
	refusal, refused := errors.AsType[model.UserError](err)
	if err != nil && !refused {
		return err
	}
	if len(taken) == 0 {
		return nil
	}
	j.lastCheck = now
	for _, name := range taken {
		j.hosts[name].requested(string(refusal))
		if refused {
			j.hosts[name].checked(now, retryFinished)
		}
	}
	if !refused {
		j.checks = append(j.checks, id)
		s.Metrics.Checks.Inc()
	}
	return nil
}
