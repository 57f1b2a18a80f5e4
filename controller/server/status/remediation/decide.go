package remediation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
)

// Rules are the options of the key remediate.
type Rules struct {
	Grace        time.Duration
	HostsAtATime int
	MaxHosts     model.Amount // zero for the default
	MaxRepeats   int
	SkipTags     []string
}

// skipped returns a sentence that names SkipTags as a possible cause of drift that remains, or "".
func (r Rules) skipped() string {
	if len(r.SkipTags) == 0 {
		return ""
	}
	return " Repairs leave out the tasks with these tags: " + strings.Join(r.SkipTags, ", ") + "."
}

// repeatWindow is the time within which repairs of a task count as repeats.
const repeatWindow = 24 * time.Hour

// maxHosts returns how many of a job's hosts may be drifted at once.
func (r Rules) maxHosts(total int) int {
	if r.MaxHosts == (model.Amount{}) {
		return min(max(total/10, 2), 20)
	}
	return max(1, r.MaxHosts.Hosts, int(r.MaxHosts.Percent*float64(total)/100))
}

// Finding is what the last run of a job says about a host that is drifted, or may be: one that is
// unreachable, failed or unknown.
type Finding struct {
	Status model.HostStatus
	Since  time.Time
	Run    string
	// Applied is the run that gave it its revision, if that is known. Wait says why that must not be repeated.
	Applied, Wait string

	// Only a drifted host has these.
	Tasks   []string     // that have drifted
	Pending bool         // it has pending changes too
	Marks   []model.Mark // of any task that a run would change
}

// Request is a request that a State names.
type Request struct {
	*model.Request
	RunStarted time.Time
	Succeeded  bool // its run did, on all hosts
	Outdated   bool // it can never be approved or started
}

// Facts are everything outside a State that a decision depends on.
type Facts struct {
	Now       time.Time
	Rules     Rules
	Total     int                // the hosts of the job
	Findings  map[string]Finding // by host
	Suspended string             // why no host is remediated, such as an open rollout
	Requests  map[int64]Request
}

// Decision is the result of Decide. The caller stores State in the transaction that carries out the rest.
type Decision struct {
	State State
	// Due are the hosts that may be requested now, the longest waiting first. The caller sets
	// Request, or calls Block.
	Due []string
	// Verify are the sorted hosts whose remediation has just run. The caller sets Check.
	Verify []string
	Cancel map[int64]string    // pending requests, with the reason
	Stops  map[string][]string // the sorted hosts that have just stopped, by reason; none for the job
	Next   time.Time           // the next end of a grace period, or zero
}

// Decide advances the remediation of a job. It does not modify its arguments.
func Decide(before State, f Facts) Decision {
	d := Decision{State: State{}, Cancel: map[int64]string{}, Stops: map[string][]string{}}
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(f.Findings))
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == Job })
	many := 0
	for _, name := range names {
		h := before[name]
		d.collect(name, &h, f)
		if q := f.Requests[h.Request]; q.Request == nil || q.State.Pending() { // a run changes the findings
			d.observe(name, &h, f)
		}
		if h.Stopped != "" && before[name].Stopped == "" {
			d.Stops[h.Stopped] = append(d.Stops[h.Stopped], name)
		}
		_, unresolved := f.Findings[name]
		if h.Stopped != "" && unresolved || h.wanted() && !h.Drift.Accepted {
			many++
		}
		d.State[name] = h
	}
	stopped := before[Job].Stopped
	if limit := f.Rules.maxHosts(f.Total); many > limit && stopped == "" {
		stopped = fmt.Sprintf("%d of %d hosts have drifted at once; max_hosts allows %d.", many, max(many, f.Total), limit)
		d.Stops[stopped] = nil
	}
	d.State[Job] = Host{Stopped: stopped}
	d.schedule(names, f)
	return d
}

// wanted reports whether a host is drifted and nothing of its own prevents a repair.
func (h *Host) wanted() bool {
	return !h.Drift.Due.IsZero() && cmp.Or(h.Stopped, h.Drift.Declined, h.Drift.Blocked) == ""
}

// repairWasIneffective reports whether the drift of the last repair was still there at its check.
func (h *Host) repairWasIneffective(check Request, finding Finding) bool {
	if len(h.Repairs) == 0 || finding.Status != model.HostDrifted {
		return false
	}

	driftedAfterCheck := check.Succeeded && finding.Since.After(check.RunStarted)
	if driftedAfterCheck {
		return false
	}
	return shares(h.Repairs[len(h.Repairs)-1].Tasks, finding.Tasks)
}

// collect takes the results of a host's closed requests.
func (d *Decision) collect(name string, h *Host, f Facts) {
	finding, unresolved := f.Findings[name]
	h.Repairs = slices.DeleteFunc(slices.Clone(h.Repairs), func(r Repair) bool { return f.Now.Sub(r.At) > repeatWindow })
	if q := f.Requests[h.Check]; h.Check != 0 && (q.Request == nil || !q.State.Open()) {
		if h.repairWasIneffective(q, finding) {
			h.Stopped = cmp.Or(h.Stopped, "The last remediation did not fix the drift."+f.Rules.skipped())
		}
		h.Check = 0
	}
	q := f.Requests[h.Request]
	if q.Request != nil && q.State.Open() {
		return
	}
	h.Request = 0
	switch {
	case q.Request == nil, q.Cause == model.CauseSuperseded, q.Cause == model.CauseHeld:
	case q.Cause == model.CauseNotAdmitted:
		h.Block(fmt.Sprintf("Request %d was not admitted. %s", q.ID, q.Error), finding.Run, f.Now)
	case q.State == model.RequestCanceled:
		h.Drift.Declined = fmt.Sprintf("Request %d did not run, and is not repeated for this drift. %s", q.ID, q.Error)
	case !q.Succeeded && unresolved:
		h.Stopped = fmt.Sprintf("The remediation failed (request %d).", q.ID)
	default:
		h.Repairs, h.Drift = append(h.Repairs, Repair{f.Now, h.Drift.Tasks}), Drift{}
		d.Verify = append(d.Verify, name)
	}
}

// observe updates the drift of a host from its finding.
func (d *Decision) observe(name string, h *Host, f Facts) {
	finding, unresolved := f.Findings[name]
	drift := &h.Drift
	if finding.Status != model.HostDrifted {
		drift.Since, drift.Due = (time.Time{}), (time.Time{})
		if !unresolved {
			*drift = Drift{}
		}
		return
	}
	if drift.First.IsZero() || !drift.Since.IsZero() && !drift.Since.Equal(finding.Since) { // it cleared in between
		*drift = Drift{First: finding.Since}
	}
	drift.Since = finding.Since
	for _, task := range finding.Tasks {
		if !slices.Contains(drift.Tasks, task) { // the host is still being changed
			drift.Tasks, drift.Due, drift.Declined = append(slices.Clip(drift.Tasks), task), time.Time{}, ""
		}
	}
	if finding.Run != drift.BlockedRun || !f.Now.Before(drift.Retry) {
		drift.Blocked, drift.BlockedRun, drift.Retry = "", "", time.Time{}
	}
	if drift.Suspended = f.suspension(name, drift.First); drift.Suspended != "" {
		drift.Due = time.Time{}
		return
	}
	if drift.Due.IsZero() {
		drift.Due = f.Now.Add(f.Rules.Grace)
		if h.Request != 0 {
			d.Cancel[h.Request] = "The drift on " + name + " has changed."
		}
	}
	repeats := 0
	for _, r := range h.Repairs {
		if shares(r.Tasks, finding.Tasks) {
			repeats++
		}
	}
	if repeats >= f.Rules.MaxRepeats {
		h.Stopped = cmp.Or(h.Stopped, fmt.Sprintf("The same drift keeps returning; max_repeats allows %d within 24 hours.", f.Rules.MaxRepeats)+f.Rules.skipped())
	}
}

// suspension says why a host that has been drifted since a time is left alone, or "".
func (f Facts) suspension(host string, since time.Time) string {
	return cmp.Or(f.Findings[host].Claim(since), f.Findings[host].Wait, f.Suspended)
}

// Claim says who has acknowledged or silenced the drift that has lasted since a time, or returns
// "".
func (f Finding) Claim(since time.Time) string {
	for _, m := range f.Marks {
		if !m.Until.IsZero() {
			return "The drift is silenced by " + cmp.Or(m.User, "a user") + "."
		} else if !since.After(m.At) { // otherwise it was about an earlier drift
			return "The drift is acknowledged by " + cmp.Or(m.User, "a user") + "."
		}
	}
	return ""
}

// schedule cancels the pending requests that must not start, and finds the hosts that are due. A job
// has one request at a time, and the next one waits for its check.
func (d *Decision) schedule(names []string, f Facts) {
	stopped := d.State[Job].Stopped
	busy := len(d.Verify) > 0 || stopped != ""
	for _, name := range names {
		h := d.State[name]
		busy = busy || h.Request != 0 || h.Check != 0
		switch q, due := f.Requests[h.Request], h.Drift.Due; {
		case q.Request != nil && !q.State.Pending():
		case q.Request != nil && due.IsZero():
			d.Cancel[q.ID] = name + ": " + cmp.Or(h.Drift.Suspended, "The host is not drifted now.")
		case q.Request != nil && cmp.Or(stopped, h.Stopped) != "":
			d.Cancel[q.ID] = "Remediation has stopped."
		case q.Outdated:
			d.Cancel[q.ID] = "The project has changed."
		case !h.wanted():
		case !due.After(f.Now):
			d.Due = append(d.Due, name)
		case d.Next.IsZero() || due.Before(d.Next):
			d.Next = due
		}
	}
	if busy {
		d.Due = nil
	}
	slices.SortStableFunc(d.Due, func(a, b string) int { return d.State[a].Drift.Due.Compare(d.State[b].Drift.Due) })
}

// shares reports whether two drifts have a task in common. One whose tasks are unknown may have any.
func shares(a, b []string) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(task string) bool { return slices.Contains(b, task) })
}
