package runindex

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// DueHandlers returns the handlers that failed runs of a job have left due on some hosts, or on all
// for nil. It reads only the records of runs after which no other has succeeded on such a host.
// The Run of a result is the latest run that has recorded the host's state.
func (h *History) DueHandlers(ctx context.Context, project, job string, hosts []string, now time.Time) (map[string]*record.Due, error) {
	return h.dueHandlers(ctx, project, job, hosts, false, now)
}

// dueHandlers is DueHandlers. With limited, it does not read the rows of other hosts.
func (h *History) dueHandlers(ctx context.Context, project, job string, hosts []string, limited bool, now time.Time) (map[string]*record.Due, error) {
	ctx = model.Unrestricted(ctx) // all that is read belongs to the job
	name := project + "/" + job
	id, err := h.db.JobID(ctx, name)
	if id == 0 {
		return nil, err
	}
	runs, err := h.db.UnsuccessfulRuns(ctx, id, now.Add(-record.DueWithin))
	if len(runs) == 0 || err != nil {
		return nil, err
	}

	var scope revisionScope
	if limited {
		names, err := h.db.HostIDs(ctx, hosts)
		if len(names) == 0 || err != nil {
			return nil, err
		}
		scope = scopeOfHosts(names)
	}

	history, historyErr := h.revisionsOf(ctx, project, job, scope)
	reversals, reversalsErr := h.db.JobReversals(ctx, name)
	former, formerErr := h.db.FormerHostsAmong(ctx, name, scope.ids)
	rebuilt, rebuiltErr := h.db.RebuiltHostsAmong(ctx, name, scope.ids)
	if err := errors.Join(historyErr, reversalsErr, formerErr, rebuiltErr); err != nil {
		return nil, err
	}
	s := &dueSearch{
		history: h, job: id, hosts: slices.Sorted(slices.Values(hosts)), applied: history.Hosts, rebuilt: rebuilt,
		reader: newRevisionReader(h.db.Reader, nil, nil, reversals), settled: map[string]bool{},
		succeeded: map[string]string{}, inheriting: map[int64]bool{}, due: map[string]*record.Due{},
	}
	s.reader.scope = scope
	maps.Copy(s.settled, former)
	for i := range runs {
		if err := s.add(ctx, &runs[i]); err != nil {
			return nil, err
		}
	}
	return s.due, nil
}

// dueSearch collects due handlers from the unsuccessful runs of a job, the latest first.
type dueSearch struct {
	history *History
	job     int64
	hosts   []string // sorted; empty for all
	applied map[string]revision.Applied
	rebuilt map[string]time.Time
	reader  *revisionReader

	settled   map[string]bool   // the hosts for which earlier runs do not matter
	succeeded map[string]string // by host: the last run that has succeeded on it, once looked up
	due       map[string]*record.Due

	inheriting map[int64]bool // see inherits
}

// add adds what a run has left due.
func (s *dueSearch) add(ctx context.Context, run *store.IndexedRun) error {
	hosts, err := s.hostsOf(ctx, run)
	if len(hosts) == 0 || err != nil {
		return err
	}
	q, err := s.history.db.RequestOfRun(ctx, run.ID)
	if err != nil {
		return err
	}
	if q != nil && q.Options.Inventory != "" {
		return nil
	}
	inherited := q == nil || q.RunsDueHandlers()

	lines, err := s.read(ctx, run.ID)
	for _, host := range hosts {
		line := lines[host]
		if line == nil { // the run ended before it came to the host
			continue
		}
		s.settled[host] = inherited // then it has all that earlier runs left
		if s.due[host] == nil {
			s.due[host] = &record.Due{Run: run.ID}
		}
		for _, f := range line.FollowUps {
			if len(f.Handlers) > 0 {
				f.Run = cmp.Or(f.Run, run.ID)
				f.Registered = false
				s.due[host].FollowUps = append(s.due[host].FollowUps, f)
			}
		}
	}
	return err
}

// read returns the due lines of a run that has ended, by host. A missing or damaged record is not
// an error.
func (s *dueSearch) read(ctx context.Context, run string) (lines map[string]*record.Due, _ error) {
	_, summary, err := s.history.Summary(ctx, run)
	if errors.Is(err, store.ErrUnavailable) {
		return nil, err
	}
	if err == nil && summary.State != record.StateRunning && mayHaveDueLines(summary) {
		lines, _ = summary.ReadDue() // it returns the lines before the damage
	}
	return lines, nil
}

// mayHaveDueLines reports whether a record is worth reading. In 0.4.0, only applies had such lines.
func mayHaveDueLines(s *record.Summary) bool {
	return s.PlanDigest != "" || !predatesInputs(s.Release)
}

// hostsOf returns the wanted hosts on which a run may have left something that is still due.
func (s *dueSearch) hostsOf(ctx context.Context, run *store.IndexedRun) (hosts []string, _ error) {
	names, err := s.reader.namesInScope(ctx, run)
	if err != nil {
		return nil, err
	}
	for place, host := range names {
		_, listed := slices.BinarySearch(s.hosts, host)
		wanted := listed || len(s.hosts) == 0
		if !wanted || s.settled[host] || run.Started.Before(s.rebuilt[host]) {
			delete(names, place) // nor does it matter in earlier runs with this set of hosts
			continue
		}
		if s.settled[host], err = s.succeededAfter(ctx, host, run.ID); err != nil {
			return nil, err
		}
		if !s.settled[host] && !s.reader.undone(run.ID, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts, nil
}

// succeededAfter reports whether a later run than the given one has succeeded on a host, and has
// run the handlers that were due.
func (s *dueSearch) succeededAfter(ctx context.Context, host, run string) (bool, error) {
	last := s.applied[host]
	if last.Run <= run {
		return false, nil
	}
	if !last.Incomplete {
		if inherits, err := s.inherits(ctx, last.Request); inherits || err != nil {
			return inherits, err
		}
	}

	if _, known := s.succeeded[host]; !known {
		var requestErr error
		found, err := s.history.db.LatestHostRun(ctx, s.job, host, false, func(r *store.HostRun) (matches bool) {
			completed := r.Outcome == record.OK || r.Outcome == record.Changed
			if r.Sender == "" && ranToItsEnd(&r.IndexedRun) && completed {
				matches, requestErr = s.inherits(ctx, r.Request)
			}
			return matches || requestErr != nil
		})
		if err := errors.Join(err, requestErr); err != nil {
			return false, err
		}
		s.succeeded[host] = ""
		if found != nil {
			s.succeeded[host] = found.ID
		}
	}
	return s.succeeded[host] > run, nil
}

// inherits reports whether the run of a request was given the handlers that were due. One whose
// request is gone counts as an ordinary run.
func (s *dueSearch) inherits(ctx context.Context, request int64) (bool, error) {
	if inherits, known := s.inheriting[request]; known {
		return inherits, nil
	}

	q, err := s.history.db.Request(ctx, request)
	if err != nil {
		return false, err
	}
	s.inheriting[request] = q == nil || q.RunsDueHandlers()
	return s.inheriting[request], nil
}
