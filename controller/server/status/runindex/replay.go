package runindex

import (
	"cmp"
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// A replay reconstructs past statuses. It undoes the stored changes, starting from today's results,
// and then applies them in order. Its cost depends on the changes, not on the number of runs.
type replay struct {
	start   time.Time
	wanted  []bool // by host id
	first   int    // the lowest wanted id
	all     bool   // false: only drifted, failed and unreachable results are followed
	current []store.HostJob
	changes []statusChange
	results [][]jobResult // by host id
}

type statusChange struct {
	store.StatusChange
	hosts ranges
}

// jobResult is the status of a job on a host at some time.
type jobResult struct {
	job      int64
	stored   model.HostStatus
	run      string // that found it; "" if unknown
	answered bool
	replayed bool // a change has set it
}

func (r *jobResult) status() model.HostStatus {
	if r.answered && r.stored == model.HostUnreachable {
		return model.HostUnknown
	}
	return r.stored
}

func (h *History) newReplay(ctx context.Context, start time.Time, hosts []int64, current []store.HostJob, all bool) (*replay, error) {
	p := &replay{start: start, all: all, current: current}
	if len(hosts) == 0 {
		return p, nil
	}
	p.first, p.wanted = int(slices.Min(hosts)), make([]bool, slices.Max(hosts)+1)
	for _, host := range hosts {
		p.wanted[host] = true
	}
	rows, err := h.db.StatusChanges(ctx, start)
	if err != nil {
		return nil, err
	}
	jobs, err := h.db.IndexedJobs(ctx, 0)
	if err != nil {
		return nil, err
	}
	removed := h.projects.removedJobs(jobs)
	p.current = exceptJobs(current, removed)
	for _, row := range rows {
		if removed[row.Job] {
			continue
		}
		if row.Status == store.Answered || p.follows(row.Previous) || p.follows(row.Status) {
			p.changes = append(p.changes, statusChange{row, parseRanges(row.Members)})
		}
	}
	return p, p.addMissingChanges(ctx, h.db.Reader)
}

func (p *replay) follows(s model.HostStatus) bool {
	return s == model.HostDrifted || s == model.HostFailed || s == model.HostUnreachable || p.all && s != ""
}

// addMissingChanges makes the replay end with today's results although changes were not recorded,
// as in a database that an earlier release has written to.
func (p *replay) addMissingChanges(ctx context.Context, db store.Reader) error {
	p.reset()
	today := p.results
	p.rewind()
	p.play(func(*statusChange, int) {})
	for _, r := range p.current {
		untouched := func(now jobResult) bool { return now.job == r.Job && !now.replayed }
		if host := int(r.Host); r.Since.After(p.start) && host < len(today) && slices.ContainsFunc(p.results[host], untouched) {
			c := store.StatusChange{At: r.Since, Run: r.Run, Job: r.Job, Status: r.Status}
			p.changes = append(p.changes, statusChange{c, ranges{{host, host}}})
		}
	}
	differing := map[int64][]int{} // hosts by job
	for host := p.first; host < len(today); host++ {
		for _, r := range slices.Concat(today[host], p.results[host]) {
			if storedStatus(today[host], r.job) != storedStatus(p.results[host], r.job) {
				differing[r.job] = append(differing[r.job], host)
			}
		}
	}
	for job, hosts := range differing {
		rows, err := db.HostJobs(ctx, store.HostJobQuery{Job: job})
		if err != nil {
			return err
		}
		byHost, last := map[int]store.HostJob{}, map[int]time.Time{}
		for _, row := range rows {
			byHost[int(row.Host)] = row
		}
		for i := range p.changes {
			if c := &p.changes[i]; c.Job == job {
				p.eachHost(c, func(host int) { last[host] = c.At })
			}
		}
		for _, host := range slices.Compact(hosts) {
			row, previous := byHost[host], storedStatus(p.results[host], job)
			if row.Status == previous { // p.current was out of date
				continue
			}
			c := store.StatusChange{At: slices.MaxFunc([]time.Time{row.Since, last[host], p.start}, time.Time.Compare)}
			c.Run, c.Job, c.Previous, c.Status = row.Run, job, previous, row.Status
			p.changes = append(p.changes, statusChange{c, ranges{{host, host}}})
		}
	}
	slices.SortStableFunc(p.changes, func(a, b statusChange) int { return cmp.Compare(a.At.UnixMilli(), b.At.UnixMilli()) })
	return nil
}

func storedStatus(results []jobResult, job int64) model.HostStatus {
	for _, r := range results {
		if r.job == job {
			return r.stored
		}
	}
	return ""
}

// reset sets the results to today's.
func (p *replay) reset() {
	p.results = make([][]jobResult, len(p.wanted))
	for _, r := range p.current {
		if int(r.Host) < len(p.wanted) && p.wanted[r.Host] && !r.Removed && p.follows(r.Status) {
			p.results[r.Host] = append(p.results[r.Host], jobResult{job: r.Job, stored: r.Status, run: r.Run})
		}
	}
}

// rewind sets the results to those at the start.
func (p *replay) rewind() {
	p.reset()
	for i := len(p.changes) - 1; i >= 0 && !p.changes[i].At.Before(p.start); i-- {
		c := &p.changes[i]
		p.eachHost(c, func(host int) {
			if c.Status == store.Answered {
				p.setAnswered(host, 0, false)
			} else {
				p.set(host, jobResult{job: c.Job, stored: c.Previous})
			}
		})
	}
	for i := 0; i < len(p.changes) && p.changes[i].At.Before(p.start); i++ {
		c := &p.changes[i]
		p.eachHost(c, func(host int) { p.setAnswered(host, c.Job, c.Status == store.Answered) })
	}
}

// play applies the changes since the start. It calls visit after each change of a host.
func (p *replay) play(visit func(c *statusChange, host int)) {
	for i := range p.changes {
		c := &p.changes[i]
		if c.At.Before(p.start) {
			continue
		}
		p.eachHost(c, func(host int) {
			if c.Status == store.Answered {
				p.setAnswered(host, 0, true)
			} else {
				p.set(host, jobResult{job: c.Job, stored: c.Status, run: c.Run, replayed: true})
			}
			visit(c, host)
		})
	}
}

func (p *replay) eachHost(c *statusChange, do func(host int)) {
	for _, r := range c.hosts {
		for host := max(r[0], p.first); host <= min(r[1], len(p.wanted)-1); host++ {
			if p.wanted[host] {
				do(host)
			}
		}
	}
}

func (p *replay) set(host int, r jobResult) {
	results := p.results[host]
	for i := range results {
		if results[i].job == r.job {
			results[i], results = results[len(results)-1], results[:len(results)-1]
			break
		}
	}
	if p.follows(r.stored) {
		results = append(results, r)
	}
	p.results[host] = results
}

// setAnswered marks the result of a job, or those of all jobs for 0.
func (p *replay) setAnswered(host int, job int64, answered bool) {
	for i := range p.results[host] {
		if r := &p.results[host][i]; job == 0 || r.job == job {
			r.answered = answered
		}
	}
}
