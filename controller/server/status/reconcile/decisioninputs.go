package reconcile

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
	"volant/controller/server/storage/memo"
)

// The decision about a converging job also depends on what this server keeps in memory: surveys,
// readings of secrets, and the decisions about other jobs. Surveys and readings are repeated, and
// their times advance although they find nothing new. A decision compares those times only with
// the times of runs, arrivals and events. Beyond the latest of these, the job's horizon, one time
// is as good as another.

// horizonOf returns the horizon of a job whose decision has led to a state.
func horizonOf(e *evidence, state converge.State) (horizon time.Time) {
	include := func(t time.Time) {
		if t.After(horizon) {
			horizon = t
		}
	}
	for _, r := range e.results {
		include(r.Started)
	}
	for _, set := range e.sets {
		include(set.Started)
	}
	for _, row := range state {
		include(row.Arrived)
	}
	if listing := e.survey.listing; listing != nil {
		for _, changed := range listing.Changed {
			include(changed)
		}
	}
	if configured := e.lastConfigured(); !configured.IsZero() {
		include(configured.Add(surveyInterval)) // see unlistedConfiguration
	}
	return horizon
}

// isAsGood reports whether a job's decision is the same with either time of a survey or a reading.
func (m *jobMemory) isAsGood(a, b time.Time) bool {
	return a.Equal(b) || (a.After(m.horizon) && b.After(m.horizon))
}

// dependOnSurvey is surveyOf for the decision about a converging job. While that decision is
// reused, its check starts the surveys that are due.
func (rc *Service) dependOnSurvey(ctx context.Context, m *jobMemory, order surveyOrder) survey {
	read := func(ctx context.Context) (survey, error) {
		current := rc.newOrder(order.project, order.job, order.variables)
		order.commit, order.inventories = current.commit, current.inventories
		return rc.surveyOf(ctx, order), nil
	}
	s, _ := memo.DependFunc(ctx, read, func(was, now survey) bool { // it cannot fail
		sameTimes := m.isAsGood(was.started, now.started) && m.isAsGood(was.valid, now.valid) && m.isAsGood(was.listed, now.listed)
		if !sameTimes || !was.foundSameAs(now) {
			return false
		}
		if m.decided != nil { // other jobs wait for a listing that is valid after their own horizons
			decided := *m.decided
			decided.Listing = now.listing
			m.decided = &decided
		}
		return true
	})
	return s
}

// foundSameAs reports whether a later survey has reused the inventory of s, or has failed like it.
func (s *survey) foundSameAs(later survey) bool {
	sameSubject := s.subject == later.subject && s.content == later.content
	sameFailure := s.wait == later.wait && s.unlisted == later.unlisted && s.projectUnlisted == later.projectUnlisted
	sameListing := s.listing == nil && later.listing == nil
	if s.listing != nil && later.listing != nil {
		sameListing = s.listing.Started.Equal(later.listing.Started)
	}
	sameRules := slices.Equal(s.follow, later.follow) && slices.Equal(s.allowEmpty, later.allowEmpty)
	return sameSubject && sameFailure && sameListing && sameRules && s.inventory == later.inventory && s.static == later.static
}

// dependOnSecrets is secretsOf for the decision about a converging job, like dependOnSurvey.
func (rc *Service) dependOnSecrets(ctx context.Context, e *evidence) secretReading {
	project, j, m, names := e.project, e.job, e.memory, e.memory.secrets // the check must not keep e
	read := func(ctx context.Context) (secretReading, error) { return rc.secretsOf(ctx, project, j, names), nil }
	reading, _ := memo.DependFunc(ctx, read, func(was, now secretReading) bool { // it cannot fail
		return maps.Equal(was.digests, now.digests) && slices.Equal(was.failed, now.failed) && m.isAsGood(was.started, now.started)
	})
	return reading
}

// neighbor is what a decision reads from the memory of another job.
type neighbor struct {
	decided *converge.Other
	use     secretUse
}

// dependOnNeighbors makes the decision about a job depend on the memories of the other jobs of its
// project, and on those of the linked ones.
func (rc *Service) dependOnNeighbors(ctx context.Context, project, job string, linked map[string]bool) {
	own := project + "/" + job
	m := rc.memoryOf(own)
	dependOn(ctx, func() bool { return m.decided == nil }) // see knowsNeighbors

	read := func(context.Context) (map[string]neighbor, error) {
		neighbors := map[string]neighbor{}
		for name, other := range rc.memories {
			matters := linked[name] || strings.HasPrefix(name, project+"/")
			isEmpty := other.decided == nil && other.secretUse.values == nil
			if matters && !isEmpty && name != own {
				neighbors[name] = neighbor{other.decided, other.secretUse}
			}
		}
		return neighbors, nil
	}
	_, _ = memo.DependFunc(ctx, read, func(was, now map[string]neighbor) bool { return maps.EqualFunc(was, now, m.isSameNeighbor) }) // it cannot fail
}

// isSameNeighbor takes no time for a job whose decision was reused, since reflect.DeepEqual does
// not look into maps that are shared.
func (m *jobMemory) isSameNeighbor(was, now neighbor) bool {
	bothListed := was.decided != nil && was.decided.Listing != nil && now.decided != nil && now.decided.Listing != nil
	if bothListed && m.isAsGood(was.decided.Listing.Valid, now.decided.Listing.Valid) {
		decided, listing := *was.decided, *was.decided.Listing
		listing.Valid = now.decided.Listing.Valid
		decided.Listing = &listing
		was.decided = &decided
	}
	return reflect.DeepEqual(was, now)
}

// keepRelisting is relist for a decision, which asks again each time that it is reused.
func (rc *Service) keepRelisting(ctx context.Context, name string, after func() time.Time) {
	rc.relist(name, after())
	memo.Check(ctx, func(context.Context) bool {
		rc.relist(name, after())
		return true
	})
}

// keepRelistingAfter is keepRelisting for a fixed time.
func (rc *Service) keepRelistingAfter(ctx context.Context, name string, after time.Time) {
	rc.keepRelisting(ctx, name, func() time.Time { return after })
}

// dependOnAgents makes the decision about a job depend on the connections that it has used. Hosts
// reconnect all the time in a large fleet, and that of a converged host rarely matters.
func (rc *Service) dependOnAgents(ctx context.Context, e *evidence, f converge.Facts, state converge.State) {
	if len(e.absent) > 0 { // see missingAndSettled
		for _, since := range f.Connected {
			e.hasPassed(since.Add(reconnectWithin))
		}
		rc.dependOnAllConnections(ctx, f.Connected)
		return
	}

	hosts := slices.Clone(e.unseen)
	sharesSecrets := e.memory.secretUse.values != nil // see converge.FollowObstacles
	for host, row := range state {
		isSettled := row.State == model.ConvergenceDone || row.State == model.ConvergenceDeparted
		if row.Enrolled && (sharesSecrets || !isSettled) {
			hosts = append(hosts, host)
		}
	}
	rc.dependOnConnections(ctx, f.Connected, hosts)
}
