package runindex

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/remediation"
	"volant/controller/server/storage/store"
)

// maxDriftedTasks bounds the tasks that identify the drift of a host.
const maxDriftedTasks = 50

// Unresolved returns the hosts on which PROJECT/JOB has found drift or cannot tell, by name.
func (h *History) Unresolved(ctx context.Context, job string, now time.Time) (map[string]remediation.Finding, error) {
	id, err := h.db.JobID(ctx, job)
	if id == 0 {
		return nil, err
	}
	results, err := h.db.HostJobs(ctx, store.HostJobQuery{Job: id, OutOfSync: true})
	results = slices.DeleteFunc(results, func(r store.HostJob) bool { return r.Status == model.HostPending || r.Status == model.HostNew })
	if len(results) == 0 || err != nil {
		return nil, err
	}
	rows, err := h.db.FindingsBehind(ctx, results)
	if err != nil {
		return nil, err
	}
	changes := changesByRun(rows)
	marks, err := h.db.Marks(ctx, now)
	if err != nil {
		return nil, err
	}
	marked := map[string][]model.Mark{}
	for _, m := range marks {
		for i := 0; m.Key.Job == job && m.Key.State.Differs() && i < len(m.Key.Hosts); i++ {
			marked[m.Key.Hosts[i]] = append(marked[m.Key.Hosts[i]], m)
		}
	}
	names, err := h.db.HostNamesOf(ctx, hostsOfResults(results))
	found := map[string]remediation.Finding{}
	for _, r := range results {
		f, tasks := remediation.Finding{Status: r.Status, Since: r.Since, Run: r.Run}, []string{}
		for i := 0; r.Status == model.HostDrifted && i < len(changes[r.Run]); i++ {
			row := changes[r.Run][i]
			if !row.members.has(int(r.Host)) {
				continue
			}
			tasks = append(tasks, row.Task)
			if row.pending.has(int(r.Host)) {
				f.Pending = true
			} else if len(f.Tasks) < maxDriftedTasks {
				f.Tasks = append(f.Tasks, row.Task)
			}
		}
		if f.Pending && len(r.Facts.Events) > 0 { // a repair would apply that change too
			f.Wait = r.Facts.Events[0].Text() + ". Run the job on this host to make remediation possible."
		}
		// The findings of an old check may have been deleted.
		f.Marks = slices.DeleteFunc(marked[names[r.Host]], func(m model.Mark) bool { return len(tasks) > 0 && !slices.Contains(tasks, m.Key.Task) })
		found[names[r.Host]] = f
	}
	return found, err
}

// Applied is the run whose content a host has.
type Applied struct {
	*store.HostRun
	// Incomplete means that the run failed on the host, or ended before it was done there.
	Incomplete bool
	Undone     bool
	// Overtaken means that a later check found the host in sync with other input for one of its tasks.
	Overtaken bool
	// Ahead means that the latest check, which found drift in other tasks, has other input for one that is in sync.
	Ahead bool
	// Claimed means that drift has been acknowledged or silenced since, and the latest check lacks one of
	// its inputs. That check may then not show the claimed change as drift.
	Claimed bool
	// Behind means that the latest check has other input for one of its tasks.
	Behind bool
	// OtherVariables means that the inventory has other variables or groups for the host now.
	OtherVariables bool
}

// LastApplied returns the run that gave a host its revision, unless a later one may have
// changed the host. A run that was undone completely has not. Without either, it returns the last
// check that found the host in sync, or nil.
// applied is revision.Applied.Run, and check is the host's latest check.
func (h *JobRuns) LastApplied(ctx context.Context, host, applied, check string) (_ *Applied, err error) {
	if err := h.load(ctx); err != nil || h.id == 0 {
		return nil, err
	}
	id, reversals := h.id, h.reversals[host]
	void := voidRuns(reversals)

	a := &Applied{}
	a.HostRun, err = h.db.LatestHostRun(ctx, id, host, false, func(run *store.HostRun) bool {
		if void[run.ID] {
			return false
		}
		a.Incomplete = !run.State.Succeeded() || run.Outcome == record.Unreachable
		if !a.Incomplete {
			return true
		}
		effects := h.effectsOf(ctx, run.ID)
		if effects == nil {
			return true
		}
		if run.Outcome == record.Unreachable { // it counts unless it left the host as it was
			return effects.changed[host]
		}
		a.Incomplete = effects.endedEarly || run.Outcome == record.Failed
		return true
	})
	if err == nil && applied != "" && (a.HostRun == nil || a.ID < applied) { // a plan that had no change for the host
		a.Incomplete = false
		a.HostRun, err = h.db.LatestHostRun(ctx, id, host, true, func(run *store.HostRun) bool { return run.ID == applied })
	}
	if err != nil {
		return nil, err
	}
	previewSuffix := store.VariantSuffix(record.Variant{Ref: model.PreviewRef})
	inSync, err := h.db.LatestHostRun(ctx, id, host, true, func(run *store.HostRun) bool {
		foundInSync := run.Outcome == record.OK && !strings.HasSuffix(run.Inventory, previewSuffix)
		return (a.HostRun != nil && run.ID < a.ID) || foundInSync
	})
	if a.HostRun == nil {
		a.HostRun, a.Incomplete = inSync, false
	}
	if a.HostRun == nil || err != nil {
		return nil, err
	}
	a.Undone = slices.ContainsFunc(reversals, func(v model.Reversal) bool {
		returnsToIt := a.ID == applied && void[v.Target] && v.Target > a.ID
		return v.Run >= a.ID && !returnsToIt
	})
	was, err := h.inputsOn(ctx, a.Inputs, host)
	if err != nil {
		return nil, err
	}
	if inSync != nil && inSync.ID > a.ID && inSync.Commit != a.Commit {
		later, err := h.inputsOn(ctx, inSync.Inputs, host)
		a.Overtaken = hasOtherInput(was, later, host) && hasOtherInput(later, was, host)
		if err != nil {
			return nil, err
		}
	}
	now, err := h.inputsOfRunOn(ctx, check, host)
	if err == nil && otherInputs(was, now, host)[digestLength] > 0 {
		a.Behind = hasOtherInput(was, now, host) && hasOtherInput(now, was, host)
		a.Ahead = hasOtherInput(was, now, host) && hasOtherInput(h.inputsInSync(ctx, check, now, host), was, host)
		a.Claimed, err = h.markedSince(ctx, host, a.Started)
	}
	_, before, _ := strings.Cut(was[hostPrefix+host], " ")
	_, after, _ := strings.Cut(now[hostPrefix+host], " ")
	a.OtherVariables = before != after
	return a, err
}

// voidRuns returns the runs that have left nothing on a host: those that were undone completely,
// and their undos. reversals are those on the host, the oldest first.
func voidRuns(reversals []model.Reversal) map[string]bool {
	isUndo, void := map[string]bool{}, map[string]bool{}
	for _, v := range reversals {
		void[v.Target] = v.State == string(record.HostUndone) && !v.Lockout && !isUndo[v.Target]
		isUndo[v.Run] = !v.Lockout
	}
	for _, v := range reversals {
		if _, isTarget := void[v.Run]; !isTarget && !v.Lockout {
			void[v.Run] = void[v.Target]
		}
	}
	return void
}

// inputsInSync returns the inputs of a check without those that would change a host.
func (h *JobRuns) inputsInSync(ctx context.Context, check string, inputs map[string]string, host string) map[string]string {
	effects := h.effectsOf(ctx, check)
	if effects == nil { // any of them may be in sync
		return inputs
	}
	inputs = maps.Clone(inputs)
	for _, input := range effects.inputs[host] {
		for part := range strings.SplitSeq(input, "/") {
			delete(inputs, part)
		}
	}
	return inputs
}

// The lengths of the parts of an input. A longer digest depends on the checkout.
const nameLength, digestLength = 8, 16

// hasOtherInput reports whether the inputs of a run have more digests for a host that those of
// another run lack than additional tasks explain.
func hasOtherInput(run, other map[string]string, host string) bool {
	count := otherInputs(run, other, host)
	return count[digestLength] > count[nameLength]
}

// otherInputs counts, by their length, the parts of a run's inputs for a host that another run lacks.
func otherInputs(run, other map[string]string, host string) map[int]int {
	has := func(inputs map[string]string, key string) bool {
		text, _, _ := strings.Cut(inputs[hostPrefix+host], " ")
		place, err := strconv.Atoi(text)
		return err == nil && parseRanges(inputs[key]).has(place)
	}
	count := map[int]int{}
	for key := range run {
		if !strings.HasPrefix(key, hostPrefix) && has(run, key) && !has(other, key) {
			count[len(key)]++
		}
	}
	return count
}
