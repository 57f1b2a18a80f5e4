package runindex

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// The index has what runs have found. Convergence knows more: that a host lacks the released
// revision although its last run succeeded, that it has left a job, or that it exists before any run.

// convergenceStatus is the least status that a job has on a host. It is "" if the host does not
// lack the released revision.
func convergenceStatus(c model.Convergence) model.HostStatus {
	switch {
	case c.State == model.ConvergenceFailed:
		return model.HostFailed
	case !c.Waits(), c.Differs: // the finding of a host that differs has its own status
		return ""
	case c.Doubtful:
		return model.HostUnknown
	case c.New:
		return model.HostNew
	}
	return model.HostPending
}

func worse(a, b model.HostStatus) model.HostStatus {
	if b.Severity() > a.Severity() {
		return b
	}
	return a
}

type cellKey struct{ job, host int64 }

// overlay is what convergence changes in the status of a fleet.
type overlay struct {
	rows          []model.Convergence // of the fleet's hosts, and the stops
	lacking       map[cellKey]model.HostStatus
	departed      map[cellKey]bool
	departedHosts map[int64]bool   // from any job
	unindexed     map[string]int64 // hosts that no run has had; their ids are negative
}

// newOverlay relates the states of convergence to hosts and jobs. With all, it adds the unindexed
// hosts to hosts. A job without runs has the id 0.
func newOverlay(rows []model.Convergence, hosts map[int64]string, jobs map[int64]store.IndexedJob, all bool) overlay {
	if len(rows) == 0 {
		return overlay{}
	}
	o := overlay{lacking: map[cellKey]model.HostStatus{}, departed: map[cellKey]bool{}, departedHosts: map[int64]bool{}, unindexed: map[string]int64{}}
	hostIDs, jobIDs := make(map[string]int64, len(hosts)), map[string]int64{}
	for id, name := range hosts {
		hostIDs[name] = id
	}
	for id, j := range jobs {
		jobIDs[j.Name] = id
	}
	for _, c := range rows {
		key, status := cellKey{jobIDs[c.FullName()], hostIDs[c.Host]}, convergenceStatus(c)
		if key.host == 0 && c.Host != "" && !all {
			continue
		}
		o.rows = append(o.rows, c)
		if key.host == 0 && status != "" {
			key.host = -int64(len(o.unindexed) + 1)
			o.unindexed[c.Host], hostIDs[c.Host], hosts[key.host] = key.host, key.host, c.Host
		}
		if status != "" {
			o.lacking[key] = worse(o.lacking[key], status)
		} else if c.State == model.ConvergenceDeparted {
			o.departed[key], o.departedHosts[key.host] = true, true
		}
	}
	return o
}

// apply returns the cells with the statuses that follow from convergence.
func (o overlay) apply(cells iter.Seq[cell]) iter.Seq[cell] {
	return func(yield func(cell) bool) {
		rest := maps.Clone(o.lacking)
		for c := range cells {
			key := cellKey{c.job, c.host}
			c.status = worse(c.status, rest[key])
			delete(rest, key)
			if !o.departed[key] && !yield(c) {
				return
			}
		}
		for key, status := range rest {
			if !yield(cell{key.job, key.host, status}) {
				return
			}
		}
	}
}

// Convergences returns the states of the fleet's hosts in converging jobs, and the stops of such
// jobs. The caller must not change them.
func (f *Fleet) Convergences() []model.Convergence { return f.overlay.rows }

// statusOf returns the status of a host, also of one that is in no job.
func (f *Fleet) statusOf(host store.Host) model.HostStatus {
	status := cmp.Or(f.byHost[host.ID], f.byHost[f.overlay.unindexed[host.Name]]) // the fleet may be older than the host's first run
	if status == "" && f.overlay.departedHosts[host.ID] {
		return model.HostUnknown
	}
	return cmp.Or(status, statusWithoutResults(host))
}

// statusWithoutResults returns the status of a host on which no job has a present result.
func statusWithoutResults(host store.Host) model.HostStatus {
	if host.LastSeen.IsZero() {
		return model.HostNew
	}
	return model.HostUnknown
}

// withUnindexed adds the hosts that no run has had, if their names contain text.
func (f *Fleet) withUnindexed(hosts []store.Host, text string) []store.Host {
	rest := maps.Clone(f.overlay.unindexed)
	for _, host := range hosts {
		delete(rest, host.Name)
	}
	for name, id := range rest {
		if strings.Contains(strings.ToLower(name), strings.ToLower(text)) {
			hosts = append(hosts, store.Host{ID: id, Name: name})
		}
	}
	return hosts
}

// findHost returns a host, or nil, and its states of convergence. An unindexed host has a negative id.
func (h *History) findHost(ctx context.Context, name string) (*store.Host, []model.Convergence, error) {
	host, err := h.db.Host(ctx, name)
	if err != nil || name == "" {
		return host, nil, err
	}
	rows, err := h.Convergences(ctx, "", "", name)
	if err != nil {
		return nil, nil, err
	}
	if host == nil && len(rows) > 0 {
		host = &store.Host{ID: -1, Name: name, FirstSeen: rows[0].Arrived}
	}
	return host, rows, nil
}

// lacksSince estimates since when a host lacks the released revision. It had a revision at earliest.
func (h *History) lacksSince(ctx context.Context, c model.Convergence, earliest time.Time) (time.Time, error) {
	history, err := h.Revisions(ctx, c.Project, c.Job)
	times := []time.Time{earliest, c.Arrived}
	if history.Released != nil {
		times = append(times, history.Released.Requested)
	}
	return slices.MaxFunc(times, time.Time.Compare), err
}

// applyConvergence changes the results of a host's jobs, and returns the status that follows from convergence alone.
func (h *History) applyConvergence(ctx context.Context, host *Host) (least model.HostStatus, departed bool, _ error) {
	for _, c := range host.Convergences {
		status := convergenceStatus(c)
		least, departed = worse(least, status), departed || c.State == model.ConvergenceDeparted
		i := slices.IndexFunc(host.Jobs, func(j *HostJob) bool { return j.Job == c.FullName() })
		if i < 0 {
			continue
		}
		j := host.Jobs[i]
		switch {
		case c.State == model.ConvergenceDeparted:
			*j = HostJob{Job: j.Job, State: model.HostUnknown, Since: cmp.Or(c.Finished, j.Since), At: j.At, Run: j.Run, Removed: true}
		case status != "" && (j.Removed || status.Severity() > j.State.Severity()):
			since, err := h.lacksSince(ctx, c, j.At)
			if err != nil {
				return "", false, err
			}
			j.State, j.Since, j.Removed = status, since, false
		}
	}
	return least, departed, nil
}

// endInSync ends the current span of each job that says that the host is in sync, if it lacks the released revision.
func (h *History) endInSync(ctx context.Context, spans []Span, rows []model.Convergence, now time.Time) ([]Span, error) {
	for _, c := range rows {
		status := convergenceStatus(c)
		i := slices.IndexFunc(spans, func(s Span) bool { return s.Job == c.FullName() && s.Status == model.HostInSync && s.End.Equal(now) })
		if status == "" || i < 0 {
			continue
		}
		since, err := h.lacksSince(ctx, c, spans[i].Start)
		if err != nil {
			return nil, err
		}
		spans[i].End = since
		spans = append(spans, Span{Job: c.FullName(), Status: status, Start: since, End: now})
	}
	return spans, nil
}
