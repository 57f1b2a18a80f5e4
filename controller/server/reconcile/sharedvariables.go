package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/controller/server/requests"
	"volant/controller/server/revision"
	"volant/controller/server/runindex"
)

// A commit alone changes no status. But the jobs of a project share group_vars and host_vars, so
// once one has released a new value, such as a port, the other jobs' hosts lack it.

// variableKey has all that the changed variables of a host depend on.
type variableKey struct{ revision, run, lastRun, present string }

// changedVariable is a variable that the project has changed since some hosts read it.
type changedVariable struct {
	projects.FileVariable
	since   model.Content
	readers map[string]bool
}

// variableMemory is the part of a jobMemory that readSharedVariables keeps.
type variableMemory struct {
	changed map[variableKey][]changedVariable
	digests map[model.Content]projects.VariableDigests // nil if that content is gone
}

// variableReader compares the variables of one job. It keeps only what it has used.
type variableReader struct {
	*evidence
	rb         requests.Rollbacks
	last, next variableMemory
}

// readSharedVariables sets evidence.sharedVariables and evidence.hasChangedVariables.
func (e *evidence) readSharedVariables(ctx context.Context, rb requests.Rollbacks) error {
	p := rb.Projects.Get(e.project)
	if p.Commit == "" || len(p.Jobs) < 2 {
		return nil
	}

	r := variableReader{evidence: e, rb: rb, last: e.memory.fileVariables}
	r.next = variableMemory{map[variableKey][]changedVariable{}, map[model.Content]projects.VariableDigests{}}
	hosts := map[variableKey][]string{}
	for host, result := range e.results {
		applied := e.history.Hosts[host]
		if result.Found() == model.HostInSync && e.snapshotOf(applied.Run) != nil {
			key := variableKey{applied.Revision, applied.Run, result.Run, p.Commit}
			hosts[key] = append(hosts[key], host)
		}
	}
	for key := range hosts {
		changed, err := r.changedVariables(ctx, key, p)
		if err != nil {
			return err
		}
		r.next.changed[key] = changed
		e.hasChangedVariables = e.hasChangedVariables || len(changed) > 0
	}

	e.sharedVariables = map[string]runindex.Cause{}
	for _, other := range p.Jobs {
		if !e.hasChangedVariables || other.Name == e.job.Name {
			continue
		}
		if err := r.addReleaseOf(ctx, other.Name, hosts); err != nil {
			return err
		}
	}
	e.memory.fileVariables = r.next
	return nil
}

// changedVariables returns the variables that a run has read, and that have changed since it or a
// later check, sorted by name.
func (r variableReader) changedVariables(ctx context.Context, key variableKey, p *projects.Project) (changed []changedVariable, _ error) {
	if changed, known := r.last.changed[key]; known {
		return changed, nil
	}

	verified, err := r.verifiedContent(ctx, r.rb, key.revision, key.lastRun)
	if err != nil || verified.Commit == p.Commit {
		return nil, err
	}
	present, _, err := r.rb.Projects.Content(p)
	before, now := r.digestsAt(ctx, verified), r.digestsAt(ctx, present)
	if before == nil || now == nil {
		return nil, err
	}

	all := maps.Clone(before)
	maps.Copy(all, now)
	for v := range all {
		if before[v] == now[v] {
			continue
		}
		if readers := r.snapshotOf(key.run).ReadersOfVariable(v.Owner, v.Name); len(readers) > 0 {
			changed = append(changed, changedVariable{v, verified, readers})
		}
	}
	slices.SortFunc(changed, func(a, b changedVariable) int { return cmp.Compare(a.Name, b.Name) })
	return changed, err
}

// addReleaseOf gives a cause to the hosts with a variable that a later release of another job has
// changed.
func (r variableReader) addReleaseOf(ctx context.Context, job string, hosts map[variableKey][]string) error {
	history, err := r.rb.History.Revisions(ctx, r.project, job)
	released := history.Released
	if released == nil {
		return err
	}

	for key, changed := range r.next.changed {
		if len(changed) == 0 || released.Request < r.history.ByID(key.revision).Request {
			continue
		}
		digests := r.digestsAt(ctx, released.Content)
		for _, v := range changed {
			if digests == nil || digests[v.FileVariable] == r.digestsAt(ctx, v.since)[v.FileVariable] {
				continue
			}
			advice := "Run this job too"
			if r.hasRejected(ctx, v.FileVariable, digests) {
				advice = "This job has rejected a revision with that value, so revert or correct it"
			}
			text := fmt.Sprintf("%s %.100s, which this job reads. %s", causeSharedVariable, v.Name, advice)
			for _, host := range hosts[key] {
				if v.readers[host] {
					r.sharedVariables[host] = cmp.Or(r.sharedVariables[host], runindex.Cause{Text: text, Status: model.HostPending})
				}
			}
		}
	}
	return err
}

// hasRejected reports whether a rejected revision of the job had a variable as in some digests.
func (r variableReader) hasRejected(ctx context.Context, v projects.FileVariable, digests projects.VariableDigests) bool {
	return slices.ContainsFunc(r.history.Revisions, func(rejected *revision.Revision) bool {
		if rejected.Status != revision.Rejected {
			return false
		}
		then := r.digestsAt(ctx, rejected.Content)
		return then != nil && then[v] == digests[v]
	})
}

// digestsAt returns the variables of the job in a content, or nil if they are unknown.
func (r variableReader) digestsAt(ctx context.Context, content model.Content) projects.VariableDigests {
	digests, known := r.next.digests[content]
	if !known {
		digests, known = r.last.digests[content]
	}
	if !known {
		digests = r.rb.VariableDigests(ctx, r.project, r.job.Name, content)
	}
	r.next.digests[content] = digests
	return digests
}
