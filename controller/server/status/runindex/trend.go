package runindex

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// Period is a span of history that ends now.
type Period struct {
	Name, Label  string
	Length, Step time.Duration
}

// Periods lists the periods of history.
var Periods = []Period{
	{"24h", "24 hours", 24 * time.Hour, 20 * time.Minute},
	{"7d", "7 days", 7 * 24 * time.Hour, 2 * time.Hour},
	{"30d", "30 days", 30 * 24 * time.Hour, 8 * time.Hour},
}

// PeriodNamed returns a period, or a model.UserError. The default, for "", is 7 days.
func PeriodNamed(name string) (Period, error) {
	if i := slices.IndexFunc(Periods, func(p Period) bool { return p.Name == cmp.Or(name, "7d") }); i >= 0 {
		return Periods[i], nil
	}
	return Period{}, model.UserError("The period must be 24h, 7d or 30d.")
}

// Trend is the number of drifted, failed and unreachable hosts over time.
type Trend struct {
	Period
	Start time.Time // of the first interval; the last one contains the present
	// Points has an entry for each interval, except those before the first run.
	Points []TrendPoint
}

// TrendPoint counts the hosts that had a status at some time in an interval. A host counts once,
// with its most severe status.
type TrendPoint struct {
	Start                        time.Time
	Drifted, Failed, Unreachable int
	Run                          string // the latest run that found the most severe status; may be ""
}

// trendCache has the trends of a cached Fleet.
type trendCache struct {
	mu       sync.Mutex
	byPeriod map[trendKey]*Trend
}

// trendKey keeps the trends of readers in different time zones apart.
type trendKey struct {
	Period
	offset time.Duration // of the zone, within a step
}

// Trend returns the history of the hosts that are in a group today, or of all hosts if group is "".
func (h *History) Trend(ctx context.Context, group string, period Period, now time.Time) (*Trend, error) {
	fleet, err := h.cachedFleet(ctx, group)
	if err != nil {
		return nil, err
	}
	_, offset := now.Zone()
	zone := time.Duration(offset) * time.Second // intervals start at local midnight
	t := &Trend{Period: period, Start: now.Add(zone).Truncate(period.Step).Add(period.Step - zone - period.Length)}
	c, key := fleet.trends, trendKey{period, zone % period.Step}
	c.mu.Lock()
	defer c.mu.Unlock()
	if cached := c.byPeriod[key]; cached != nil && cached.Start.Equal(t.Start) {
		return cached, nil
	}
	first, err := h.db.FirstRunStarted(ctx)
	if err != nil || first.IsZero() {
		return t, err
	}
	indexed := slices.DeleteFunc(slices.Collect(maps.Keys(fleet.hosts)), func(id int64) bool { return id < 0 })
	p, err := h.newReplay(ctx, t.Start, indexed, fleet.outOfSync.results, false)
	if err != nil {
		return nil, err
	}
	t.Points = p.count(period)
	for len(t.Points) > 1 && !t.Points[1].Start.After(first) {
		t.Points = t.Points[1:]
	}
	c.byPeriod[key] = t
	return t, nil
}

// severity is the worst result of a host.
type severity struct {
	level int // see model.HostStatus.Severity
	run   string
}

func (s severity) worse(other severity) severity {
	if other.level > s.level || other.level == s.level && other.run > s.run {
		return other
	}
	return s
}

// count returns a point for each interval of a period.
func (p *replay) count(period Period) (points []TrendPoint) {
	now, peak := make([]severity, len(p.wanted)), make([]severity, len(p.wanted))
	var affected []int // the hosts that have had a status, which are few in most fleets
	isAffected := make([]bool, len(p.wanted))
	update := func(host int) {
		now[host] = severity{}
		for _, r := range p.results[host] {
			if status := r.status(); p.follows(status) {
				now[host] = now[host].worse(severity{status.Severity(), r.run})
			}
		}
		peak[host] = peak[host].worse(now[host])
		if !isAffected[host] && now[host] != (severity{}) {
			isAffected[host], affected = true, append(affected, host)
		}
	}
	closeInterval := func() {
		var counts model.States
		var worst severity
		for _, host := range affected {
			*counts.Of(model.HostStatuses[peak[host].level])++
			worst, peak[host] = worst.worse(peak[host]), now[host]
		}
		start := p.start.Add(time.Duration(len(points)) * period.Step)
		points = append(points, TrendPoint{start, counts.Drifted, counts.Failed, counts.Unreachable, worst.run})
	}
	p.rewind()
	for host := range p.wanted {
		update(host)
	}
	n := int(period.Length / period.Step)
	var last *statusChange
	p.play(func(c *statusChange, host int) {
		for c != last && len(points) < min(n-1, int(c.At.Sub(p.start)/period.Step)) {
			closeInterval()
		}
		last = c
		update(host)
	})
	for len(points) < n {
		closeInterval()
	}
	return points
}

// Span is a time during which a job had one status on a host.
type Span struct {
	Job        string
	Status     model.HostStatus
	Start, End time.Time
	Run        string // that found the status; may be "" for a span that started before the period
}

// Timeline returns the statuses of a host's jobs during a period, by job name and then by time.
// It returns a model.NotFoundError for an unknown host.
func (h *History) Timeline(ctx context.Context, name string, period Period, now time.Time) ([]Span, error) {
	host, _, err := h.findHost(ctx, name)
	if host == nil {
		return nil, cmp.Or[error](err, model.NotFoundError("There is no such host."))
	}
	if host.ID < 0 {
		return nil, nil
	}
	current, err := h.db.HostJobs(ctx, store.HostJobQuery{Host: host.ID})
	if err != nil {
		return nil, err
	}
	jobs, err := h.db.IndexedJobs(ctx, host.ID)
	if err != nil {
		return nil, err
	}
	p, err := h.newReplay(ctx, now.Add(-period.Length), []int64{host.ID}, current, true)
	if err != nil {
		return nil, err
	}
	var spans []Span
	open := map[int64]int{} // the index of each job's last span
	note := func(at time.Time, run string) {
		at = slices.MinFunc([]time.Time{at, now}, time.Time.Compare)
		results := p.results[host.ID]
		for job, i := range open {
			if !slices.ContainsFunc(results, func(r jobResult) bool { return r.job == job && r.status() == spans[i].Status }) {
				spans[i].End = at
				delete(open, job)
			}
		}
		for _, r := range results {
			if _, ok := open[r.job]; !ok && jobs[r.job].ID != 0 {
				open[r.job] = len(spans)
				spans = append(spans, Span{jobs[r.job].Name, r.status(), at, now, cmp.Or(run, r.run)})
			}
		}
	}
	p.rewind()
	note(slices.MaxFunc([]time.Time{p.start, host.FirstSeen}, time.Time.Compare), "")
	p.play(func(c *statusChange, _ int) { note(c.At, c.Run) })
	spans = slices.DeleteFunc(spans, func(s Span) bool { return !s.End.After(s.Start) && !s.End.Equal(now) })
	slices.SortStableFunc(spans, func(a, b Span) int { return strings.Compare(a.Job, b.Job) })
	return spans, nil
}
