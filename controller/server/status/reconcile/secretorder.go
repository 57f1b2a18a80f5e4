package reconcile

import (
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
)

// Jobs follow a shared secret in the order of after, even on different hosts. Otherwise the clients
// of a database would get a password that its own run has failed to set. One successful host is
// enough, since waiting for the others would lock the clients out of that one.

const (
	waitEarlierFailed = "The job %s comes first, and has failed, so it may have either value of the secret. Correct and run it, or run this job."
	waitEarlierAbsent = "The job %s comes first, and cannot apply the secret to any of its hosts now."
	warnSplitSecret   = "The job %s already has the new value, so the jobs may not work together. %s"
)

// secretProgress says how far a job is with a secret that none of its hosts has got yet. The
// highest value among the hosts counts.
type secretProgress int

const (
	secretUnused  secretProgress = iota
	secretStalled                // the host is offline, or has an obstacle
	secretDue
	secretFailed
)

// noteProgress adds a host to the applied values and the progress of a job. value is that of its
// last run.
func (e *evidence) noteProgress(use secretUse, f converge.Facts, host string, value secretValue, hasObstacle bool) {
	row := e.rows[host]
	isComplete := !e.history.Hosts[host].Incomplete
	if !e.hasSecret(host, value.name) && row.Cause == "" { // the host may not need the secret
		return
	}

	if isComplete {
		use.applied[value] = true
	}
	if isComplete && !f.Doubts[host].Stands() { // a check may have shown that it needs no run
		use.applied[secretValue{value.name, e.now.Secrets[value.name]}] = true
	}

	progress := secretDue
	isOffline := row.Misses > 0 || (row.Enrolled && f.Connected[host].IsZero())
	switch {
	case row.Failures > 0, !isComplete && e.results[host].Facts.Has(model.ReasonTaskFailed):
		progress = secretFailed
	case isOffline || hasObstacle:
		progress = secretStalled
	}
	use.progress[value.name] = max(use.progress[value.name], progress)
}

// secretDelay is why a job must not follow a secret to its present value yet. It may be zero.
type secretDelay struct {
	why       string
	needsUser bool
	isTurn    bool // as converge.Doubt.AwaitsTurn
}

// secretWait returns the secretDelay of the job of f.
func (s secretSharing) secretWait(f converge.Facts, present secretValue) secretDelay {
	if o := s.sharedObstacle(f, present); o.Why != "" {
		return secretDelay{why: fmt.Sprintf(waitSharedSecret, o.Host, o.Job, o.Why), needsUser: o.NeedsUser}
	}

	name := f.Project + "/" + f.Job
	own := s.memoryOf(name).secretUse
	hasFollowed := own.applied[present] && !own.values[present].requested
	if hasFollowed || len(own.earlierDigests(present)) == 0 {
		return secretDelay{}
	}

	awaited, progress, isApplied := "", secretUnused, false
	for _, pair := range f.OrderedPairs(name) {
		switch use := s.memoryOf(pair.Earlier).secretUse; {
		case pair.Later != name:
		case use.applied[present]:
			isApplied = true
		case use.progress[present.name] > progress:
			awaited, progress = pair.Earlier, use.progress[present.name]
		}
	}

	switch {
	case progress == secretFailed:
		return secretDelay{why: fmt.Sprintf(waitEarlierFailed, awaited), needsUser: true}
	case progress == secretDue:
		return secretDelay{why: "The job " + awaited + " gets the secret first.", isTurn: true}
	case progress == secretStalled && !isApplied:
		return secretDelay{why: fmt.Sprintf(waitEarlierAbsent, awaited)}
	}
	return secretDelay{}
}

// reportSplitSecrets marks the hosts that cannot follow a value which an ordered job already has.
func (s secretSharing) reportSplitSecrets(f converge.Facts, present map[string]string, obstacles map[string]converge.FollowObstacle) {
	name := f.Project + "/" + f.Job
	for _, pair := range f.OrderedPairs(name) {
		other := pair.Earlier
		if other == name {
			other = pair.Later
		}
		use := s.memoryOf(other).secretUse
		isSplit := func(secret string) bool {
			value := secretValue{secret, present[secret]}
			_, hasValue := use.values[value]
			return hasValue && use.applied[value]
		}

		for host, o := range obstacles {
			if doubt := f.Doubts[host]; slices.ContainsFunc(doubt.Secrets, isSplit) {
				doubt.Wait = fmt.Sprintf(warnSplitSecret, other, o.Why)
				doubt.Split, doubt.AwaitsTurn = true, false
				f.Doubts[host] = doubt
			}
		}
	}
}
