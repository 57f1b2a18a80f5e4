package runindex

import (
	"cmp"
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/storage/store"
)

// Convergence knows of hosts before any run has had them, and after they have left a job. The index
// has no facts of those, and so no stored status.

// statusWithoutFacts returns the status of such a host, or nil if the job wants nothing of it.
func statusWithoutFacts(c model.Convergence) *status.Result {
	d := status.DesiredOf(c)
	if d == (status.Desired{}) || d.Departed {
		return nil
	}
	return new(status.Of(d, status.Facts{}))
}

func worse(a, b model.HostStatus) model.HostStatus {
	if b.Severity() > a.Severity() {
		return b
	}
	return a
}

type cellKey struct{ job, host int64 }

// membership is what convergence says about which hosts are in a fleet.
type membership struct {
	rows          []model.Convergence // of the fleet's hosts, and the stops
	awaited       []cell              // the hosts that lack a release, and have no status in its job
	departedHosts map[int64]bool      // from any job
	unindexed     []namedHost         // those that no run has had
}

// newMembership relates the states of convergence to a fleet. With all, it adds the hosts that no
// run has had to that, with negative ids. A job without runs has the id 0.
func newMembership(rows []model.Convergence, fleet *fleetRows, all bool) membership {
	if len(rows) == 0 {
		return membership{}
	}
	m := membership{departedHosts: map[int64]bool{}}
	hostIDs, jobIDs := make(map[string]int64, len(fleet.hosts)), map[string]int64{}
	for id, name := range fleet.hosts {
		hostIDs[name] = id
	}
	for id, j := range fleet.jobs {
		jobIDs[j.Name] = id
	}
	stored := map[cellKey]bool{}
	for c := range fleet.cells {
		stored[cellKey{c.job, c.host}] = true
	}

	for _, c := range rows {
		key := cellKey{jobIDs[c.FullName()], hostIDs[c.Host]}
		if key.host == 0 && c.Host != "" && !all {
			continue
		}
		m.rows = append(m.rows, c)
		if c.State == model.ConvergenceDeparted {
			m.departedHosts[key.host] = true
		}
		if stored[key] {
			continue
		}
		result := statusWithoutFacts(c)
		if result == nil {
			continue
		}

		if key.host == 0 {
			key.host = -int64(len(m.unindexed) + 1)
			m.unindexed = append(m.unindexed, namedHost{key.host, c.Host})
			hostIDs[c.Host], fleet.hosts[key.host] = key.host, c.Host
		}
		m.awaited = append(m.awaited, cell{key.job, key.host, result.Status})
	}
	return m
}

// Convergences returns the states of the fleet's hosts in converging jobs, and the stops of such
// jobs. The caller must not change them.
func (f *Fleet) Convergences() []model.Convergence { return f.members.rows }

// statusOf returns the status of a host, also of one that is in no job.
func (f *Fleet) statusOf(host *fleetHost) model.HostStatus {
	if host.status == "" && f.members.departedHosts[host.id] {
		return model.HostUnknown
	}
	return cmp.Or(host.status, statusWithoutResults(host.lastSeen))
}

// statusWithoutResults returns the status of a host on which no job has a present result.
func statusWithoutResults(lastSeen time.Time) model.HostStatus {
	if lastSeen.IsZero() {
		return model.HostNew
	}
	return model.HostUnknown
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

// addMembership gives a host the statuses of the jobs that await it. It returns the worst of those,
// and whether the host has left a converging job.
func (h *Host) addMembership() (awaited model.HostStatus, departed bool) {
	for _, c := range h.Convergences {
		departed = departed || c.State == model.ConvergenceDeparted
		i := slices.IndexFunc(h.Jobs, func(j *HostJob) bool { return j.Job == c.FullName() })
		result := statusWithoutFacts(c)
		if result == nil || (i >= 0 && !h.Jobs[i].Removed) {
			continue
		}

		awaited = worse(awaited, result.Status)
		if i >= 0 {
			j := h.Jobs[i]
			*j = HostJob{Job: j.Job, State: result.Status, Reasons: result.Reasons, Since: cmp.Or(c.Arrived, j.Since), At: j.At, Run: j.Run}
		}
	}
	return awaited, departed
}
