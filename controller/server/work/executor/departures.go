package executor

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/work/runspec"
)

// Departures are those that the database knows of, without a listing of the inventory.
type Departures struct {
	Left     map[string]time.Time // when a host that is still away announced its departure
	Replaced map[string]time.Time // since when a name belongs to its present machine
}

// Since reports whether the machine that had a name at a time has departed.
func (d Departures) Since(host string, at time.Time) bool {
	return d.Left[host].After(at) || d.Replaced[host].After(at)
}

// hostsSince returns the sorted hosts that have departed since a time.
func (d Departures) hostsSince(at time.Time) []string {
	hosts := slices.AppendSeq(slices.Collect(maps.Keys(d.Left)), maps.Keys(d.Replaced))
	hosts = slices.DeleteFunc(hosts, func(host string) bool { return !d.Since(host, at) })
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// Departures returns the departures that concern the job of a spec.
func (e *Executor) Departures(ctx context.Context, s model.RunSpec) (Departures, error) {
	ctx = model.Unrestricted(ctx)
	left, leftErr := e.DB.LeftHosts(ctx)
	rebuilt, rebuiltErr := e.DB.RebuiltHosts(ctx, s.FullName())
	d := Departures{Left: left, Replaced: map[string]time.Time{}}
	maps.Copy(d.Replaced, rebuilt)
	if err := errors.Join(leftErr, rebuiltErr); err != nil || !slices.Contains(runspec.Launched(s).Inventories, jobs.Enrolled) {
		return d, err
	}

	enrolled, err := e.EnrolledIn(ctx, s.Project, nil)
	for _, h := range enrolled {
		if h.Enrolled.After(d.Replaced[h.Name]) {
			d.Replaced[h.Name] = h.Enrolled
		}
	}
	return d, err
}
