package runindex

import (
	"cmp"
	"context"
	"encoding/json"
	"path"
	"slices"
	"strings"
	"time"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// Finding is something that needs attention, with the hosts on which it is the same.
type Finding struct {
	State   model.HostStatus
	Job     string
	Task    string
	Message string // or the diff
	Varied  bool   // some hosts have another diff
	Run     string
	Number  int // in the run
	Since   time.Time
	Hosts   []string
	Group   string // unless it is "", Hosts has only the members of this group
	// By has up to maxCauses of the users and commands that caused the drift.
	By   []*events.Cause
	Mark *model.Mark // its Key has only hosts of the finding
	// Incidental marks a handler, or a task that check mode cannot evaluate.
	Incidental bool
	Owner      model.Owner // of Job
	Dormant    bool        // it only stands for its Mark, as in Fleet.Dormant

	listed  bool   // it is among the first findings of some host
	content string // contentID, which a cached Fleet computes once
}

const maxCauses = 3

// Omitted counts the findings of a job that a list leaves out.
type Omitted struct {
	State model.HostStatus
	Job   string
	Run   string // the run that has all findings
	Tasks int
}

// scope says which findings a list has.
type scope struct {
	drifted, other int  // the limits for each host and job
	incidental     bool // include incidental changes
}

// findingRow is a stored finding with its parsed columns.
type findingRow struct {
	store.Finding
	members, pending ranges
	causes           map[int64]*events.Cause
	merged           map[model.HostStatus]*Finding
}

func newFindingRow(f store.Finding) *findingRow {
	row := &findingRow{Finding: f, members: parseRanges(f.Members), pending: parseRanges(f.Pending), merged: map[model.HostStatus]*Finding{}}
	if f.ChangedBy != "" {
		_ = json.Unmarshal([]byte(f.ChangedBy), &row.causes) // the finding is of use without them
	}
	return row
}

// collector merges the findings of hosts.
type collector struct {
	hosts map[int64]string
	jobs  map[int64]store.IndexedJob
	byKey map[findingKey]*Finding
	list  []*Finding
}

type findingKey struct {
	status               model.HostStatus
	job                  int64
	task, place, message string
}

// collect returns the findings behind results, the most severe first. It ignores hosts and jobs
// that are not in the maps.
func collect(results []store.HostJob, rows []store.Finding, hosts map[int64]string, jobs map[int64]store.IndexedJob, s scope) ([]*Finding, []Omitted) {
	byID, changes := map[int64]*findingRow{}, map[string][]*findingRow{}
	for _, f := range rows {
		byID[f.ID] = newFindingRow(f)
		if f.State == record.StateChanged && (s.incidental || !f.Incidental) {
			changes[f.Run] = append(changes[f.Run], byID[f.ID])
		}
	}
	type named struct {
		host string
		*store.HostJob
	}
	var open []named
	for i, r := range results {
		if r.Status != model.HostInSync && hosts[r.Host] != "" && jobs[r.Job].ID != 0 {
			open = append(open, named{hosts[r.Host], &results[i]})
		}
	}
	slices.SortFunc(open, func(a, b named) int { return cmp.Or(CompareNames(a.host, b.host), cmp.Compare(a.Job, b.Job)) })
	c := &collector{hosts: hosts, jobs: jobs, byKey: map[findingKey]*Finding{}, list: []*Finding{}}
	for _, r := range open {
		reasons := slices.DeleteFunc(slices.Clone(r.Reasons), followsFromDesired)
		shown := *r.HostJob
		for _, reason := range reasons {
			shown.Status = reasons[0].Status
			switch {
			case reason.Status != shown.Status, shown.Status == model.HostInSync:
			case slices.Contains(differences, reason.Kind) && c.addChanges(&shown, changes[r.Run], s):
			default:
				c.addReason(shown, reason, byID[reason.Finding])
			}
		}
	}
	return c.finish()
}

// differences are the reasons that the changes of a check explain.
var differences = []model.ReasonKind{model.ReasonDrift, model.ReasonChanges, model.ReasonNeverApplied}

// followsFromDesired reports whether a reason is shown as the host's state of convergence.
func followsFromDesired(r model.Reason) bool {
	kinds := []model.ReasonKind{model.ReasonDeparted, model.ReasonConvergenceFailed, model.ReasonLacksRelease, model.ReasonUnverified}
	return slices.Contains(kinds, r.Kind) || (r.Kind == model.ReasonNeverApplied && r.Run == "")
}

// addChanges adds the changes that a check has found on a host, and reports whether there are any.
func (c *collector) addChanges(r *store.HostJob, rows []*findingRow, s scope) bool {
	var drifted, other int
	for _, row := range rows {
		switch {
		case !row.members.has(int(r.Host)):
		case r.Status != model.HostDrifted:
			other++
			c.add(r, r.Status, row, other <= s.other)
		case row.pending.has(int(r.Host)):
			other++
			c.add(r, model.HostPending, row, other <= s.other)
		default:
			drifted++
			c.add(r, r.Status, row, drifted <= s.drifted)
		}
	}
	return drifted+other > 0
}

// addReason adds the stored finding of a reason, which may be nil, or else its text.
func (c *collector) addReason(r store.HostJob, reason model.Reason, row *findingRow) {
	if row != nil && row.Run == reason.Run { // otherwise it has expired, or was beyond maxFindings
		r.Run = reason.Run
	} else {
		row = &findingRow{Finding: store.Finding{Task: reason.Text()}}
		if reason.Status == model.HostUnreachable {
			row.Task, row.Message = "", row.Task
		}
		if reason.Kind == model.ReasonTaskFailed && len(reason.Names) > 0 {
			row.Task = reason.Names[0]
		}
	}

	if reason.SkippedByPlan {
		row = &findingRow{Finding: row.Finding}
		row.Message += skippedByPlan
	}
	c.add(&r, r.Status, row, true)
}

func (c *collector) add(r *store.HostJob, status model.HostStatus, row *findingRow, listed bool) {
	f := row.merged[status]
	if f == nil {
		key := findingKey{status, r.Job, row.Task, path.Base(row.Path), row.Message}
		if status == model.HostUnreachable { // one finding for all jobs
			key = findingKey{status: status, message: row.Message}
		}
		if f = c.byKey[key]; f == nil {
			f = &Finding{State: status, Task: row.Task, Message: row.Message, Since: r.Since, Incidental: row.Incidental}
			c.byKey[key], c.list = f, append(c.list, f)
		}
		if row.merged != nil {
			row.merged[status] = f
		}
		f.Varied = f.Varied || row.Varied
		if r.Run > f.Run {
			f.Job, f.Owner, f.Run, f.Number = c.jobs[r.Job].Name, c.jobs[r.Job].Owner, r.Run, row.Number
		}
	}
	f.listed = f.listed || listed
	if r.Since.Before(f.Since) {
		f.Since = r.Since
	}
	if host := c.hosts[r.Host]; len(f.Hosts) == 0 || f.Hosts[len(f.Hosts)-1] != host {
		f.Hosts = append(f.Hosts, host)
	}
	if status != model.HostDrifted || row.Incidental || len(f.By) == maxCauses {
		return
	}
	by := row.causes[r.Host]
	if by == nil && r.ChangedBy != "" && row.ID == r.Facts.Last.Finding { // earlier releases stored only this one
		_ = json.Unmarshal([]byte(r.ChangedBy), &by) // the finding is of use without it
	}
	if by != nil && !slices.ContainsFunc(f.By, func(c *events.Cause) bool { return c.Who == by.Who && c.Command == by.Command }) {
		f.By = append(f.By, by)
	}
}

// finish sorts the findings and counts those that are not listed.
func (c *collector) finish() (listed []*Finding, omitted []Omitted) {
	slices.SortStableFunc(c.list, func(a, b *Finding) int {
		return cmp.Or(b.State.Severity()-a.State.Severity(), len(b.Hosts)-len(a.Hosts), b.Since.Compare(a.Since))
	})
	listed = slices.DeleteFunc(c.list, func(f *Finding) bool {
		if f.listed {
			return false
		}
		i := slices.IndexFunc(omitted, func(o Omitted) bool { return o.State == f.State && o.Run == f.Run })
		if i < 0 {
			i, omitted = len(omitted), append(omitted, Omitted{State: f.State, Job: f.Job, Run: f.Run})
		}
		omitted[i].Tasks++
		return true
	})
	return listed, omitted
}

// snapshot has the results of jobs on hosts with what explains them.
type snapshot struct {
	results  []store.HostJob
	findings []store.Finding
	jobs     map[int64]store.IndexedJob
}

func (h *History) snapshot(ctx context.Context, q store.HostJobQuery) (s snapshot, err error) {
	if s.results, s.findings, err = resultsWithFindings(ctx, h.db.Reader, q); err != nil {
		return s, err
	}
	s.jobs, err = h.db.IndexedJobs(ctx, q.Host)
	return s, err
}

// resultsWithFindings returns the results that a query selects, and the findings that explain them.
func resultsWithFindings(ctx context.Context, db store.Reader, q store.HostJobQuery) ([]store.HostJob, []store.Finding, error) {
	results, err := db.HostJobs(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	rows, err := db.FindingsBehind(ctx, results)
	return results, rows, err
}

// changesByRun returns the findings that are changes and not incidental.
func changesByRun(rows []store.Finding) map[string][]*findingRow {
	changes := map[string][]*findingRow{}
	for _, row := range rows {
		if row.State == record.StateChanged && !row.Incidental {
			changes[row.Run] = append(changes[row.Run], newFindingRow(row))
		}
	}
	return changes
}

// maxJobFindings bounds the findings of a host on the pages of a host and a job.
const maxJobFindings = 200

// JobFindings returns all that a job would change or last failed on, including silenced findings
// and incidental changes. If all names in limit are hosts, it is restricted to these.
func (h *History) JobFindings(ctx context.Context, job string, limit []string) ([]*Finding, []Omitted, error) {
	fleet, err := h.cachedFleet(ctx, "")
	if err != nil {
		return nil, nil, err
	}
	wanted, hosts := map[string]bool{}, map[int64]string{}
	for _, name := range limit {
		wanted[strings.TrimSpace(name)] = true
	}
	if !wanted[""] {
		for id, name := range fleet.hosts {
			if wanted[name] {
				hosts[id] = name
			}
		}
	}
	if len(hosts) == 0 || len(hosts) < len(wanted) {
		hosts = fleet.hosts
	}
	s, jobs := fleet.outOfSync, map[int64]store.IndexedJob{}
	for id, j := range s.jobs {
		if j.Name == job {
			jobs[id] = j
		}
	}
	findings, omitted := collect(s.results, s.findings, hosts, jobs, scope{maxJobFindings, maxJobFindings, true})
	return findings, omitted, nil
}

// FindingRuns returns, by host, the run that left it out of sync in a job. A Finding has only the
// latest of its runs.
func (f *Fleet) FindingRuns(job string) map[string]string {
	runs := map[string]string{}
	for _, r := range f.outOfSync.results {
		if host := f.hosts[r.Host]; host != "" && f.outOfSync.jobs[r.Job].Name == job {
			runs[host] = r.Run
		}
	}
	return runs
}

// RunFindings returns all findings of a run on the hosts on which it is its job's last one.
// Those that are silenced at a time are returned separately.
func (h *History) RunFindings(ctx context.Context, run string, now time.Time) (open, silenced []*Finding, err error) {
	s, err := h.snapshot(ctx, store.HostJobQuery{Run: run, OutOfSync: true})
	if err != nil {
		return nil, nil, err
	}
	hosts, err := h.db.HostNamesAmong(ctx, hostsOfResults(s.results))
	if err != nil {
		return nil, nil, err
	}
	findings, _ := collect(s.results, s.findings, hosts, s.jobs, scope{drifted: maxFindings, other: maxFindings})
	marks, err := h.db.Marks(ctx, now)
	open, silenced = applyMarks(marks, findings)
	return open, silenced, err
}

func hostsOfResults(results []store.HostJob) []int64 {
	hosts := make([]int64, len(results))
	for i := range results {
		hosts[i] = results[i].Host
	}
	return hosts
}

func setOf[T comparable](members []T) map[T]bool {
	set := make(map[T]bool, len(members))
	for _, member := range members {
		set[member] = true
	}
	return set
}
