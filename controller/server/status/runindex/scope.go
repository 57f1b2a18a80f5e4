package runindex

import (
	"context"
	"maps"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// The indexing of a run locks only its hosts, so the slices of a job are indexed side by side.
// That of a run with a limit also reads only the rows of its hosts.

// isLimited reports whether a run may have had only a part of its job's hosts.
func isLimited(r *record.Report) bool { return r.Hosts == nil || r.Limit != "" }

// hostsOf returns the hosts that a run has a result for, or was stopped on. Some may be repeated.
func hostsOf(r *record.Report) (hosts []string) {
	for _, recap := range r.Recaps() {
		hosts = append(hosts, recap.Host)
	}
	return append(hosts, StoppedHostsOf(r).Incomplete...)
}

// scopeOf returns what the indexing of a run locks.
func scopeOf(r *record.Report) store.HostScope {
	return store.HostScope{Hosts: keysOf(hostsOf(r)), Job: JobName(r.Summary), WholeJob: !isLimited(r) && r.End != nil}
}

// among returns the hosts whose rows the indexing reads.
func (x *indexer) among() store.Among {
	if !isLimited(x.report) {
		return nil
	}
	return slices.AppendSeq(store.Among{}, maps.Values(x.hosts))
}

// amongHosts returns the keys of a map. It is not nil, which would stand for all hosts.
func amongHosts[T any](byID map[int64]T) store.Among {
	return slices.AppendSeq(store.Among{}, maps.Keys(byID))
}

// revisionScope is among for the revisions of the run's job.
func (x *indexer) revisionScope() revisionScope {
	if !isLimited(x.report) {
		return revisionScope{}
	}
	names := make(map[int64]string, len(x.hosts))
	for name, id := range x.hosts {
		names[id] = keyOf(name)
	}
	return scopeOfHosts(names)
}

// lockHost locks the whole index unless a host is one of those that the indexing has locked.
func (x *indexer) lockHost(ctx context.Context, name string) error {
	if x.hosts[name] != 0 {
		return nil
	}
	return x.tx.LockIndex(ctx)
}
